/* The parts of the view and their bodies, as streams. Changes of the header do not change how the body is taken apart
 * (RFC 5293, 7). Errors are those of mail.h, and those of the sink. */
#pragma once

#include "frontend/sieve/mail/mail.h"
#include "proto/message/outline.h"

/* Takes a text in pieces. `put` may set `has_enough`, which ends the stream early. It must not ask the view. */
struct sieve_sink {
    enum err (*put)(struct sieve_sink *sink, struct slice piece);
    void *user;
    bool has_enough;
};

/* The first call reads the whole body. The outline lives as long as the arena. */
MUST_CHECK enum err sieve_mail_outline(struct sieve_mail *mail, struct msg_outline *out);

/* Where the body begins. Offsets count from the start of the message as it came, as those of the outline do. */
uint64_t sieve_mail_body_off(const struct sieve_mail *mail);
/* Bytes of the body as they are. What lies outside of the body is left out. */
MUST_CHECK enum err sieve_mail_stream(struct sieve_mail *mail, uint64_t off, uint64_t bytes, struct sieve_sink *sink);

enum sieve_body_form {
    SIEVE_BODY_CONTENT, /* without its transfer encoding, and in UTF-8 if its type is text */
    SIEVE_BODY_TEXT,    /* as proto/message/view.h shows it: always valid UTF-8 */
    SIEVE_BODY_FORMS
};

/* The body of a part of the outline. */
MUST_CHECK enum err sieve_mail_decode(struct sieve_mail *mail, const struct msg_outline_part *part,
                                      enum sieve_body_form form, struct sieve_sink *sink);
/* Whether people read the part as text: it has a view, its type has no second slash, and its transfer encoding is known
 * (RFC 2045, 6.4). */
bool sieve_part_is_readable(const struct msg_outline_part *part);

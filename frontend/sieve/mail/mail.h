/* The message as one run sees it: its header as editheader has left it, its MIME parts and their bodies. Nothing is
 * parsed before it is asked for, and the body is read only for questions about parts or bodies. It is never in memory
 * whole.
 *
 * Errors of all functions: ERR_LIMIT when the budget is used up, ERR_NOMEM when the arena or the heap is full, and any
 * error of the message's `read`. */
#pragma once

#include "frontend/sieve/mail/mail_address.h"
#include "frontend/sieve/match/match.h"
#include "frontend/sieve/sieve.h"

/* To open a converter of iconv, whose code may have to be loaded. */
#define SIEVE_CONVERTER_STEPS 80000

struct sieve_mail;

/* All three must live as long as the view. It lies in the arena, and has some megabytes of the heap at most. */
MUST_CHECK enum err sieve_mail_new(const struct sieve_message *message, struct arena *arena,
                                   struct sieve_budget *budget, struct sieve_mail **out);
/* Takes the address of the pointer, as SCOPED gives it. The pointer may be NULL. What lies in the arena stays. */
void sieve_mail_free(struct sieve_mail **mail);

/* The fields as they are now, as sieve_action.header wants them: the message's own slice before any change, and the
 * same slice until the next change. It stays valid as long as the arena. */
MUST_CHECK enum err sieve_mail_header(struct sieve_mail *mail, struct slice *out);
/* Of the whole message as it is now. */
uint64_t sieve_mail_bytes(const struct sieve_mail *mail);
/* Of its fields. */
size_t sieve_mail_header_bytes(const struct sieve_mail *mail);

/* --- parts --- */

/* Parts are numbered in the order of the message, so those inside a part follow it without a gap. The header of an
 * attached message is a part of its own, inside the message/rfc822 part. */
#define SIEVE_PART_TOP 0u

/* The first number behind the part and all that is inside it. The outermost foreverypart walks from SIEVE_PART_TOP to
 * the end of that part, and one inside a loop that stands at `part` walks from part + 1 to the end of `part`. */
MUST_CHECK enum err sieve_mail_part_end(struct sieve_mail *mail, uint32_t part, uint32_t *out_end);

/* --- fields --- */

/* A field of SIEVE_PART_TOP and its texts live as long as the arena. Those of another part live until the next question
 * about a different part. */
struct sieve_field;

/* The first field with this name, in any case; NULL if there is none. */
MUST_CHECK enum err sieve_mail_field(struct sieve_mail *mail, uint32_t part, struct slice name,
                                     struct sieve_field **out);
/* The next field with the same name; NULL if there is none. */
struct sieve_field *sieve_field_next(const struct sieve_field *field);
/* As the field spells it. */
struct slice sieve_field_name(const struct sieve_field *field);
/* The value as it is written, with its folds, but without white space at its ends. */
struct slice sieve_field_raw(const struct sieve_field *field);
/* The value in valid UTF-8: unfolded, and with encoded words (RFC 2047) decoded. These may hold any character, also CR,
 * LF and NUL. */
MUST_CHECK enum err sieve_field_text(struct sieve_mail *mail, struct sieve_field *field, struct slice *out);
/* Appends any text as sieve_field_text decodes it. */
MUST_CHECK enum err sieve_mail_words_decode(struct sieve_mail *mail, struct slice raw, struct buf *out);
/* The addresses in the value, for sieve_mail_address_next. Groups give their members. */
MUST_CHECK enum err sieve_field_addresses(struct sieve_mail *mail, struct sieve_field *field,
                                          struct sieve_mail_addresses *out);

/* --- changing the header of SIEVE_PART_TOP --- */

/* Both copy one whole field with its CRLF. A Return-Path that is the first field stays the first. */
MUST_CHECK enum err sieve_mail_prepend(struct sieve_mail *mail, struct slice field);
MUST_CHECK enum err sieve_mail_append(struct sieve_mail *mail, struct slice field);
/* The field must be one that the header has now. sieve_field_next still leads on from it. */
MUST_CHECK enum err sieve_mail_delete(struct sieve_mail *mail, struct sieve_field *field);

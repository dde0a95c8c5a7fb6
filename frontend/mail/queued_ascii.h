/* Converts the header of a queued message to ASCII, for a server that lacks SMTPUTF8, and renews our DKIM signatures or
 * our ARC set. The body is not changed. Only on a fiber. */
#pragma once

#include "frontend/mail/spooled_message.h"
#include "frontend/mail/submit_config.h"

#define QUEUED_ASCII_HEADER_BYTES_MAX (128 * 1024)

/* Together these replace the message's prefix and its stored header. Both start empty. */
struct queued_ascii {
    struct buf *signatures; /* Ours. */
    struct buf *header;     /* The other fields of the prefix, and then the message's own. */
};

/* `mail` is all that leaves behind the prefix. `requested` is the QueueSigning with which an MX frontend has queued the
 * message, or NULL.
 *
 * ERR_UNSUPPORTED: a field has no ASCII form, somebody else's signature covers a field that is not ASCII, or too many
 * fields are not. ERR_LIMIT: the header is too large. Otherwise it fails as submit_content_end does. */
MUST_CHECK enum err queued_ascii_convert(const struct submit_config *cfg, const Pb__QueueWork *work,
                                         Pb__QueueSigning *requested, const struct spooled_message *mail,
                                         struct queued_ascii out);

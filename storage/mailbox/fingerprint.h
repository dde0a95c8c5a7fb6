/* A fingerprint tells different messages apart, even if one imitates the other's header. Copies of one message have the
 * same fingerprint, whoever has received them.
 *
 * It covers the fields that describe the author and the content, and the body. Of an archived message it covers
 * the whole header, which includes the Received field of its delivery, and only the beginning of the body. Fingerprints
 * are never stored. Computing one reads the message, so apply must not do it. */
#pragma once

#include "storage/mailbox/row.h"

#define FINGERPRINT_BYTES 16

/* Appends the beginning of the message, with its whole header unless that has many megabytes. The copy in the message's
 * record may be incomplete, because a sender can make the header too long for it. ERR_CORRUPT. */
MUST_CHECK enum err fingerprint_header_read(const struct store *s, const struct email_row *email, struct buf *out);
/* `start` holds what fingerprint_header_read has appended. ERR_CORRUPT. */
MUST_CHECK enum err fingerprint_compute(const struct store *s, const struct email_row *email, struct slice start,
                                        uint8_t out[FINGERPRINT_BYTES]);

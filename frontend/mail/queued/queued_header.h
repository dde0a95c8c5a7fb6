/* Rewrites the header fields of a queued message that the next server would refuse. Our own signatures are in the
 * message's prefix, so those in these fields are somebody else's, and no change may break them. Pure. */
#pragma once

#include "proto/base/buf.h"

#define QUEUED_HEADER_BYTES_MAX (128 * 1024)

/* Separates our DKIM and ARC fields from the other fields of a prefix. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err queued_header_split(struct slice prefix, struct buf *out_signatures, struct buf *out_others);

/* Appends the fields in ASCII. ERR_UNSUPPORTED: a field has no ASCII form, a signature covers a field that is not
 * ASCII, or too many fields are not. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err queued_header_to_ascii(struct slice header, struct buf *out);

/* Whether the Message-ID is invalid or repeated, and no signature covers it. */
bool queued_header_has_bad_id(struct slice header);
/* Appends the fields with one valid Message-ID, which is <id@hostname> if none of the old ones can be used.
 * ERR_UNSUPPORTED: queued_header_has_bad_id is false. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err queued_header_repair_id(struct slice header, const char *id, const char *hostname, struct buf *out);

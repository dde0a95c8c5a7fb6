/* Compresses responses after COMPRESS (RFC 4978; RFC 1951).
 *
 * zlib's state takes 261 KiB, so there is one for each thread and none for a session. It is reset for each piece. A
 * piece refers to no earlier one and ends with Z_SYNC_FLUSH, so the pieces that a client gets are one stream. */
#pragma once

#include "proto/base/buf.h"

/* Appends one piece; its time grows with `plain`, which should be no longer than a block of output. ERR_NOMEM, and the
 * errors of the buf. */
MUST_CHECK enum err imap_deflate(struct slice plain, struct buf *out);

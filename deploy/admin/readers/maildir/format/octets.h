/* From the bytes of a message's file to the octets that IMAP gives: they are decompressed, and LF becomes CRLF. Pure.
 */
#pragma once

#include "proto/base/buf.h"

/* Its buffers serve one message after the other. */
struct octets {
    struct buf plain;
    struct buf crlf;
};

void octets_init(struct octets *o, size_t bytes_max);
void octets_fini(struct octets *o);

/* The result is a view of `file` or of the buffers. ERR_CORRUPT, ERR_UNSUPPORTED, ERR_LIMIT and ERR_NOMEM come with a
 * reason. */
MUST_CHECK enum err octets_decode(struct octets *o, struct slice file, struct slice *out, struct buf *why);
/* What the first bytes of a file with gzip decompress to, as far as it fits into `out`. Empty for other files. */
struct slice octets_gzip_start(struct slice start, uint8_t *out, size_t cap);
/* How many LF have no CR before them. */
size_t octets_bare_lfs(struct slice text);

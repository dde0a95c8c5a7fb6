/* Inflates what a client sends after COMPRESS (RFC 4978; RFC 1951), in any split and with any of zlib's flush modes.
 *
 * zlib's state takes 39 KiB, which is too much for an idle session. So an inflater is suspended between commands: it
 * then keeps only what the client may refer to, which is the last 32 KiB that it has sent, or less. */
#pragma once

#include "proto/base/buf.h"

/* One call takes and gives at most so much, which bounds its time. */
#define IMAP_INFLATE_IN_BYTES ((size_t)2 * 1024)
#define IMAP_INFLATE_OUT_BYTES ((size_t)16 * 1024)
/* The memory of an inflater that is not suspended. */
#define IMAP_INFLATE_STATE_BYTES ((size_t)40 * 1024)
/* So much input in a row may give no output. */
#define IMAP_INFLATE_EMPTY_BYTES_MAX ((size_t)64 * 1024)

/* The input behind the end of the last block. Z_PARTIAL_FLUSH ends within a byte, and within an empty block. */
struct imap_inflate_tail {
    bool lost;     /* it has given output, or is too long: the inflater cannot be suspended */
    uint8_t bits;  /* how many are left of the byte in which the block ended, */
    uint8_t value; /* and these */
    uint8_t n;
    uint8_t bytes[8];
};

/* Begins as all zeros, which is suspended. */
struct imap_inflater {
    struct z_stream_s *stream; /* NULL while suspended */
    uint8_t *history;          /* only while suspended */
    uint32_t history_bytes;
    uint32_t empty_bytes; /* of input since the last output */
    bool more;            /* the next call may give output without input */
    uint8_t last;         /* the last byte that was taken */
    struct imap_inflate_tail tail;
};

/* Takes *out_taken bytes of `in`, and appends their output. ERR_PROTOCOL: they are no DEFLATE. ERR_LIMIT: too many gave
 * no output. ERR_NOMEM. After an error only fini may follow. */
MUST_CHECK enum err imap_inflate(struct imap_inflater *z, struct slice in, struct buf *out, size_t *out_taken);
/* Frees zlib's state. False: it has to stay, as the input has stopped in the middle of a block or memory is out. */
bool imap_inflater_suspend(struct imap_inflater *z);
void imap_inflater_fini(struct imap_inflater *z);

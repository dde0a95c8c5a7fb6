/* Encodes and decodes the frames by which a leader asks other nodes whether it still leads
 * (replication/reads/reads.h). Sizes below are in bytes, and numbers are little-endian. `life` is the random id of
 * the requester's process.
 *
 *   kind(1) version(1) = 1, rows(2), life(8), round(8), for each row: shard(4) term(8)
 *
 * In a PING, each row has the requester's term for the shard. A PONG repeats the life, round and shards of the ping,
 * in the same order, with the term that the responder has published. That term is 0 if the responder has no replica
 * of the shard, or the replica is not running yet.
 *
 * Guarantees: A decoded frame has between 1 and READS_FRAME_ROWS_MAX rows, and exactly the matching size.
 *
 * Threads: The functions have no state, so any thread may call them.
 *
 * Failures: Only reads_frame_get can fail. The other functions check no bounds. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/id.h"

/* The kinds of frame by which a leader confirms its leadership for reads. The value is the first byte of the frame. */
enum reads_frame_kind { READS_FRAME_PING = 2, READS_FRAME_PONG = 3 };

#define READS_FRAME_HEAD_BYTES 20
#define READS_FRAME_ROW_BYTES 12
#define READS_FRAME_ROWS_MAX 4096

struct reads_frame {
    enum reads_frame_kind kind;
    uint16_t n; /* Number of rows, at least 1. */
    uint64_t life;
    uint64_t round;
    struct slice rows; /* The encoded rows, which point into the received bytes. */
};

struct reads_frame_row {
    struct shard_id shard;
    uint64_t term;
};

/* Decodes the frame in `bytes`. Returns ERR_CORRUPT if it is malformed, and ERR_UNSUPPORTED if it has another
 * version. */
MUST_CHECK enum err reads_frame_get(struct slice bytes, struct reads_frame *out);
/* Returns row `i` of the decoded frame `f`. `i` must be less than f->n. */
struct reads_frame_row reads_frame_row(const struct reads_frame *f, size_t i);

static inline size_t reads_frame_bytes(size_t n)
{
    return READS_FRAME_HEAD_BYTES + n * READS_FRAME_ROW_BYTES;
}
/* Writes the header of frame `f` to `p`, which must have space for reads_frame_bytes(f->n) bytes. f->rows is
 * ignored; write each row with reads_frame_put_row. */
void reads_frame_put_head(uint8_t *p, const struct reads_frame *f);
void reads_frame_put_row(uint8_t *p, size_t i, struct reads_frame_row row);

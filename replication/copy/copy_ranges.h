/* How a copy goes on from the rows of an earlier one, whichever server sent those.
 *
 * Nobody knows what was written since, so the rows are compared. The receiver cuts its rows from the source's cursor on
 * into short ranges, and sends a digest of each with its pull. The source moves its cursor over the ranges that are
 * equal, and replaces the others. Behind the cursor the receiver then has what a walk would have sent. The batch ends
 * with the cursor, and the next pull has the ranges from there. A pull without ranges ends the comparison.
 *
 * A body is sent only when its entry is applied, and such a body is the same on all servers for ever. So a digest has
 * only the keys and sizes of chunks, and neither side reads them.
 *
 * A range, little-endian: digest(8) key bytes(2) key. It begins where the one before it ends, and ends before the key.
 * A digest is SipHash under the copy's random id, so that nobody can make mail that collides. */
#pragma once

#include "proto/base/buf.h"
#include "replication/copy/copy_walk.h"

#define COPY_RANGES_BYTES_MAX ((size_t)160 * 1024)
#define COPY_RANGES_ROWS_MAX 4096 /* in the ranges of one pull */

struct copy_range {
    uint64_t digest;
    struct slice end;
};

/* --- the receiver --- */

/* Appends the next ranges of a replica's rows. */
MUST_CHECK enum err copy_ranges_list(struct kv_txn *t, uint32_t replica, uint64_t copy, struct slice from,
                                     struct buf *out);
/* What a batch says beside its rows. */
struct copy_marks {
    struct key_rest cursor; /* the source's, while rows of an earlier copy are compared; empty: they are not */
    bool has_digest;
    uint32_t digest;
};
/* As copy_rows_write, for a batch that may answer ranges. */
MUST_CHECK enum err copy_ranges_write(struct kv_txn *t, uint32_t replica, struct slice rows, struct copy_marks *out);

/* --- the source --- */

/* ERR_CORRUPT: it is cut short, or does not end behind `from`. */
MUST_CHECK enum err copy_range_get(struct reader *r, struct slice from, struct copy_range *out);
/* Whether the walk's next rows are the range's. It moves on, by a bounded number of rows. */
MUST_CHECK enum err copy_range_compare(struct copy_walk *w, uint64_t copy, const struct copy_range *range,
                                       bool *out_equal);
/* Rows of a batch: the receiver deletes what it has of a range; its next ranges begin at the cursor. */
MUST_CHECK enum err copy_range_put_clear(struct buf *rows, struct slice from, struct slice end);
MUST_CHECK enum err copy_ranges_put_cursor(struct buf *rows, struct slice cursor);

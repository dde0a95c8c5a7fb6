/* Lets a replica copy (copy.h) resume from the rows that an interrupted copy left at the receiver, whichever server
 * sent them.
 *
 * No record exists of what was written since the interruption, so the rows are compared. The receiver divides its
 * rows, from the source's cursor on, into short key ranges, and sends a digest (a checksum) of each range with its
 * next request for rows (a pull). The source skips the ranges that are equal, and replaces the others. Its batch
 * ends with its new cursor, from which the next pull lists ranges. A pull without ranges ends the comparison. A
 * range begins where the previous range ends, and ends before its own key. It is encoded as digest(8) key bytes(2)
 * key, little-endian.
 *
 * Guarantees: Before the cursor, the receiver has the same rows that a fresh copy would have sent. A digest is a
 * SipHash keyed with the copy's random id, so nobody can craft mail that collides. For the chunks of mail bodies, it
 * covers only keys and sizes, so neither side reads their data. That is safe because a body is sent only after its
 * entry is applied, and is then the same on all servers forever.
 *
 * Threads: The functions have no state, and run on the thread of the caller's transaction.
 *
 * Failures: Malformed ranges or rows yield ERR_CORRUPT. Errors of the store and of the buffers are passed on. */
#pragma once

#include "proto/base/buf.h"
#include "replication/copy/copy_walk.h"

#define COPY_RANGES_BYTES_MAX ((size_t)160 * 1024)
/* Maximum number of rows covered by the key ranges in one COPY_PULL message. */
#define COPY_RANGES_ROWS_MAX 4096

struct copy_range {
    uint64_t digest;
    struct slice end;
};

/* --- the receiver --- */

/* Divides the rows of `replica`, starting at key `from`, into key ranges, and appends each range with a checksum of
 * its rows to `out`. Stops when the ranges fill one COPY_PULL message. `copy` is the replica copy's id. */
MUST_CHECK enum err copy_ranges_list(struct kv_txn *t, uint32_t replica, uint64_t copy, struct slice from,
                                     struct buf *out);
/* The control information that a batch carries in addition to its rows. */
struct copy_marks {
    /* The key that the source has reached in comparing its rows with those left by an interrupted copy. Empty if no
     * such comparison is in progress. */
    struct key_rest cursor;
    bool has_digest;
    uint32_t digest;
};
/* Writes a received batch to `replica` like copy_rows_write, but also handles the control rows: deletes the key
 * ranges that the source replaces, and stores the source's cursor position and state checksum in `out`. */
MUST_CHECK enum err copy_ranges_write(struct kv_txn *t, uint32_t replica, struct slice rows, struct copy_marks *out);

/* --- the source --- */

/* Decodes the next key range from `r`. `from` is the key at which the range begins. Returns ERR_CORRUPT if the range
 * is truncated or does not end after `from`. */
MUST_CHECK enum err copy_range_get(struct reader *r, struct slice from, struct copy_range *out);
/* Sets *out_equal to whether the rows from the position of `w` to the end of `range` match the receiver's checksum,
 * range->digest. Advances `w` by at most 64 rows; a range with more rows counts as different. */
MUST_CHECK enum err copy_range_compare(struct copy_walk *w, uint64_t copy, const struct copy_range *range,
                                       bool *out_equal);
/* Appends a control row to the batch `rows` that makes the receiver delete its rows in [from, end). */
MUST_CHECK enum err copy_range_put_clear(struct buf *rows, struct slice from, struct slice end);
/* Appends a control row to the batch `rows`. The row tells the receiver to start at the key `cursor` when it next
 * lists key ranges for comparison. */
MUST_CHECK enum err copy_ranges_put_cursor(struct buf *rows, struct slice cursor);

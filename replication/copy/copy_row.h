/* Encodes and decodes the rows in the batches of a replica copy (copy.h) and of a full backup. A row is encoded as
 * key bytes(2) flags(1) value bytes(4) key value, with little-endian numbers. Keys omit the replica number. A row
 * with COPY_ROW_GONE deletes its key. COPY_ROW_CLEAR and COPY_ROW_CURSOR are only for a receiver that resumes a copy
 * (copy_ranges.h).
 *
 * Guarantees: Decoding checks all lengths, and the decoded slices point into the input. Only the rows of mail bodies
 * and of the state are written, so a copy cannot overwrite the receiver's log or meta row.
 *
 * Threads: The functions have no state. Those with a transaction run on that transaction's thread.
 *
 * Failures: Malformed input yields ERR_CORRUPT. Earlier rows of the batch may have been written by then, so the
 * caller must abort the transaction. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/bytes.h"
#include "proto/base/kv.h"

#define COPY_ROW_HEAD_BYTES 7
#define COPY_ROW_GONE 1
/* Flag of a control row that makes the receiver delete its rows from this row's key up to the key in this row's
 * value. */
#define COPY_ROW_CLEAR 2
/* Flag of a control row whose key is the position that the source of the replica copy has reached. */
#define COPY_ROW_CURSOR 4
/* Flag of a control row whose value is the source's 4-byte state digest (a checksum over all state rows). When the
 * receiver is a server, this is the last row of the copy. */
#define COPY_ROW_DIGEST 8
/* Flag that is set together with COPY_ROW_GONE in a backup. It means that the row exists in the shard's state, but
 * could not be read. */
#define COPY_ROW_DAMAGED 16

static inline bool copy_row_is_damaged(struct slice row)
{
    return (row.p[2] & COPY_ROW_DAMAGED) != 0;
}

/* Returns true if a replica copy includes the rows whose key has this type letter: mail bodies ('B'), the piece
 * lists of large bodies ('P'), the marks of bodies that await deletion ('Q'), and the state machine's rows ('S').
 * The receiver writes its own log, terms, configurations and meta row. */
static inline bool copy_has_letter(uint8_t letter)
{
    return letter == 'B' || letter == 'P' || letter == 'Q' || letter == 'S';
}

MUST_CHECK enum err copy_row_put(struct buf *out, struct slice key, struct slice value, uint8_t flags);
/* Decodes the next row from `r`. Sets *out_gone if the row deletes its key. Returns ERR_CORRUPT if the row is
 * truncated, or if its key is not of a kind that a copy includes. */
MUST_CHECK enum err copy_row_get(struct reader *r, struct slice *out_key, struct slice *out_value, bool *out_gone);
/* Decodes the next row from `r` like copy_row_get, but accepts a key of any kind, even one that a replica copy does
 * not include. */
MUST_CHECK enum err copy_row_get_any(struct reader *r, struct slice *out_key, struct slice *out_value, bool *out_gone);
/* Writes the encoded `rows` under the replica number `replica`, and sets *out_n to their number. If `t` is NULL,
 * only validates and counts them. Returns ERR_CORRUPT if a row is truncated or is not of a kind that a copy
 * includes. */
MUST_CHECK enum err copy_rows_write(struct kv_txn *t, uint32_t replica, struct slice rows, uint64_t *out_n);
/* Deletes the replica's mail bodies that belong to log entries after `index`, the log index of the copied state. The
 * source had those entries in its log, but had not applied them. */
MUST_CHECK enum err copy_drop_later_bodies(struct kv_txn *t, uint32_t replica, uint64_t index);

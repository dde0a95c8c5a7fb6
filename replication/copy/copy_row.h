/* The rows of a copy, as bytes: key bytes(2) flags(1) value bytes(4) key value. Keys are without the replica's number.
 * Little-endian. Flags 2 and 4 are for a receiver that resumes (copy_ranges.h). */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/bytes.h"
#include "proto/base/kv.h"

#define COPY_ROW_HEAD_BYTES 7
#define COPY_ROW_GONE 1
#define COPY_ROW_CLEAR 2    /* no row: the rows from the key up to the value are deleted */
#define COPY_ROW_CURSOR 4   /* no row: the key is the source's cursor */
#define COPY_ROW_DIGEST 8   /* no row: the value is the digest(4) of the state. It ends a copy for a server */
#define COPY_ROW_DAMAGED 16 /* with GONE, in a backup: the state has this row, but it could not be read */

static inline bool copy_row_is_damaged(struct slice row)
{
    return (row.p[2] & COPY_ROW_DAMAGED) != 0;
}

/* Whether a copy has rows of this letter: bodies, pieces and state. Log, terms, configurations and the meta row are the
 * receiver's own. */
static inline bool copy_has_letter(uint8_t letter)
{
    return letter == 'B' || letter == 'P' || letter == 'Q' || letter == 'S';
}

MUST_CHECK enum err copy_row_put(struct buf *out, struct slice key, struct slice value, uint8_t flags);
/* The next row. ERR_CORRUPT: it is cut short, or no row of a copy. */
MUST_CHECK enum err copy_row_get(struct reader *r, struct slice *out_key, struct slice *out_value, bool *out_gone);
/* The same for a row of any letter. */
MUST_CHECK enum err copy_row_get_any(struct reader *r, struct slice *out_key, struct slice *out_value, bool *out_gone);
/* Writes rows under a replica's number. ERR_CORRUPT: they are cut short, or no rows of a copy. *out_n: how many. t
 * NULL: only looks. */
MUST_CHECK enum err copy_rows_write(struct kv_txn *t, uint32_t replica, struct slice rows, uint64_t *out_n);
/* Deletes the bodies of entries that the source had in its log but not in its state, which is at `index`. */
MUST_CHECK enum err copy_drop_later_bodies(struct kv_txn *t, uint32_t replica, uint64_t index);

/* Reads the pages of many mail bodies (body.h) into memory together, using kv_load (proto/base/kv_load.h), so that a
 * scan does not wait for each body in turn.
 *
 * Guarantees: Loading changes nothing in the store, and affects no result. It is only an optimization.
 *
 * Threads: The thread that uses the transaction calls body_parts_load, and blocks until the pages have been read.
 *
 * Failures: body_parts_load reports no errors. If memory is short or a read fails, it loads fewer pages. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/kv_load.h"

struct body_part {
    uint64_t index;
    uint16_t ordinal;
    /* For a mail body that may have been uploaded in pieces, the pieces whose offsets are in [pieces_from,
     * pieces_to) are loaded. For any other body, both members are 0. */
    uint32_t pieces_from;
    uint32_t pieces_to;
};

/* Appends `part` to the list `parts`. Returns ERR_LIMIT if the buffer is full, and ERR_NOMEM if there is not enough
 * memory. */
static inline MUST_CHECK enum err body_parts_add(struct buf *parts, struct body_part part)
{
    return buf_append(parts, &part, sizeof(part));
}

/* Reads the pages of the mail bodies listed in `parts` into memory. `what` selects how much of each body and of each
 * piece is read. */
void body_parts_load(struct kv_txn *t, uint32_t replica, const struct buf *parts, enum kv_load_what what);

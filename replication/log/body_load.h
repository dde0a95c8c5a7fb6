/* Brings many bodies into memory together (proto/base/kv_load.h). Like any load, this is only advice. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/kv_load.h"

struct body_part {
    uint64_t index;
    uint16_t ordinal;
    /* Of a body that may be staged, the pieces that begin from this offset up to that one. Both are 0 otherwise. */
    uint32_t pieces_from;
    uint32_t pieces_to;
};

/* Appends to a list of parts. ERR_LIMIT, ERR_NOMEM. */
static inline MUST_CHECK enum err body_parts_add(struct buf *parts, struct body_part part)
{
    return buf_append(parts, &part, sizeof(part));
}

/* `what` applies to each body and to each piece. */
void body_parts_load(struct kv_txn *t, uint32_t replica, const struct buf *parts, enum kv_load_what what);

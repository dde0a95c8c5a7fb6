/* A read transaction's steps from row to row within one leaf, without a call of LMDB, which costs several times as
 * much. LMDB's cursor stays behind meanwhile, and has to catch up before it is used again. */
#pragma once

#include <lmdb.h>

#include "proto/base/kv.h"
#include "storage/kv/lmdb_page.h"

struct lmdb_leaf {
    const uint8_t *page;
    uint32_t page_bytes;
    unsigned nodes; /* 0: no walk is under way */
    unsigned from;  /* the node of LMDB's cursor */
    unsigned at;
};

/* `key` is that of the cursor's row, as LMDB gave it. No walk begins in a leaf whose head is damaged. */
void lmdb_leaf_begin(struct lmdb_leaf *w, const struct lmdb_map *map, const uint8_t *key);

/* False: the next row is LMDB's to find. It lies in another leaf, has pages of its own, or is damaged. */
static inline bool lmdb_leaf_next(struct lmdb_leaf *w, struct slice *out_key, struct slice *out_value)
{
    if (w->at + 1 >= w->nodes) {
        return false;
    }
    const size_t offset = page_node_offset(w->page, w->at + 1);
    if (offset + NODE_HEAD > w->page_bytes) {
        return false;
    }
    const uint8_t *node = w->page + offset;
    const struct slice key = node_key(node);
    const size_t value_n = node_value_bytes(node);
    if (node_flags(node) != 0 || key.n - 1 >= KV_KEY_BYTES_MAX ||
        offset + NODE_HEAD + key.n + value_n > w->page_bytes) {
        return false;
    }
    w->at++;
    *out_key = key;
    *out_value = slice_make(key.p + key.n, value_n);
    return true;
}

/* Moves LMDB's cursor to the row that was given last. Returns LMDB's code. */
MUST_CHECK int lmdb_leaf_end(struct lmdb_leaf *w, MDB_cursor *cursor);

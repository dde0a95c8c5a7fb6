/* Lets a read transaction's cursor step from row to row within one leaf page without calling LMDB, which costs
 * several times as much. LMDB's own cursor does not move during such a walk, so lmdb_leaf_end must reposition it
 * before it is used again.
 *
 * Guarantees: Every key and value that lmdb_leaf_next returns is within the leaf page, even if the page is damaged.
 *
 * Threads: A struct lmdb_leaf belongs to one cursor, and is used by that cursor's thread without locks.
 *
 * Failures: At a damaged page header or node, lmdb_leaf_next returns false and leaves the row to LMDB. lmdb_leaf_end
 * returns MDB_CORRUPTED if LMDB's cursor does not arrive at the same row. */
#pragma once

#include <lmdb.h>

#include "proto/base/kv.h"
#include "storage/kv/lmdb_page.h"

struct lmdb_leaf {
    const uint8_t *page;
    uint32_t page_bytes;
    unsigned nodes; /* Number of nodes in the leaf, or 0 if no walk is in progress. */
    unsigned from;  /* Index of the node at which LMDB's cursor is positioned. */
    unsigned at;
};

/* Begins a walk at the cursor's current row. `key` must be the pointer that LMDB returned for that row's key. Does
 * nothing if the header of the leaf is damaged. */
void lmdb_leaf_begin(struct lmdb_leaf *w, const struct lmdb_map *map, const uint8_t *key);

/* Steps to the next row of the leaf, and returns its key and value. Returns false if the caller must ask LMDB
 * instead, because the next row is in another leaf, has overflow pages, or is damaged. */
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

/* Ends the walk, and moves `cursor` to the row that lmdb_leaf_next returned last. Returns MDB_SUCCESS, or
 * MDB_CORRUPTED if the cursor does not arrive there. */
MUST_CHECK int lmdb_leaf_end(struct lmdb_leaf *w, MDB_cursor *cursor);

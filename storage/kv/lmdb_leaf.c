#include "storage/kv/lmdb_leaf.h"

#include "storage/kv/lmdb_internal.h"

void lmdb_leaf_begin(struct lmdb_leaf *w, const struct lmdb_map *map, const uint8_t *key)
{
    const size_t offset = (size_t)(key - NODE_HEAD - map->base) & (map->page_bytes - 1);
    const uint8_t *page = key - NODE_HEAD - offset;
    if (page_flags(page) != P_LEAF || !lmdb_page_has_bounds(page, map->page_bytes)) {
        return;
    }
    for (unsigned i = 0, nodes = page_nodes(page); i < nodes; i++) {
        if (page_node_offset(page, i) == offset) {
            *w = (struct lmdb_leaf){.page = page, .page_bytes = map->page_bytes, .nodes = nodes, .from = i, .at = i};
            return;
        }
    }
}

/* LMDB compares a key that is sought with the first and the last one of the cursor's leaf, before it searches. So it
 * finds the last one even among damaged keys, if that is the larger of the two. */
static bool is_found_at_once(const struct lmdb_leaf *w)
{
    const size_t first = page_node_offset(w->page, 0);
    if (w->at + 1 != w->nodes || first + NODE_HEAD > w->page_bytes) {
        return false;
    }
    const struct slice first_key = node_key(w->page + first);
    return first + NODE_HEAD + first_key.n <= w->page_bytes &&
           slice_cmp(first_key, node_key(page_node(w->page, w->at))) < 0;
}

static int cursor_catch_up(const struct lmdb_leaf *w, MDB_cursor *cursor)
{
    const struct slice key = node_key(page_node(w->page, w->at));
    MDB_val k = {.mv_size = key.n, .mv_data = (void *)(uintptr_t)key.p};
    MDB_val v;
    int rc = MDB_SUCCESS;
    if (is_found_at_once(w)) {
        rc = LMDB_CALL(mdb_cursor_get(cursor, &k, &v, MDB_SET_KEY));
    } else {
        for (unsigned i = w->from; i < w->at && rc == MDB_SUCCESS; i++) {
            rc = LMDB_CALL(mdb_cursor_get(cursor, &k, &v, MDB_NEXT));
        }
    }
    if (rc == MDB_SUCCESS && k.mv_data == key.p) {
        return MDB_SUCCESS;
    }
    return MDB_CORRUPTED;
}

int lmdb_leaf_end(struct lmdb_leaf *w, MDB_cursor *cursor)
{
    const int rc = w->nodes != 0 && w->at != w->from ? cursor_catch_up(w, cursor) : MDB_SUCCESS;
    w->nodes = 0;
    return rc;
}

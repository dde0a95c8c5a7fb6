/* Verifies what the volume gets from LMDB, and the pages that LMDB is about to change. Pages on the heap are the write
 * transaction's own copies and are not verified again. */
#include <errno.h>

#include "storage/kv/lmdb_internal.h"

#define FREE_LEAVES_MAX 16 /* verified before each commit, however long the list is */

/* At least map->bytes for an address on the heap. */
static uint64_t offset_of(const struct lmdb_map *map, const void *p)
{
    return (uintptr_t)p - (uintptr_t)map->base;
}

static uint64_t offset_in_page(const struct lmdb_map *map, const void *p)
{
    return offset_of(map, p) & (map->page_bytes - 1);
}

/* A value in a leaf lies behind at least one node offset and its key, so only a large one follows a page's head. */
static bool is_on_overflow_pages(const struct lmdb_map *map, const MDB_val *value)
{
    return offset_of(map, value->mv_data) < map->bytes && offset_in_page(map, value->mv_data) == PAGE_HEAD;
}

static bool overflow_is_sound(const struct lmdb_map *map, const MDB_val *value)
{
    return lmdb_overflow_is_sound(map, offset_of(map, value->mv_data) / map->page_bytes, value->mv_size);
}

int lmdb_value_verify(const struct lmdb_map *map, const MDB_val *value)
{
    if (offset_in_page(map, value->mv_data) + value->mv_size <= map->page_bytes ||
        offset_of(map, value->mv_data) >= map->bytes ||
        (is_on_overflow_pages(map, value) && overflow_is_sound(map, value))) {
        return MDB_SUCCESS;
    }
    return MDB_CORRUPTED;
}

int lmdb_cursor_get(const struct lmdb_map *map, MDB_cursor *cursor, MDB_val *key, MDB_val *value, MDB_cursor_op op)
{
    int rc = LMDB_CALL(mdb_cursor_get(cursor, key, value, op));
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    if (key->mv_size == 0 || key->mv_size > KV_KEY_BYTES_MAX) {
        return MDB_CORRUPTED;
    }
    return lmdb_value_verify(map, value);
}

/* --- before a change --- */

static bool is_in_map(const struct lmdb_map *map, const uint8_t *page)
{
    return offset_of(map, page) < map->bytes;
}

static bool page_is_sound(const struct lmdb_map *map, const uint8_t *page, bool leaf)
{
    return page_is(page, offset_of(map, page) / map->page_bytes, leaf ? P_LEAF : P_BRANCH) &&
           lmdb_page_is_sound(page, map->page_bytes);
}

/* The pages from the cursor's leaf up to the root. Above a page that LMDB has copied it has copied all. */
static int path_verify(const struct lmdb_map *map, const MDB_cursor *cursor)
{
    const struct lmdb_path *path = lmdb_cursor_path(cursor);
    for (unsigned level = path->depth; level-- > 0 && is_in_map(map, path->pages[level]);) {
        if (!page_is_sound(map, path->pages[level], level + 1 == path->depth)) {
            return MDB_CORRUPTED;
        }
    }
    return MDB_SUCCESS;
}

static const uint8_t *leaf_of(const MDB_cursor *cursor)
{
    const struct lmdb_path *path = lmdb_cursor_path(cursor);
    return path->pages[path->depth - 1];
}

static int row_verify(const struct lmdb_map *map, const MDB_cursor *cursor, const MDB_val *value)
{
    if (is_on_overflow_pages(map, value) && !overflow_is_sound(map, value)) {
        return MDB_CORRUPTED;
    }
    return path_verify(map, cursor);
}

/* Verifies the path to the row that a move comes to, unless it lies in the leaf `known`. */
static int move_verify(const struct lmdb_map *map, MDB_cursor *cursor, MDB_val key, MDB_cursor_op op,
                       const uint8_t *known)
{
    MDB_val v;
    int rc = lmdb_cursor_get(map, cursor, &key, &v, op);
    if (rc == MDB_NOTFOUND || (rc == MDB_SUCCESS && leaf_of(cursor) == known)) {
        return MDB_SUCCESS;
    }
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    return path_verify(map, cursor);
}

/* A new key between two leaves may go to either. */
int lmdb_put_verify(const struct lmdb_map *map, MDB_cursor *cursor, struct slice key)
{
    MDB_val k = {0};
    MDB_val v;
    int rc = lmdb_cursor_get(map, cursor, &k, &v, MDB_GET_CURRENT);
    if (rc == MDB_NOTFOUND || rc == EINVAL) { /* past the end, or there are no rows */
        return move_verify(map, cursor, k, MDB_LAST, NULL);
    }
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    const int order = slice_cmp(key, slice_make(k.mv_data, k.mv_size));
    if (order == 0) {
        return row_verify(map, cursor, &v);
    }
    rc = path_verify(map, cursor);
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    return move_verify(map, cursor, k, order < 0 ? MDB_PREV : MDB_NEXT, leaf_of(cursor));
}

/* --- before a delete ---
 *
 * A leaf that is left less than a quarter full takes a node from a sibling or merges with it: the one before it, or for
 * a first child the one behind. A branch that is left with one child does the same, and reads the lowest key of the
 * right one of the two. */

static bool leaf_may_rebalance(const struct lmdb_map *map, const struct lmdb_path *path)
{
    const uint8_t *leaf = path->pages[path->depth - 1];
    const uint8_t *node = page_node(leaf, path->nodes[path->depth - 1]);
    const size_t value_n = node_flags(node) == F_BIGDATA ? sizeof(uint64_t) : node_value_bytes(node);
    const size_t free_n = (size_t)(page_upper(leaf) - page_lower(leaf)) + NODE_HEAD + node_key(node).n + value_n;
    return free_n + 2 * PAGE_HEAD > map->page_bytes / 4 * 3; /* PAGE_HEAD for the node's offset and rounding */
}

/* The paths to the rows on both sides of a branch's key. `sibling` is the number of one of the two children. */
static int boundary_verify(struct lmdb_kv *kv, MDB_cursor *cursor, struct slice key, uint64_t sibling)
{
    const MDB_val k = {.mv_size = key.n, .mv_data = (void *)(uintptr_t)key.p};
    const MDB_cursor_op moves[] = {MDB_SET_RANGE, MDB_PREV};
    for (size_t i = 0; i < sizeof(moves) / sizeof(moves[0]); i++) {
        const int rc = move_verify(&kv->map, cursor, k, moves[i], NULL);
        if (rc != MDB_SUCCESS) {
            return rc;
        }
        if (!is_in_map(&kv->map, leaf_of(cursor)) && page_number(leaf_of(cursor)) == sibling) {
            kv->copied_sibling = (struct lmdb_copy){.txn = mdb_txn_id(mdb_cursor_txn(cursor)), .page = sibling};
        }
    }
    return MDB_SUCCESS;
}

/* Of the path's page below this level. */
static int sibling_verify(struct lmdb_kv *kv, MDB_cursor *cursor, unsigned level)
{
    const struct lmdb_path *path = lmdb_cursor_path(cursor);
    const uint8_t *branch = path->pages[level];
    const unsigned own = path->nodes[level];
    const uint64_t sibling = node_child(page_node(branch, own == 0 ? 1 : own - 1));
    const struct slice key = node_key(page_node(branch, own == 0 ? 1 : own));
    MDB_txn *txn = mdb_cursor_txn(cursor);
    MDB_cursor *second;
    if (kv->copied_sibling.page == sibling && kv->copied_sibling.txn == mdb_txn_id(txn)) {
        return MDB_SUCCESS;
    }
    int rc = mdb_cursor_open(txn, kv->dbi, &second);
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    rc = boundary_verify(kv, second, key, sibling);
    mdb_cursor_close(second);
    return rc;
}

int lmdb_del_verify(struct lmdb_kv *kv, MDB_cursor *cursor, const MDB_val *value)
{
    const struct lmdb_path *path = lmdb_cursor_path(cursor);
    int rc = row_verify(&kv->map, cursor, value);
    if (rc != MDB_SUCCESS || !leaf_may_rebalance(&kv->map, path)) {
        return rc;
    }
    for (unsigned level = path->depth - 1; level-- > 0;) {
        rc = sibling_verify(kv, cursor, level);
        if (rc != MDB_SUCCESS || page_nodes(path->pages[level]) > 2) {
            break;
        }
    }
    return rc;
}

/* --- before a commit, which deletes rows at the start of the free list and adds rows at its end --- */

/* The first *leaves leaves below this page, and the last one. */
static bool free_pages_are_sound(const struct lmdb_map *map, const struct lmdb_meta *meta, uint64_t number,
                                 unsigned depth, unsigned *leaves)
{
    if (number > meta->last_page || !page_is_sound(map, lmdb_map_page(map, number), depth == 1)) {
        return false;
    }
    if (depth == 1) {
        *leaves -= *leaves > 0;
        return true;
    }
    const uint8_t *page = lmdb_map_page(map, number);
    for (unsigned i = 0; i < page_nodes(page); i++) {
        if (*leaves == 0) {
            i = page_nodes(page) - 1;
        }
        if (!free_pages_are_sound(map, meta, node_child(page_node(page, i)), depth - 1, leaves)) {
            return false;
        }
    }
    return true;
}

bool lmdb_free_list_is_sound(const struct lmdb_map *map, MDB_txn *txn)
{
    struct lmdb_meta meta;
    unsigned leaves = FREE_LEAVES_MAX;
    if (!lmdb_meta_decode(lmdb_map_page(map, (mdb_txn_id(txn) - 1) % META_PAGES), &meta) ||
        meta.free_list.depth > DEPTH_MAX) {
        return false;
    }
    return meta.free_list.depth == 0 ||
           free_pages_are_sound(map, &meta, meta.free_list.root, meta.free_list.depth, &leaves);
}

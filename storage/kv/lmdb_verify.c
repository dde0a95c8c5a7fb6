/* Verifies what the volume gets from LMDB, and the leaves that LMDB is about to change. Pages on the heap are the write
 * transaction's own copies and are not verified again. */
#include <errno.h>

#include "storage/kv/lmdb_internal.h"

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

/* NO_PAGE: it is on the heap. */
static uint64_t leaf_of(const struct lmdb_map *map, const MDB_val *key)
{
    const uint64_t offset = offset_of(map, key->mv_data);
    if (offset >= map->bytes) {
        return NO_PAGE;
    }
    return offset / map->page_bytes;
}

static int leaf_verify(const struct lmdb_map *map, uint64_t number)
{
    if (number == NO_PAGE) {
        return MDB_SUCCESS;
    }
    const uint8_t *page = lmdb_map_page(map, number);
    if (!page_is(page, number, P_LEAF) || !lmdb_page_is_sound(page, map->page_bytes)) {
        return MDB_CORRUPTED;
    }
    return MDB_SUCCESS;
}

int lmdb_row_verify(const struct lmdb_map *map, const MDB_val *key, const MDB_val *value)
{
    if (is_on_overflow_pages(map, value) && !overflow_is_sound(map, value)) {
        return MDB_CORRUPTED;
    }
    return leaf_verify(map, leaf_of(map, key));
}

/* Verifies the leaf of the row that a step comes to, unless that is the leaf `known`. */
static int step_verify(const struct lmdb_map *map, MDB_cursor *cursor, MDB_cursor_op op, uint64_t known)
{
    MDB_val k;
    MDB_val v;
    int rc = lmdb_cursor_get(map, cursor, &k, &v, op);
    if (rc == MDB_NOTFOUND || (rc == MDB_SUCCESS && leaf_of(map, &k) == known)) {
        return MDB_SUCCESS;
    }
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    return leaf_verify(map, leaf_of(map, &k));
}

/* A new key between two leaves may go to either. */
int lmdb_place_verify(const struct lmdb_map *map, MDB_cursor *cursor, struct slice key)
{
    MDB_val k;
    MDB_val v;
    int rc = lmdb_cursor_get(map, cursor, &k, &v, MDB_GET_CURRENT);
    if (rc == MDB_NOTFOUND || rc == EINVAL) { /* past the end, or there are no rows */
        return step_verify(map, cursor, MDB_LAST, NO_PAGE);
    }
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    const int order = slice_cmp(key, slice_make(k.mv_data, k.mv_size));
    if (order == 0) {
        return lmdb_row_verify(map, &k, &v);
    }
    rc = leaf_verify(map, leaf_of(map, &k));
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    return step_verify(map, cursor, order < 0 ? MDB_PREV : MDB_NEXT, leaf_of(map, &k));
}

/* All that we know of LMDB's private layout, on 64 bits: its pages (struct MDB_page, MDB_node, MDB_meta and MDB_db in
 * mdb.c), MDB_env, MDB_txn, and the end of MDB_cursor. Pages have no checksums, and LMDB trusts them: to
 * change a page it copies it to the heap and follows its offsets and sizes there.
 *
 *   page      number(8) pad(2) flags(2) lower(2) upper(2), node offsets (2 each) up to lower, nodes from upper on
 *   overflow  number(8) pad(2) flags(2) pages(4), a large value
 *   branch    node: number of the child(6) key size(2) key
 *   leaf      node: value size(4) flags(2) key size(2) key, then the value or the number of its overflow page(8)
 *   meta      magic(4) version(4) address(8) map size(8), dbs of free list and rows, last page(8) transaction(8)
 *   db        pad(4) flags(2) depth(2) branches(8) leaves(8) overflow pages(8) rows(8) root(8)
 *
 * Nodes are padded to an even size. LMDB does not use the first key of a branch. The pad of the first db is the size of
 * a page. A row of the free list has a transaction's number as its key; its value is a count and so many page numbers,
 * descending (8 each). */
#pragma once

#include <lmdb.h>
#include <stdbool.h>
#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/slice.h"

#if MDB_VERSION_FULL < MDB_VERINT(0, 9, 24) || MDB_VERSION_FULL > MDB_VERINT(0, 9, 32)
#error "lmdb_page.h describes the private layout of LMDB 0.9.24 to 0.9.32."
#endif

#define PAGE_HEAD 16
#define NODE_HEAD 8
#define META_PAGES 2
#define META_MAGIC UINT32_C(0xBEEFC0DE)
#define META_MAGIC_AT PAGE_HEAD
#define META_VERSION 1
#define META_DBS_AT (PAGE_HEAD + 24)
#define META_DB_BYTES 48
#define META_LAST_PAGE_AT (META_DBS_AT + 2 * META_DB_BYTES)
#define META_TXN_AT (META_LAST_PAGE_AT + 8)
#define META_BYTES (META_TXN_AT + 8) /* LMDB never writes the rest of a meta page again */
/* LMDB gives a store the page size of the system that makes it, within these bounds. */
#define STORE_PAGE_BYTES_MIN 4096
#define STORE_PAGE_BYTES_MAX 32768
#define P_BRANCH 0x01
#define P_LEAF 0x02
#define P_OVERFLOW 0x04
#define P_META 0x08
#define F_BIGDATA 0x01
#define NO_PAGE UINT64_MAX
#define DEPTH_MAX 32
#define FREE_LIST_DBI 0
#define ENV_WORDS 12 /* of MDB_env, among which its path is */

struct lmdb_tree {
    bool free_list;
    uint16_t flags;
    uint16_t depth;
    uint64_t branches;
    uint64_t leaves;
    uint64_t overflow;
    uint64_t rows;
    uint64_t root;
};

struct lmdb_meta {
    uint32_t page_bytes;
    uint64_t last_page;
    uint64_t txn;
    struct lmdb_tree free_list;
    struct lmdb_tree rows;
};

/* The file of an open environment. Reading the map faults behind the file's end. */
struct lmdb_map {
    const uint8_t *base;
    uint64_t bytes;
    uint32_t page_bytes;
    int fd;
};

/* The end of struct MDB_cursor: the pages from the root to its leaf, in the map or on the heap, and its node in each.
 */
struct __attribute__((may_alias)) lmdb_path {
    uint16_t depth;
    uint16_t top;
    uint32_t flags;
    const uint8_t *pages[DEPTH_MAX];
    uint16_t nodes[DEPTH_MAX];
};

/* Of a cursor that stands at a row. No call of LMDB gives it; eight pointers come before it. */
static inline const struct lmdb_path *lmdb_cursor_path(const MDB_cursor *cursor)
{
    return (const struct lmdb_path *)(const void *)((const char *)cursor + 8 * sizeof(void *));
}

struct lmdb_dirty_page {
    uint64_t number;
    const uint8_t *copy;
};

/* struct MDB_txn of a write transaction. The first element of each list is the number of the elements that follow. */
struct __attribute__((may_alias)) lmdb_write_txn {
    const void *relatives[2];
    uint64_t next_page; /* The file ends before this page once the transaction is committed. */
    uint64_t id;
    MDB_env *env;
    uint64_t *freed; /* The pages that the transaction has freed. The list's capacity precedes it. */
    const void *loose;
    int loose_n;
    const uint64_t *spilled;             /* Changed pages that were written early for lack of memory, or NULL. */
    const struct lmdb_dirty_page *dirty; /* The other changed pages. */
    const void *trees[5];
    unsigned trees_n;
    unsigned flags;
};
#define TXN_MUST_WRITE 0x04 /* The commit is not skipped although no page has changed. */

static inline struct lmdb_write_txn *lmdb_write_txn_of(MDB_txn *txn)
{
    return (struct lmdb_write_txn *)(void *)txn;
}

/* struct MDB_env from its path on. */
struct __attribute__((may_alias)) lmdb_env_tail {
    const char *path;
    const uint8_t *map;
    const void *unused[14];
    const uint64_t *merged;   /* The write transaction's unused pages from rows of the free list, or NULL. */
    uint64_t last_merged_row; /* The key of the last of those rows. */
    const void *spare_pages;
    const uint64_t *freed; /* These two are the write transaction's lists. */
    const struct lmdb_dirty_page *dirty;
};

/* The path is found by its value, which a call of LMDB returns. */
static inline struct lmdb_env_tail *lmdb_env_tail_of(MDB_env *env)
{
    const void *words[ENV_WORDS];
    const char *path = NULL;
    (void)mdb_env_get_path(env, &path);
    memcpy(words, env, sizeof(words));
    for (size_t i = 0; i + 1 < ENV_WORDS; i++) {
        if (words[i] == path) {
            return (struct lmdb_env_tail *)(void *)((char *)env + i * sizeof(words[0]));
        }
    }
    return NULL;
}

/* No call of LMDB gives the map's address. */
static inline const uint8_t *lmdb_env_map(MDB_env *env)
{
    const struct lmdb_env_tail *tail = lmdb_env_tail_of(env);
    return tail == NULL ? NULL : tail->map;
}

static inline uint64_t page_number(const uint8_t *page)
{
    return get_le64(page);
}
static inline void page_number_put(uint8_t *page, uint64_t number)
{
    put_le64(page, number);
}
static inline uint16_t page_flags(const uint8_t *page)
{
    return get_le16(page + 10);
}
static inline bool page_is(const uint8_t *page, uint64_t number, uint16_t flags)
{
    return page_number(page) == number && page_flags(page) == flags;
}
static inline uint16_t page_lower(const uint8_t *page)
{
    return get_le16(page + 12);
}
static inline uint16_t page_upper(const uint8_t *page)
{
    return get_le16(page + 14);
}
static inline unsigned page_nodes(const uint8_t *page)
{
    return (unsigned)(page_lower(page) - PAGE_HEAD) / 2;
}
static inline uint16_t page_node_offset(const uint8_t *page, unsigned i)
{
    return get_le16(page + PAGE_HEAD + 2 * (size_t)i);
}
static inline const uint8_t *page_node(const uint8_t *page, unsigned i)
{
    return page + page_node_offset(page, i);
}

static inline struct slice node_key(const uint8_t *node)
{
    return slice_make(node + NODE_HEAD, get_le16(node + 6));
}
static inline uint16_t node_flags(const uint8_t *node)
{
    return get_le16(node + 4);
}
static inline uint32_t node_value_bytes(const uint8_t *node)
{
    return get_le32(node);
}
/* With F_BIGDATA: the number of the overflow page. */
static inline const uint8_t *node_value(const uint8_t *node)
{
    return node + NODE_HEAD + node_key(node).n;
}
static inline uint64_t node_child(const uint8_t *node)
{
    return get_le32(node) | (uint64_t)get_le16(node + 4) << 32;
}

static inline uint32_t overflow_pages(const uint8_t *page)
{
    return get_le32(page + 12);
}
static inline uint64_t overflow_pages_needed(uint32_t page_bytes, uint64_t value_n)
{
    return (PAGE_HEAD - 1 + value_n) / page_bytes + 1;
}

/* Of the value of a row of the free list. */
static inline uint64_t free_row_pages(const uint8_t *value)
{
    return get_le64(value);
}
static inline uint64_t free_row_page(const uint8_t *value, uint64_t i)
{
    return get_le64(value + 8 * (i + 1));
}
static inline bool free_row_fits(const uint8_t *value, uint32_t value_n)
{
    return value_n >= 8 && free_row_pages(value) < value_n / 8;
}

static inline bool meta_has_magic(const uint8_t *page)
{
    return get_le32(page + META_MAGIC_AT) == META_MAGIC && get_le32(page + META_MAGIC_AT + 4) == META_VERSION;
}
static inline uint32_t meta_page_bytes(const uint8_t *page)
{
    return get_le32(page + META_DBS_AT);
}
static inline struct lmdb_tree meta_tree(const uint8_t *page, bool free_list)
{
    const uint8_t *db = page + META_DBS_AT + (free_list ? 0 : META_DB_BYTES);
    return (struct lmdb_tree){
        .free_list = free_list,
        .flags = get_le16(db + 4),
        .depth = get_le16(db + 6),
        .branches = get_le64(db + 8),
        .leaves = get_le64(db + 16),
        .overflow = get_le64(db + 24),
        .rows = get_le64(db + 32),
        .root = get_le64(db + 40),
    };
}
static inline uint64_t meta_last_page(const uint8_t *page)
{
    return get_le64(page + META_LAST_PAGE_AT);
}
static inline uint64_t meta_txn(const uint8_t *page)
{
    return get_le64(page + META_TXN_AT);
}
static inline void meta_txn_put(uint8_t *page, uint64_t txn)
{
    put_le64(page + META_TXN_AT, txn);
}

/* The order of a tree's keys. Those of the free list must have 8 bytes. */
int lmdb_key_compare(const struct lmdb_tree *tree, struct slice a, struct slice b);
/* Reads META_BYTES. False: it is no meta page of a store of ours. */
bool lmdb_meta_decode(const uint8_t *page, struct lmdb_meta *out);
/* Of a branch or a leaf: whether lower and upper are possible. */
bool lmdb_page_has_bounds(const uint8_t *page, uint32_t page_bytes);
/* Of a branch or a leaf: its bounds, the flags and key sizes of its nodes, and that the nodes fill the space from upper
 * on without a gap or an overlap. LMDB can change such a page safely. */
bool lmdb_page_is_sound(const uint8_t *page, uint32_t page_bytes);

/* For qsort() of page numbers. */
int page_number_order(const void *a, const void *b);
/* Whether a write transaction that has just begun, and its environment, look like the structs above. */
bool lmdb_txn_is_known(MDB_txn *txn);
/* The pages that the transaction has taken from the free list or from the end of the file. */
uint64_t lmdb_txn_pages_taken(const struct lmdb_write_txn *txn);

/* Halves `wanted` until a map of that size fits into the address space, or down to 1 GiB. `ulimit -v` limits that
 * space, and some Arm kernels have only 512 GiB. */
uint64_t lmdb_mappable_bytes(uint64_t wanted);
/* False: the library is not LMDB 0.9. */
bool lmdb_map_find(MDB_env *env, struct lmdb_map *out);
static inline const uint8_t *lmdb_map_page(const struct lmdb_map *map, uint64_t number)
{
    return map->base + number * map->page_bytes;
}
/* Whether the overflow pages of a value of this size begin at `first`, which lies in the map. */
bool lmdb_overflow_is_sound(const struct lmdb_map *map, uint64_t first, uint64_t value_n);

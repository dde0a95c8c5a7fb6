/* Describes LMDB's private layout on 64-bit systems: its pages (struct MDB_page, MDB_node, MDB_meta and MDB_db in
 * mdb.c), MDB_env, MDB_txn, and the end of MDB_cursor. Pages have no checksums, and LMDB trusts them: to change a
 * page, it copies the page to the heap and follows the offsets and sizes in the copy. Sizes below are in bytes.
 *
 *   page      number(8) pad(2) flags(2) lower(2) upper(2), node offsets (2 each) up to lower, nodes from upper on
 *   overflow  number(8) pad(2) flags(2) pages(4), a large value
 *   branch    node: number of the child(6) key size(2) key
 *   leaf      node: value size(4) flags(2) key size(2) key, then the value or the number of its overflow page(8)
 *   meta      magic(4) version(4) address(8) map size(8), dbs of free list and rows, last page(8) transaction(8)
 *   db        pad(4) flags(2) depth(2) branches(8) leaves(8) overflow pages(8) rows(8) root(8)
 *
 * Nodes are padded to an even size. LMDB does not use the first key of a branch. The pad field of the first db holds
 * the page size. In the free list, a row's key is a transaction id, and its value is a count followed by that many
 * page numbers in descending order (8 bytes each).
 *
 * Guarantees: The build fails unless LMDB's version is between 0.9.24 and 0.9.32. lmdb_txn_is_known also checks the
 * layout of the structs at run time.
 *
 * Threads: The module has no state. Only the writer's thread may access the private structs of a write transaction.
 *
 * Failures: The inline accessors check no bounds, so the caller must first validate a page that may be damaged, for
 * example with lmdb_page_is_sound. Reading the map beyond the end of the file faults. */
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
/* Size of the part of a meta page that LMDB uses. LMDB never rewrites the rest of the page. */
#define META_BYTES (META_TXN_AT + 8)
/* Bounds of a store's page size. Within them, LMDB uses the page size of the system that creates the store. */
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
/* The path member of MDB_env is within this many pointer-sized words of the struct's start. */
#define ENV_WORDS 12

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

/* The memory map of an open environment's file. Reading the map beyond the end of the file faults. */
struct lmdb_map {
    const uint8_t *base;
    uint64_t bytes;
    uint32_t page_bytes;
    int fd;
};

/* The last members of struct MDB_cursor: the pages from the root to the cursor's leaf, and the index of the cursor's
 * node in each page. A page may be in the map or on the heap. */
struct __attribute__((may_alias)) lmdb_path {
    uint16_t depth;
    uint16_t top;
    uint32_t flags;
    const uint8_t *pages[DEPTH_MAX];
    uint16_t nodes[DEPTH_MAX];
};

/* Returns the root-to-leaf path of `cursor`, which must be positioned at a row. LMDB has no call for this. In struct
 * MDB_cursor, the path is stored after eight pointer-sized members. */
static inline const struct lmdb_path *lmdb_cursor_path(const MDB_cursor *cursor)
{
    return (const struct lmdb_path *)(const void *)((const char *)cursor + 8 * sizeof(void *));
}

struct lmdb_dirty_page {
    uint64_t number;
    const uint8_t *copy;
};

/* The layout of struct MDB_txn for a write transaction. The first element of each list holds the number of elements
 * that follow it. */
struct __attribute__((may_alias)) lmdb_write_txn {
    const void *relatives[2];
    /* Number of the first page beyond the end that the file will have once this transaction is committed. */
    uint64_t next_page;
    uint64_t id;
    MDB_env *env;
    uint64_t *freed; /* List of the pages that the transaction has freed. freed[-1] is the list's capacity. */
    const void *loose;
    int loose_n;
    const uint64_t *spilled;             /* List of changed pages that LMDB wrote early for lack of memory, or NULL. */
    const struct lmdb_dirty_page *dirty; /* List of the changed pages that are still on the heap. */
    const void *trees[5];
    unsigned trees_n;
    unsigned flags;
};
#define TXN_MUST_WRITE 0x04 /* Flag that makes LMDB commit even if no page has changed. */

static inline struct lmdb_write_txn *lmdb_write_txn_of(MDB_txn *txn)
{
    return (struct lmdb_write_txn *)(void *)txn;
}

/* The layout of struct MDB_env, starting at its path member. */
struct __attribute__((may_alias)) lmdb_env_tail {
    const char *path;
    const uint8_t *map;
    const void *unused[14];
    /* Pages that the write transaction has read from the free list and not used yet, or NULL. */
    const uint64_t *merged;
    /* Key of the last free-list row whose page numbers were read into the list `merged`. */
    uint64_t last_merged_row;
    const void *spare_pages;
    const uint64_t *freed; /* `freed` and `dirty` point to the same lists as in struct lmdb_write_txn. */
    const struct lmdb_dirty_page *dirty;
};

/* Returns the part of `env` that begins at its path member, or NULL if that is not found. The member is located by
 * searching for the pointer that mdb_env_get_path returns. */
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

/* Returns the address of the memory map of `env`, or NULL if it is not found. LMDB has no call for this. */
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
/* Returns a pointer to the value of a leaf node. If the node has F_BIGDATA, the bytes there are the number of the
 * value's first overflow page. */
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

/* Returns the number of pages that are listed in `value`, the value of a free-list row. */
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

/* Compares two keys in the order of `tree`, and returns a negative, zero or positive number. Keys of the free list
 * must be 8 bytes long. */
int lmdb_key_compare(const struct lmdb_tree *tree, struct slice a, struct slice b);
/* Decodes the first META_BYTES of `page` into `out`. Returns false if they are not a valid meta page of a Pillarbox
 * store. */
bool lmdb_meta_decode(const uint8_t *page, struct lmdb_meta *out);
/* Returns true if the `lower` and `upper` offsets in the header of a branch or leaf page are plausible. */
bool lmdb_page_has_bounds(const uint8_t *page, uint32_t page_bytes);
/* Returns true if LMDB can safely change this branch or leaf page. That requires valid bounds, valid flags and key
 * sizes in all nodes, and nodes that fill the space from `upper` on without gaps or overlaps. */
bool lmdb_page_is_sound(const uint8_t *page, uint32_t page_bytes);

/* Compares two uint64_t page numbers, for qsort(). */
int page_number_order(const void *a, const void *b);
/* Returns true if `txn` and its environment have the layout of struct lmdb_write_txn and struct lmdb_env_tail. `txn`
 * must be a write transaction that has just begun. */
bool lmdb_txn_is_known(MDB_txn *txn);
/* Returns the number of pages that `txn` has allocated from the free list or at the end of the file. */
uint64_t lmdb_txn_pages_taken(const struct lmdb_write_txn *txn);

/* Returns `wanted`, halved until a map of that size fits into the address space or the size is at most 1 GiB.
 * `ulimit -v` limits the address space, and some Arm kernels provide only 512 GiB. */
uint64_t lmdb_mappable_bytes(uint64_t wanted);
/* Fills `out` with the memory map of the open environment `env`. Returns false if the map cannot be found, which
 * means that the library is not LMDB 0.9. */
bool lmdb_map_find(MDB_env *env, struct lmdb_map *out);
static inline const uint8_t *lmdb_map_page(const struct lmdb_map *map, uint64_t number)
{
    return map->base + number * map->page_bytes;
}
/* Returns true if page `first` begins a valid run of overflow pages for a value of `value_n` bytes. `first` must be
 * within the map. */
bool lmdb_overflow_is_sound(const struct lmdb_map *map, uint64_t first, uint64_t value_n);

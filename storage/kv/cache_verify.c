/* What LMDB 0.9 uses (mdb.c: mdb_cursor_put, mdb_rebalance, mdb_page_alloc, mdb_freelist_save):
 *
 * - A change copies the pages from the root to its key, and frees the overflow pages of the old value.
 * - A delete may merge a page with a sibling or take a node from it, on each level. For a branch it reads the lowest
 *   key below. After that a key may lie in another page than in the committed tree, but each merge and each other page
 *   that was deleted from takes it at most one page farther.
 * - New pages come from the first rows of the free list. A search for several pages in a row may read any number of
 *   rows. The commit deletes the rows that were read, and adds rows at both ends.
 *
 * A page that is both in use and free would be two pages at once to LMDB, so that counts as damage too. */
#include "storage/kv/cache_verify.h"

#include <unistd.h>

#include "proto/base/arena.h"
#include "proto/base/hmap.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"

#define COMMIT_PAGES 32 /* new pages of a commit, besides two for each page of the free list that it reads */
#define BLOCK_PAGES 32
/* LMDB does not write pages that a transaction took and gave back, so the last pages may be missing from the file. This
 * is the most that a transaction holds in memory. */
#define UNWRITTEN_PAGES_MAX ((uint64_t)1 << 17)

enum mark { UNSEEN, USED, FREE };
enum side { LEFT, RIGHT };

/* The marks of BLOCK_PAGES adjacent pages. */
struct mark_block {
    struct hmap_node node; /* Its hash is the number of the block. */
    uint64_t marks;        /* Two bits for each page. */
};

/* A verified page. Its keys are at least `low` and less than `high`; an empty one is no bound. */
struct level {
    const uint8_t *page;
    unsigned node;
    struct slice low;
    struct slice high;
};

struct path {
    const struct lmdb_tree *tree;
    struct level levels[DEPTH_MAX]; /* from the root down */
};

/* The siblings on one level of the rows' tree. */
struct reach {
    const uint8_t *around; /* they are verified on both sides of this page */
    uint64_t pages;
};

struct free_rows {
    struct path path; /* at the first row that is not verified */
    bool begun;
    bool ended;
    uint64_t first;   /* the key of the first row */
    uint64_t rows;    /* verified */
    uint64_t pages;   /* in those */
    uint64_t longest; /* pages in one of them */
    uint64_t wanted;  /* the transaction takes at most so many pages */
    uint8_t low[sizeof(uint64_t)];
    uint8_t high[sizeof(uint64_t)];
};

struct cache_verify {
    const struct lmdb_map *map;
    struct lmdb_meta meta;
    uint64_t used; /* pages marked so */
    uint64_t deletes;
    struct reach reach[DEPTH_MAX];
    struct free_rows free;
    struct hmap blocks; /* Only blocks with a marked page exist. */
    struct arena arena; /* Holds the blocks. */
};

struct cache_verify *cache_verify_new(const struct lmdb_map *map, const struct lmdb_meta *meta)
{
    struct cache_verify *v = mem_zalloc(sizeof(*v));
    if (v == NULL) {
        return NULL;
    }
    v->map = map;
    v->meta = *meta;
    hmap_init(&v->blocks);
    arena_init(&v->arena, SIZE_MAX);
    v->free.path.tree = &v->meta.free_list;
    put_le64(v->free.low, 1);
    put_le64(v->free.high, meta->txn + 1);
    return v;
}

void cache_verify_free(struct cache_verify *v)
{
    if (v == NULL) {
        return;
    }
    hmap_fini(&v->blocks);
    arena_fini(&v->arena);
    mem_free(v);
}

static enum err require(bool sound)
{
    if (sound) {
        return OK;
    }
    return ERR_HERE(ERR_CORRUPT);
}

/* --- the meta pages --- */

static bool meta_read(int fd, uint64_t number, uint32_t page_bytes, struct lmdb_meta *out)
{
    uint8_t page[META_BYTES];
    return pread(fd, page, sizeof(page), (off_t)(number * page_bytes)) == (ssize_t)sizeof(page) &&
           page_number(page) == number && lmdb_meta_decode(page, out);
}

static bool tree_is_possible(const struct lmdb_tree *tree)
{
    return tree->depth <= DEPTH_MAX && (tree->root == NO_PAGE) == (tree->depth == 0);
}

uint64_t cache_used_pages(const struct lmdb_meta *meta)
{
    const struct lmdb_tree *rows = &meta->rows;
    const struct lmdb_tree *list = &meta->free_list;
    return META_PAGES + rows->branches + rows->leaves + rows->overflow + list->branches + list->leaves + list->overflow;
}

/* Commits write the two meta pages in turn, so their transactions are one apart. Both are 0 in a new file. */
bool cache_verify_metas(int fd, uint64_t file_bytes)
{
    struct lmdb_meta m[META_PAGES];
    if (!meta_read(fd, 0, 0, &m[0]) || !meta_read(fd, 1, m[0].page_bytes, &m[1])) {
        return false;
    }
    const bool second = m[1].txn > m[0].txn;
    const struct lmdb_meta *newer = &m[second];
    const uint64_t file_pages = file_bytes / newer->page_bytes;
    return m[0].page_bytes == m[1].page_bytes && m[0].txn % 2 == 0 &&
           (newer->txn == m[!second].txn + 1 || newer->txn == 0) && tree_is_possible(&newer->rows) &&
           tree_is_possible(&newer->free_list) && cache_used_pages(newer) <= file_pages &&
           newer->last_page >= m[!second].last_page && newer->last_page < file_pages + UNWRITTEN_PAGES_MAX;
}

/* --- reads --- */

enum err cache_verify_read(struct cache_verified *io, const struct lmdb_map *map, const MDB_cursor *cursor)
{
    const struct lmdb_path *path = lmdb_cursor_path(cursor);
    for (unsigned level = 0; level < path->depth; level++) {
        const uint8_t *page = path->pages[level];
        if (page != io->pages[level]) {
            const uint64_t number = (uint64_t)(page - map->base) / map->page_bytes;
            TRY(require(page_is(page, number, level + 1 == path->depth ? P_LEAF : P_BRANCH)));
            TRY(require(lmdb_page_is_sound(page, map->page_bytes)));
            io->pages[level] = page;
        }
    }
    return OK;
}

/* --- the pages of a write transaction --- */

static bool is_in_file(const struct cache_verify *v, uint64_t number)
{
    return number >= META_PAGES && number <= v->meta.last_page;
}

static struct mark_block *block_find(const struct cache_verify *v, uint64_t number)
{
    struct hmap_node *node = hmap_first(&v->blocks, number / BLOCK_PAGES);
    return node == NULL ? NULL : HMAP_ENTRY(node, struct mark_block, node);
}

static enum mark mark_of(const struct cache_verify *v, uint64_t number)
{
    const struct mark_block *block = block_find(v, number);
    return block == NULL ? UNSEEN : (enum mark)(block->marks >> number % BLOCK_PAGES * 2 & 3);
}

/* A page in use may be met again; a free one may not. */
static enum err mark_set(struct cache_verify *v, uint64_t number, enum mark mark)
{
    TRY(require(is_in_file(v, number)));
    if (mark_of(v, number) != UNSEEN) {
        return require(mark == USED && mark_of(v, number) == USED);
    }
    struct mark_block *block = block_find(v, number);
    if (block == NULL) {
        block = arena_zalloc(&v->arena, sizeof(*block));
        TRY_ALLOC(block);
        TRY(hmap_insert(&v->blocks, &block->node, number / BLOCK_PAGES));
    }
    block->marks |= (uint64_t)mark << number % BLOCK_PAGES * 2;
    v->used += mark == USED;
    return OK;
}

static struct slice key_at(const uint8_t *page, unsigned i)
{
    return node_key(page_node(page, i));
}

static unsigned first_key(const uint8_t *page)
{
    return page_flags(page) == P_BRANCH;
}

static enum err nodes_verify(const struct cache_verify *v, const struct lmdb_tree *tree, const uint8_t *page)
{
    const unsigned first = first_key(page);
    TRY(require(lmdb_page_is_sound(page, v->map->page_bytes) && page_nodes(page) > first));
    for (unsigned i = first; i < page_nodes(page); i++) {
        const struct slice key = key_at(page, i);
        TRY(require(key.n > 0 && (!tree->free_list || key.n == sizeof(uint64_t))));
        TRY(require(i == first || lmdb_key_compare(tree, key_at(page, i - 1), key) < 0));
    }
    return OK;
}

/* The bounds expose a wrong number in the parent that leads to a sound page. */
static enum err page_enter(struct cache_verify *v, struct path *p, unsigned level, uint64_t number)
{
    struct level *l = &p->levels[level];
    TRY(require(is_in_file(v, number)));
    l->page = lmdb_map_page(v->map, number);
    TRY(require(page_is(l->page, number, level + 1 == p->tree->depth ? P_LEAF : P_BRANCH)));
    if (mark_of(v, number) != USED) {
        TRY(nodes_verify(v, p->tree, l->page));
        TRY(mark_set(v, number, USED));
        v->free.wanted += p->tree->free_list ? 2 : 0;
    }
    TRY(require(l->low.n == 0 || lmdb_key_compare(p->tree, l->low, key_at(l->page, first_key(l->page))) <= 0));
    return require(l->high.n == 0 || lmdb_key_compare(p->tree, key_at(l->page, page_nodes(l->page) - 1), l->high) < 0);
}

static enum err overflow_verify(struct cache_verify *v, const uint8_t *node)
{
    const uint64_t first = get_le64(node_value(node));
    TRY(require(is_in_file(v, first) && lmdb_overflow_is_sound(v->map, first, node_value_bytes(node))));
    for (uint32_t i = 0; i < overflow_pages(lmdb_map_page(v->map, first)); i++) {
        TRY(mark_set(v, first + i, USED));
    }
    return OK;
}

/* --- paths, in a tree that is not empty --- */

/* Enters the root, or the child of the node at which the level above stands. */
static enum err level_enter(struct cache_verify *v, struct path *p, unsigned level)
{
    struct level *l = &p->levels[level];
    if (level == 0) {
        const size_t bound_n = p->tree->free_list ? sizeof(uint64_t) : 0;
        l->low = slice_make(v->free.low, bound_n);
        l->high = slice_make(v->free.high, bound_n);
        return page_enter(v, p, 0, p->tree->root);
    }
    const struct level *up = l - 1;
    l->low = up->node == 0 ? up->low : key_at(up->page, up->node);
    l->high = up->node + 1 == page_nodes(up->page) ? up->high : key_at(up->page, up->node + 1);
    return page_enter(v, p, level, node_child(page_node(up->page, up->node)));
}

static unsigned edge_node(const struct level *l, enum side side)
{
    if (side == LEFT) {
        return 0;
    }
    return page_nodes(l->page) - 1;
}

/* Enters the levels from `from` up to `end`, each at its node on that side. */
static enum err path_descend(struct cache_verify *v, struct path *p, unsigned from, unsigned end, enum side side)
{
    for (unsigned level = from; level < end; level++) {
        TRY(level_enter(v, p, level));
        p->levels[level].node = edge_node(&p->levels[level], side);
    }
    return OK;
}

/* Moves to the next page of the level. ERR_NOTFOUND: there is none. */
static enum err path_step(struct cache_verify *v, struct path *p, unsigned level, enum side side)
{
    for (unsigned up = level; up-- > 0;) {
        struct level *l = &p->levels[up];
        if (l->node == edge_node(l, side)) {
            continue;
        }
        l->node = side == LEFT ? l->node - 1 : l->node + 1;
        return path_descend(v, p, up + 1, level + 1, side == LEFT ? RIGHT : LEFT);
    }
    return ERR_NOTFOUND;
}

/* The last node whose key is not greater, or the first one. */
static unsigned node_find(const uint8_t *page, struct slice key)
{
    unsigned low = 0;
    for (unsigned end = page_nodes(page); end - low > 1;) {
        const unsigned middle = (low + end) / 2;
        if (slice_cmp(key_at(page, middle), key) <= 0) {
            low = middle;
        } else {
            end = middle;
        }
    }
    return low;
}

/* The path's page of this level and so many on one side of it, each with the pages down to its lowest key. */
static enum err siblings_verify(struct cache_verify *v, struct path p, unsigned level, enum side side, uint64_t pages)
{
    for (uint64_t i = 0;; i++) {
        p.levels[level].node = 0;
        TRY(path_descend(v, &p, level + 1, p.tree->depth, LEFT));
        if (i == pages) {
            return OK;
        }
        enum err e = path_step(v, &p, level, side);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        TRY(e);
    }
}

/* --- the free list --- */

static enum err free_row_verify(struct cache_verify *v, const uint8_t *node)
{
    const uint8_t *list = node_value(node);
    if (node_flags(node) == F_BIGDATA) {
        TRY(overflow_verify(v, node));
        list = lmdb_map_page(v->map, get_le64(list)) + PAGE_HEAD;
    }
    TRY(require(free_row_fits(list, node_value_bytes(node))));
    const uint64_t n = free_row_pages(list);
    uint64_t before = NO_PAGE;
    for (uint64_t i = 0; i < n; i++) {
        const uint64_t number = free_row_page(list, i);
        TRY(require(number < before));
        TRY(mark_set(v, number, FREE));
        before = number;
    }
    if (v->free.rows++ == 0) {
        v->free.first = get_le64(node_key(node).p);
    }
    v->free.pages += n;
    v->free.longest = u64_max(v->free.longest, n);
    return OK;
}

/* Verifies rows until they have this number of pages more. */
static enum err free_rows_verify(struct cache_verify *v, uint64_t pages)
{
    struct free_rows *f = &v->free;
    const unsigned depth = v->meta.free_list.depth;
    f->wanted += pages;
    if (!f->begun) {
        f->begun = true;
        f->ended = depth == 0;
        TRY(path_descend(v, &f->path, 0, depth, LEFT));
    }
    while (!f->ended && f->pages <= f->wanted) {
        struct level *leaf = &f->path.levels[depth - 1];
        TRY(free_row_verify(v, page_node(leaf->page, leaf->node)));
        if (++leaf->node == page_nodes(leaf->page)) {
            enum err e = path_step(v, &f->path, depth - 1, RIGHT);
            f->ended = e == ERR_NOTFOUND;
            if (!f->ended) {
                TRY(e);
            }
        }
    }
    return OK;
}

static enum err free_list_verify(struct cache_verify *v)
{
    return free_rows_verify(v, v->meta.last_page);
}

/* Whether a row that the commit adds to the free list may need several pages. One row has the pages that the
 * transaction freed. Further rows have those that it took and did not use. LMDB gives each of these rows one page if it
 * has enough keys for them, and it counts the keys down from the last row that it read. */
static bool commit_may_be_large(const struct cache_verify *v)
{
    const uint64_t row_pages_max = (v->map->page_bytes - PAGE_HEAD) / 8 - 1;
    const uint64_t given_back = v->deletes * (v->meta.rows.depth + 1U);
    if (v->used + COMMIT_PAGES > row_pages_max) {
        return true;
    }
    return v->free.longest + given_back > row_pages_max &&
           (v->free.pages + given_back) / row_pages_max >= v->free.first;
}

enum err cache_verify_commit(struct cache_verify *v)
{
    struct path last = {.tree = &v->meta.free_list};
    TRY(path_descend(v, &last, 0, last.tree->depth, RIGHT));
    TRY(free_rows_verify(v, COMMIT_PAGES));
    if (commit_may_be_large(v)) {
        return free_list_verify(v);
    }
    /* The commit merges only a few of these siblings, and COMMIT_PAGES allows for those. */
    for (unsigned level = 1; level < last.tree->depth && !v->free.ended; level++) {
        TRY(siblings_verify(v, v->free.path, level, RIGHT, v->free.rows + 1));
    }
    return OK;
}

/* --- changes --- */

static enum err reach_verify(struct cache_verify *v, const struct path *p)
{
    for (unsigned level = 1; level < p->tree->depth; level++) {
        struct reach *r = &v->reach[level];
        if (r->around != p->levels[level].page) {
            r->around = p->levels[level].page;
            r->pages++;
            TRY(siblings_verify(v, *p, level, LEFT, r->pages + 1));
            TRY(siblings_verify(v, *p, level, RIGHT, r->pages + 1));
        }
    }
    return OK;
}

void cache_verify_merged(struct cache_verify *v, bool branches)
{
    for (unsigned level = 1; level < v->meta.rows.depth; level++) {
        if (branches || level + 1 == v->meta.rows.depth) {
            v->reach[level].around = NULL;
        }
    }
}

static enum err key_verify(struct cache_verify *v, struct slice key)
{
    struct path p;
    const uint8_t *node = NULL;
    p.tree = &v->meta.rows;
    for (unsigned level = 0; level < p.tree->depth; level++) {
        struct level *l = &p.levels[level];
        TRY(level_enter(v, &p, level));
        l->node = node_find(l->page, key);
        node = page_node(l->page, l->node);
    }
    if (node != NULL && node_flags(node) == F_BIGDATA && slice_eq(node_key(node), key)) {
        TRY(overflow_verify(v, node));
    }
    if (v->deletes > 0) {
        TRY(reach_verify(v, &p));
    }
    return free_rows_verify(v, 3 * (p.tree->depth + 2U)); /* on each level a copy, a sibling's copy and a split */
}

enum err cache_verify_put(struct cache_verify *v, struct slice key, size_t value_n)
{
    if (overflow_pages_needed(v->map->page_bytes, value_n) > 1) {
        TRY(free_list_verify(v));
    }
    return key_verify(v, key);
}

enum err cache_verify_del(struct cache_verify *v, struct slice key)
{
    v->deletes++;
    return key_verify(v, key);
}

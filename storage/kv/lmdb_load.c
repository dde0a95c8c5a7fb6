/* A page names the pages below it, so the tree is read one level at a time, for all ranges together: branches, leaves,
 * and then the values that have pages of their own. A damaged page only ends the load of its range. */
#include "storage/kv/lmdb_load.h"

#include <stdlib.h>
#include <sys/stat.h>

#include "proto/base/minmax.h"
#include "storage/kv/lmdb_internal.h"
#include "storage/kv/readahead.h"

#define WAVE_PAGES 128       /* So many are requested together. Other users of the disk may queue behind them. */
#define REQUEST_BYTES 131072 /* Linux cuts a longer request to the device's read-ahead size. */
#define BRANCHES_AHEAD 2     /* A range loads so many branches of each level. */
#define VALUE_PAGES_MAX 16   /* A longer value is rare, or its size is damaged. */
#define NEIGHBOUR_ROWS 2     /* A checked store reads so many rows on each side of a range. */

struct loader {
    const struct kv_load *load;
    const struct lmdb_map *map;
    uint64_t n_pages; /* of the file */
    uint64_t root;
    unsigned parents_level; /* The root has level 0. The branches of this level name leaves. */
    size_t n_wanted;
    uint64_t wanted[WAVE_PAGES];
};

/* A node of a branch, and the path to it. */
struct branch_place {
    unsigned level;
    const uint8_t *pages[DEPTH_MAX];
    unsigned nodes[DEPTH_MAX];
};

/* What a range may still take. */
struct range_budget {
    size_t rows;
    size_t bytes;
    size_t values;
};

/* --- waves of requests --- */

static void wave_request(const struct loader *l)
{
    const uint64_t run_max = u64_max(REQUEST_BYTES / l->map->page_bytes, 1);
    for (size_t i = 0; i < l->n_wanted;) {
        const uint64_t first = l->wanted[i];
        uint64_t last = first;
        while (i < l->n_wanted && l->wanted[i] <= last + 1 && l->wanted[i] < first + run_max) {
            last = l->wanted[i++];
        }
        readahead_fetch(lmdb_map_page(l->map, first), (last - first + 1) * l->map->page_bytes);
    }
}

/* The page that was requested last is awaited first. By then the others have usually arrived. */
static void wave_finish(struct loader *l)
{
    qsort(l->wanted, l->n_wanted, sizeof(l->wanted[0]), page_number_order);
    wave_request(l);
    while (l->n_wanted > 0) {
        (void)*(const volatile uint8_t *)lmdb_map_page(l->map, l->wanted[--l->n_wanted]);
    }
}

static void wave_add(struct loader *l, uint64_t number)
{
    if (number >= l->n_pages || (l->n_wanted > 0 && l->wanted[l->n_wanted - 1] == number)) {
        return;
    }
    l->wanted[l->n_wanted++] = number;
    if (l->n_wanted == WAVE_PAGES) {
        wave_finish(l);
    }
}

/* --- pages and nodes; NULL stands for damage --- */

static const uint8_t *tree_page(const struct loader *l, uint64_t number, uint16_t flags)
{
    if (number >= l->n_pages) {
        return NULL;
    }
    const uint8_t *page = lmdb_map_page(l->map, number);
    return page_is(page, number, flags) && lmdb_page_has_bounds(page, l->map->page_bytes) && page_nodes(page) > 0
               ? page
               : NULL;
}

static const uint8_t *tree_node(const struct loader *l, const uint8_t *page, unsigned i)
{
    const size_t key_at = (size_t)page_node_offset(page, i) + NODE_HEAD;
    if (key_at > l->map->page_bytes || key_at + node_key(page_node(page, i)).n > l->map->page_bytes) {
        return NULL;
    }
    return page_node(page, i);
}

/* Returns the first node from `low` on whose key is greater than `key`. With `or_equal` it may also be that key. */
static unsigned node_search(const struct loader *l, const uint8_t *page, unsigned low, struct slice key, bool or_equal)
{
    for (unsigned high = page_nodes(page); low < high;) {
        const unsigned middle = low + (high - low) / 2;
        const uint8_t *node = tree_node(l, page, middle);
        if (node == NULL || slice_cmp(node_key(node), key) >= (or_equal ? 0 : 1)) {
            high = middle;
        } else {
            low = middle + 1;
        }
    }
    return low;
}

/* --- moving along one level of branches --- */

static uint64_t place_child(const struct loader *l, const struct branch_place *p, unsigned level)
{
    const uint8_t *node = tree_node(l, p->pages[level], p->nodes[level]);
    if (node == NULL) {
        return NO_PAGE;
    }
    return node_child(node);
}

static bool place_seek(const struct loader *l, struct slice key, unsigned level, struct branch_place *out)
{
    out->level = level;
    for (unsigned i = 0; i <= level; i++) {
        out->pages[i] = tree_page(l, i == 0 ? l->root : place_child(l, out, i - 1), P_BRANCH);
        if (out->pages[i] == NULL) {
            return false;
        }
        out->nodes[i] = node_search(l, out->pages[i], 1, key, false) - 1;
    }
    return true;
}

/* Moves to the next node. False: there is none with keys below `end`, which is empty for no bound. */
static bool place_next(const struct loader *l, struct branch_place *p, struct slice end)
{
    unsigned i = p->level;
    while (p->nodes[i] + 1 == page_nodes(p->pages[i])) {
        if (i-- == 0) {
            return false;
        }
    }
    const uint8_t *node = tree_node(l, p->pages[i], p->nodes[i] + 1);
    if (node == NULL || (end.n > 0 && slice_cmp(node_key(node), end) >= 0)) {
        return false;
    }
    for (p->nodes[i]++; i < p->level; p->nodes[++i] = 0) {
        const uint8_t *below = tree_page(l, place_child(l, p, i), P_BRANCH);
        if (below == NULL) {
            return false;
        }
        p->pages[i + 1] = below;
    }
    return true;
}

static bool place_prev(const struct loader *l, struct branch_place *p)
{
    unsigned i = p->level;
    while (p->nodes[i] == 0) {
        if (i-- == 0) {
            return false;
        }
    }
    for (p->nodes[i]--; i < p->level; i++) {
        const uint8_t *below = tree_page(l, place_child(l, p, i), P_BRANCH);
        if (below == NULL) {
            return false;
        }
        p->pages[i + 1] = below;
        p->nodes[i + 1] = page_nodes(below) - 1;
    }
    return true;
}

/* Requests up to n children, from that of this place on. */
static void children_add(struct loader *l, struct branch_place p, struct slice end, size_t n)
{
    do {
        wave_add(l, place_child(l, &p, p.level));
    } while (--n > 0 && place_next(l, &p, end));
}

/* --- the rows of a range --- */

static void value_add(struct loader *l, const uint8_t *leaf, const uint8_t *node)
{
    if (node_flags(node) != F_BIGDATA || (size_t)(node_value(node) - leaf) + sizeof(uint64_t) > l->map->page_bytes) {
        return;
    }
    const uint64_t pages = u64_min(overflow_pages_needed(l->map->page_bytes, node_value_bytes(node)), VALUE_PAGES_MAX);
    for (uint64_t i = 0; i < pages; i++) {
        wave_add(l, get_le64(node_value(node)) + i);
    }
}

/* Requests the values of the nodes from `first` up to `end`. False: the budget is used up, or a node is damaged. */
static bool values_add(struct loader *l, const uint8_t *leaf, unsigned first, unsigned end, struct range_budget *left)
{
    for (unsigned i = first; i < end; i++) {
        const uint8_t *node = tree_node(l, leaf, i);
        if (node == NULL || left->rows == 0 || left->bytes == 0) {
            return false;
        }
        left->rows--;
        left->bytes = u64_minus(left->bytes, node_key(node).n + node_value_bytes(node));
        if (left->values > 0) {
            left->values--;
            value_add(l, leaf, node);
        }
    }
    return true;
}

static struct range_budget range_budget_of(const struct kv_load *load)
{
    static const size_t values[] = {[KV_LOAD_VALUES] = SIZE_MAX, [KV_LOAD_FIRST_VALUE] = 1, [KV_LOAD_KEYS] = 0};
    return (struct range_budget){.rows = load->rows_max == 0 ? SIZE_MAX : load->rows_max,
                                 .bytes = load->bytes_max == 0 ? SIZE_MAX : load->bytes_max,
                                 .values = values[load->what]};
}

static void leaf_before_add(struct loader *l, struct branch_place p)
{
    if (place_prev(l, &p)) {
        wave_add(l, place_child(l, &p, p.level));
    }
}

static void leaf_behind_add(struct loader *l, struct branch_place p)
{
    if (place_next(l, &p, slice_make("", 0))) {
        wave_add(l, place_child(l, &p, p.level));
    }
}

/* The range's first WAVE_PAGES leaves are in memory. */
static void rows_add(struct loader *l, const struct kv_range *range)
{
    struct range_budget left = range_budget_of(l->load);
    struct branch_place p;
    bool more = place_seek(l, range->from, l->parents_level, &p);
    for (size_t n = 0; more; n++) {
        if (n > 0 && n % WAVE_PAGES == 0) {
            children_add(l, p, range->end, WAVE_PAGES);
            wave_finish(l);
        }
        const uint8_t *leaf = tree_page(l, place_child(l, &p, p.level), P_LEAF);
        if (leaf == NULL) {
            return;
        }
        const unsigned first = n == 0 ? node_search(l, leaf, 0, range->from, true) : 0;
        const unsigned end = node_search(l, leaf, first, range->end, true);
        if (n == 0 && first < NEIGHBOUR_ROWS) {
            leaf_before_add(l, p);
        }
        if (!values_add(l, leaf, first, end, &left)) {
            return;
        }
        const struct branch_place last = p;
        more = place_next(l, &p, range->end);
        if (!more && page_nodes(leaf) - end < NEIGHBOUR_ROWS) {
            leaf_behind_add(l, last);
        }
    }
}

/* --- all ranges --- */

static void level_load(struct loader *l, unsigned level)
{
    for (size_t i = 0; i < l->load->n_ranges; i++) {
        const struct kv_range *range = &l->load->ranges[i];
        struct branch_place p;
        if (place_seek(l, range->from, level, &p)) {
            children_add(l, p, range->end, level == l->parents_level ? WAVE_PAGES : BRANCHES_AHEAD);
        }
    }
    wave_finish(l);
}

/* No call of LMDB gives a snapshot's root, but a cursor has it. False: the tree has no branch, or cannot be read. */
static bool tree_find(struct loader *l, MDB_txn *txn, MDB_dbi dbi)
{
    MDB_cursor *cursor;
    MDB_val key;
    if (mdb_cursor_open(txn, dbi, &cursor) != MDB_SUCCESS) {
        return false;
    }
    const struct lmdb_path *path = lmdb_cursor_path(cursor);
    const bool found = LMDB_CALL(mdb_cursor_get(cursor, &key, NULL, MDB_FIRST)) == MDB_SUCCESS && path->depth > 1;
    if (found) {
        l->root = (uint64_t)(path->pages[0] - l->map->base) / l->map->page_bytes;
        l->parents_level = path->depth - 2u;
    }
    mdb_cursor_close(cursor);
    return found;
}

void lmdb_load(struct kv_txn *base, const struct kv_load *load)
{
    const struct lmdb_txn *t = lmdb_txn_of(base);
    const struct lmdb_kv *kv = lmdb_kv_of(base->kv);
    struct loader l = {.load = load, .map = &kv->map};
    struct stat file;
    if (t->write || load->n_ranges == 0 || fstat(kv->map.fd, &file) != 0 || !tree_find(&l, t->txn, kv->dbi)) {
        return;
    }
    l.n_pages = u64_min((uint64_t)file.st_size, kv->map.bytes) / kv->map.page_bytes;
    readahead_suspend();
    for (unsigned level = 0; level <= l.parents_level; level++) {
        level_load(&l, level);
    }
    for (size_t i = 0; i < load->n_ranges; i++) {
        rows_add(&l, &load->ranges[i]);
    }
    wave_finish(&l);
}

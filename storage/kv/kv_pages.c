#include "storage/kv/kv_pages.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/explain.h"
#include "proto/base/kv.h"
#include "proto/base/mem.h"
#include "storage/kv/lmdb_page.h"

struct walk {
    const struct kv_pages_config *cfg;
    struct kv_pages_totals *totals;
    int fd;
    uint32_t page_bytes;
    uint64_t file_pages;
    uint64_t last_page;
    uint8_t *seen;         /* One bit for each page of the file. NULL if only a prefix is checked. */
    uint8_t *levels;       /* room for a page of each level of a tree, and for one of a value */
    struct lmdb_tree *now; /* counts of the tree that is being walked */
    /* The walk goes in the order of the keys, so each key is greater than the last one. Only after a branch's key the
     * same one may follow. */
    uint8_t last_key[KV_KEY_BYTES_MAX];
    size_t last_key_n;
    bool have_last;
    bool same_allowed;
};

static void finding(struct walk *w, uint64_t page, const char *what)
{
    w->totals->findings++;
    if (w->cfg->finding != NULL) {
        w->cfg->finding(w->cfg->ctx, page, what);
    }
}

/* --- pages --- */

static bool walk_stopped(const struct walk *w)
{
    return w->cfg->stop != NULL && __atomic_load_n(w->cfg->stop, __ATOMIC_RELAXED);
}

static bool page_read(struct walk *w, uint64_t page, uint8_t *out)
{
    if (walk_stopped(w)) {
        return false;
    }
    if (pread(w->fd, out, w->page_bytes, (off_t)(page * w->page_bytes)) != (ssize_t)w->page_bytes) {
        finding(w, page, "cannot be read");
        return false;
    }
    return true;
}

/* Marks pages as used. False: they lie outside the file, or are used already. */
static bool pages_take(struct walk *w, uint64_t first, uint64_t n, uint64_t referrer)
{
    if (n == 0 || first < META_PAGES || first > w->last_page || n > w->last_page - first + 1 ||
        first >= w->file_pages || n > w->file_pages - first) {
        finding(w, referrer, "refers to a page outside the file");
        return false;
    }
    for (uint64_t i = first; w->seen != NULL && i < first + n; i++) {
        uint8_t bit = (uint8_t)(1U << (i & 7));
        if ((w->seen[i >> 3] & bit) != 0) {
            finding(w, i, "is used twice");
            return false;
        }
        w->seen[i >> 3] |= bit;
    }
    w->totals->pages += n;
    return true;
}

static bool page_load(struct walk *w, uint64_t page, uint16_t kind, uint64_t referrer, uint8_t *out)
{
    if (!pages_take(w, page, 1, referrer) || !page_read(w, page, out)) {
        return false;
    }
    if (!page_is(out, page, kind)) {
        finding(w, page, "has the wrong page number or type");
        return false;
    }
    if (!lmdb_page_has_bounds(out, w->page_bytes)) {
        finding(w, page, "has impossible bounds");
        return false;
    }
    return true;
}

/* --- nodes --- */

struct node {
    const uint8_t *p;
    struct slice key;
    size_t room; /* bytes behind the key in its page */
};

static bool node_at(struct walk *w, uint64_t number, const uint8_t *page, unsigned i, struct node *out)
{
    uint32_t at = page_node_offset(page, i);
    if (at < page_upper(page) || at + NODE_HEAD > w->page_bytes) {
        finding(w, number, "has a node outside the page");
        return false;
    }
    size_t key_n = node_key(page + at).n;
    if (key_n > KV_KEY_BYTES_MAX || key_n > w->page_bytes - at - NODE_HEAD) {
        finding(w, number, "has a key of an impossible size");
        return false;
    }
    out->p = page + at;
    out->key = node_key(out->p);
    out->room = w->page_bytes - at - NODE_HEAD - key_n;
    return true;
}

static bool key_follows(struct walk *w, uint64_t number, struct slice key, bool of_branch)
{
    if (key.n == 0 || (w->now->free_list && key.n != sizeof(uint64_t))) {
        finding(w, number, "has a key of an impossible size");
        return false;
    }
    if (w->have_last) {
        int order = lmdb_key_compare(w->now, slice_make(w->last_key, w->last_key_n), key);
        if (order > 0 || (order == 0 && !w->same_allowed)) {
            finding(w, number, "has keys out of order");
            return false;
        }
    }
    memcpy(w->last_key, key.p, key.n);
    w->last_key_n = key.n;
    w->have_last = true;
    w->same_allowed = of_branch;
    return true;
}

/* --- values --- */

/* Leaves the value's first page in `scratch`. */
static bool overflow_check(struct walk *w, uint64_t number, uint64_t first, uint32_t value_n, uint8_t *scratch)
{
    if (first >= w->file_pages) {
        finding(w, number, "refers to a page outside the file");
        return false;
    }
    if (!page_read(w, first, scratch)) {
        return false;
    }
    uint32_t n = overflow_pages(scratch);
    if (!page_is(scratch, first, P_OVERFLOW) || n < overflow_pages_needed(w->page_bytes, value_n)) {
        finding(w, first, "is not a valid overflow page");
        return false;
    }
    w->now->overflow += n;
    return pages_take(w, first, n, number);
}

/* Free pages may lie beyond the file: allocated and given back before they were written. */
static void free_list_check(struct walk *w, uint64_t number, const uint8_t *list)
{
    uint64_t before = NO_PAGE;
    for (uint64_t i = 0; i < free_row_pages(list); i++) {
        uint64_t page = free_row_page(list, i);
        if (page >= before || page < META_PAGES || page > w->last_page) {
            finding(w, number, "has a damaged list of free pages");
            return;
        }
        before = page;
        w->totals->free_pages++;
        if (page >= w->file_pages) {
            continue;
        }
        if (!pages_take(w, page, 1, number)) {
            return;
        }
        w->totals->pages--; /* pages_take counted it as used */
    }
}

static void free_row_check(struct walk *w, uint64_t number, const uint8_t *value, uint32_t value_n, uint64_t overflow)
{
    uint8_t *list = mem_alloc(value_n);
    if (list == NULL) {
        finding(w, number, "not enough memory for its list of free pages");
        return;
    }
    off_t at = (off_t)(overflow * w->page_bytes + PAGE_HEAD);
    if (overflow == 0) {
        memcpy(list, value, value_n);
    } else if (pread(w->fd, list, value_n, at) != (ssize_t)value_n) {
        value_n = 0;
    }
    if (!free_row_fits(list, value_n)) {
        finding(w, number, "has a damaged list of free pages");
    } else {
        free_list_check(w, number, list);
    }
    mem_free(list);
}

static void value_check(struct walk *w, uint64_t number, const struct node *n, uint8_t *scratch)
{
    uint32_t value_n = node_value_bytes(n->p);
    uint16_t flags = node_flags(n->p);
    const uint8_t *value = node_value(n->p);
    uint64_t overflow = 0;
    if ((flags & ~F_BIGDATA) != 0 || (flags == 0 && value_n > n->room) || (flags != 0 && n->room < sizeof(uint64_t))) {
        finding(w, number, "has a value of an impossible size");
        return;
    }
    if (flags == F_BIGDATA) {
        overflow = get_le64(value);
        if (!overflow_check(w, number, overflow, value_n, scratch)) {
            return;
        }
    }
    if (w->now->free_list) {
        free_row_check(w, number, value, value_n, overflow);
    }
}

/* --- the tree --- */

static void leaf_check(struct walk *w, uint64_t number, const uint8_t *page, uint8_t *scratch)
{
    unsigned n = page_nodes(page);
    struct node node;
    uint64_t before = w->totals->findings;
    w->now->leaves++;
    for (unsigned i = 0; i < n && node_at(w, number, page, i, &node); i++) {
        if (!key_follows(w, number, node.key, false)) {
            return;
        }
        w->now->rows++;
        value_check(w, number, &node, scratch);
    }
    if (w->totals->findings == before && !lmdb_page_is_sound(page, w->page_bytes)) {
        finding(w, number, "has nodes that overlap or leave a gap");
    }
    if (w->cfg->progress != NULL) {
        w->cfg->progress(w->cfg->ctx, w->totals->pages * w->page_bytes, w->file_pages * w->page_bytes);
    }
}

/* Whether child i of a branch can hold keys with the configured prefix. A child before a damaged node counts as one. */
static bool child_is_wanted(struct walk *w, uint64_t number, const uint8_t *page, unsigned i, struct slice first_key)
{
    const struct slice prefix = w->cfg->prefix;
    struct node next;
    if (prefix.n == 0) {
        return true;
    }
    if (i > 0 && slice_cmp(slice_sub(first_key, 0, prefix.n), prefix) > 0) {
        return false;
    }
    return i + 1 == page_nodes(page) || !node_at(w, number, page, i + 1, &next) || slice_cmp(next.key, prefix) > 0;
}

/* Recurses to the depth that the meta page says, at most DEPTH_MAX. */
static void subtree_check(struct walk *w, uint64_t number, uint64_t referrer, unsigned levels_left)
{
    uint8_t *page = w->levels + (size_t)levels_left * w->page_bytes;
    bool leaf = levels_left == 1;
    if (!page_load(w, number, leaf ? P_LEAF : P_BRANCH, referrer, page)) {
        return;
    }
    if (leaf) {
        leaf_check(w, number, page, w->levels);
        return;
    }
    unsigned n = page_nodes(page);
    struct node node;
    w->now->branches++;
    for (unsigned i = 0; i < n && node_at(w, number, page, i, &node); i++) {
        /* LMDB does not use the first key of a branch. */
        if (i > 0 && !key_follows(w, number, node.key, true)) {
            return;
        }
        if (child_is_wanted(w, number, page, i, node.key)) {
            subtree_check(w, node_child(node.p), number, levels_left - 1);
        }
    }
}

static void tree_check(struct walk *w, const struct lmdb_tree *said, uint64_t meta_page)
{
    struct lmdb_tree counted = {.free_list = said->free_list};
    if (said->depth > DEPTH_MAX || (said->root == NO_PAGE) != (said->depth == 0)) {
        finding(w, meta_page, "has a tree of an impossible depth");
        return;
    }
    w->now = &counted;
    w->have_last = false;
    uint64_t before = w->totals->findings;
    if (said->depth > 0) {
        subtree_check(w, said->root, meta_page, said->depth);
    }
    const bool is_whole = w->totals->findings == before && w->cfg->prefix.n == 0;
    if (is_whole && (counted.branches != said->branches || counted.leaves != said->leaves ||
                     counted.overflow != said->overflow || counted.rows != said->rows)) {
        finding(w, meta_page, "has wrong counters");
    }
    if (!said->free_list) {
        w->totals->rows += counted.rows;
    }
}

/* --- meta pages --- */

static enum err refuse(struct buf *why, enum err e, const char *path, const char *what)
{
    return EXPLAIN(why, e, "%s: %s", path, what);
}

/* Commits write the two meta pages in turn, so the transactions in them are one apart (both 0 in a new file). */
static bool metas_agree(const struct lmdb_meta m[2])
{
    return m[0].page_bytes == m[1].page_bytes && (m[0].txn & 1) == 0 &&
           (m[1].txn == m[0].txn + 1 || m[1].txn + 1 == m[0].txn || (m[0].txn == 0 && m[1].txn == 0));
}

static bool metas_read(struct walk *w, struct lmdb_meta out[2])
{
    uint8_t page[META_BYTES];
    w->page_bytes = 0; /* the first meta page says how large pages are */
    for (uint64_t i = 0; i < 2; i++) {
        bool good = pread(w->fd, page, sizeof(page), (off_t)(i * w->page_bytes)) == (ssize_t)sizeof(page) &&
                    page_number(page) == i && lmdb_meta_decode(page, &out[i]);
        if (!good) {
            finding(w, i, "is not a meta page");
            return false;
        }
        w->page_bytes = out[i].page_bytes;
    }
    if (!metas_agree(out)) {
        finding(w, 0, "and page 1 contradict each other");
        return false;
    }
    return true;
}

/* --- the file --- */

static enum err walk_all(struct walk *w, const struct lmdb_meta *newest, uint64_t meta_page)
{
    w->last_page = newest->last_page;
    w->totals->pages = META_PAGES;
    w->levels = mem_calloc(DEPTH_MAX + 1, w->page_bytes);
    TRY_ALLOC(w->levels);
    if (w->cfg->prefix.n == 0) {
        w->seen = mem_zalloc((size_t)(w->file_pages / 8 + 1));
        TRY_ALLOC(w->seen);
    }
    tree_check(w, &newest->rows, meta_page);
    if (w->cfg->prefix.n == 0) {
        tree_check(w, &newest->free_list, meta_page);
    }
    if (walk_stopped(w)) {
        return ERR_SHUTDOWN;
    }
    return OK;
}

static enum err kv_pages_file_verify(struct walk *w, const char *path, struct buf *why)
{
    struct stat st;
    struct lmdb_meta metas[2];
    if (flock(w->fd, LOCK_SH | LOCK_NB) != 0) {
        if (errno == EWOULDBLOCK) {
            return refuse(why, ERR_LOCKED, path, "another process uses it: stop the node first");
        }
        return refuse(why, ERR_HERE(ERR_IO), path, strerror(errno));
    }
    if (fstat(w->fd, &st) != 0) {
        return refuse(why, ERR_HERE(ERR_IO), path, strerror(errno));
    }
    if (!metas_read(w, metas)) {
        return OK;
    }
    w->file_pages = (uint64_t)st.st_size / w->page_bytes;
    uint64_t newest = metas[1].txn > metas[0].txn ? 1 : 0;
    enum err e = walk_all(w, &metas[newest], newest);
    mem_free(w->seen);
    mem_free(w->levels);
    if (e != OK) {
        return refuse(why, e, path, err_text(e));
    }
    return OK;
}

enum err kv_pages_verify(const char *path, const struct kv_pages_config *cfg, struct kv_pages_totals *out,
                         struct buf *why)
{
    struct kv_pages_totals totals = {0};
    struct walk w = {.cfg = cfg, .totals = &totals};
    w.fd = open(path, O_RDONLY | O_CLOEXEC);
    if (w.fd < 0) {
        return refuse(why, ERR_HERE(ERR_IO), path, strerror(errno));
    }
    enum err e = kv_pages_file_verify(&w, path, why);
    close(w.fd);
    TRY(e);
    *out = totals;
    return OK;
}

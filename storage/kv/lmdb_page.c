#include "storage/kv/lmdb_page.h"

#include <sys/mman.h>
#include <unistd.h>

#include "proto/base/kv.h"

#define PAGE_BYTES_MIN 512
#define PAGE_BYTES_MAX 65536
#define MAPPABLE_BYTES_MIN ((uint64_t)1 << 30)

int lmdb_key_compare(const struct lmdb_tree *tree, struct slice a, struct slice b)
{
    if (tree->free_list) {
        uint64_t x = get_le64(a.p);
        uint64_t y = get_le64(b.p);
        return x < y ? -1 : x > y;
    }
    return slice_cmp(a, b);
}

/* --- meta pages --- */

bool lmdb_meta_decode(const uint8_t *page, struct lmdb_meta *out)
{
    out->page_bytes = meta_page_bytes(page);
    out->free_list = meta_tree(page, true);
    out->rows = meta_tree(page, false);
    out->last_page = meta_last_page(page);
    out->txn = meta_txn(page);
    return page_flags(page) == P_META && meta_has_magic(page) && (out->free_list.flags & MDB_INTEGERKEY) != 0 &&
           out->rows.flags == 0 && out->page_bytes >= PAGE_BYTES_MIN && out->page_bytes <= PAGE_BYTES_MAX &&
           (out->page_bytes & (out->page_bytes - 1)) == 0;
}

/* --- branches and leaves --- */

bool lmdb_page_has_bounds(const uint8_t *page, uint32_t page_bytes)
{
    const uint32_t lower = page_lower(page);
    const uint32_t upper = page_upper(page);
    return lower > PAGE_HEAD && lower % 2 == 0 && lower <= upper && upper + NODE_HEAD <= page_bytes;
}

/* Every delivery runs this loop, so it does not sort the nodes. If each one ends where another begins, the differences
 * of the squares of their ends and starts add up to that of the whole space. One wrong offset or size changes the sum.
 */
static inline bool nodes_fill(const uint8_t *page, uint32_t page_bytes, bool leaf)
{
    const uint64_t upper = page_upper(page);
    const uint64_t starts = page_bytes - NODE_HEAD - upper;
    uint64_t squares = (uint64_t)page_bytes * page_bytes - upper * upper;
    uint8_t all[NODE_HEAD]; /* has each bit that the head of any node has */
    uint64_t heads = 0;
    for (unsigned i = page_nodes(page); i-- > 0;) {
        const uint64_t start = page_node_offset(page, i);
        if (start - upper > starts) {
            return false;
        }
        const uint8_t *node = page + start;
        uint64_t end = start + NODE_HEAD + node_key(node).n + 1;
        if (leaf) {
            end += node_flags(node) != 0 ? sizeof(uint64_t) : node_value_bytes(node);
        }
        end &= ~(uint64_t)1;
        if (end > page_bytes) {
            return false;
        }
        heads |= get_le64(node);
        squares -= (end - start) * (end + start);
    }
    put_le64(all, heads);
    return squares == 0 && node_key(all).n <= KV_KEY_BYTES_MAX && (!leaf || node_flags(all) <= F_BIGDATA);
}

bool lmdb_page_is_sound(const uint8_t *page, uint32_t page_bytes)
{
    if (!lmdb_page_has_bounds(page, page_bytes)) {
        return false;
    }
    if (page_flags(page) == P_LEAF) {
        return nodes_fill(page, page_bytes, true);
    }
    return nodes_fill(page, page_bytes, false);
}

/* --- the map --- */

uint64_t lmdb_mappable_bytes(uint64_t wanted)
{
    for (; wanted > MAPPABLE_BYTES_MIN; wanted /= 2) {
        void *p = mmap(NULL, wanted, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        if (p != MAP_FAILED) {
            (void)munmap(p, wanted);
            break;
        }
    }
    return wanted;
}

bool lmdb_map_find(MDB_env *env, struct lmdb_map *out)
{
    MDB_envinfo info;
    MDB_stat st;
    out->base = lmdb_env_map(env);
    if (out->base == NULL || !meta_has_magic(out->base) || mdb_env_info(env, &info) != MDB_SUCCESS ||
        mdb_env_stat(env, &st) != MDB_SUCCESS || mdb_env_get_fd(env, &out->fd) != MDB_SUCCESS) {
        return false;
    }
    out->bytes = info.me_mapsize;
    out->page_bytes = st.ms_psize;
    return true;
}

/* A value that was replaced by a shorter one in the same transaction keeps its pages. A count that is too large by
 * damage takes in pages with heads of their own, or runs past the file's end. */
static bool is_spare(const struct lmdb_map *map, uint64_t number)
{
    uint8_t head[PAGE_HEAD];
    return pread(map->fd, head, sizeof(head), (off_t)(number * map->page_bytes)) == (ssize_t)sizeof(head) &&
           !page_is(head, number, P_BRANCH) && !page_is(head, number, P_LEAF) && !page_is(head, number, P_OVERFLOW);
}

bool lmdb_overflow_is_sound(const struct lmdb_map *map, uint64_t first, uint64_t value_n)
{
    const uint8_t *page = lmdb_map_page(map, first);
    const uint64_t needed = overflow_pages_needed(map->page_bytes, value_n);
    if (!page_is(page, first, P_OVERFLOW) || overflow_pages(page) < needed) {
        return false;
    }
    for (uint64_t i = needed; i < overflow_pages(page); i++) {
        if (!is_spare(map, first + i)) {
            return false;
        }
    }
    return true;
}

int page_number_order(const void *a, const void *b)
{
    const uint64_t *x = a;
    const uint64_t *y = b;
    return (*x > *y) - (*x < *y);
}

bool lmdb_txn_is_known(MDB_txn *txn)
{
    const struct lmdb_write_txn *t = lmdb_write_txn_of(txn);
    const struct lmdb_env_tail *env = lmdb_env_tail_of(mdb_txn_env(txn));
    if (env == NULL || env->freed != t->freed || env->dirty != t->dirty || env->merged != NULL) {
        return false;
    }
    return t->id == mdb_txn_id(txn) && t->env == mdb_txn_env(txn) && t->trees_n == 2 && t->flags == 0 &&
           t->spilled == NULL && t->dirty[0].number == 0 && t->freed[0] == 0 &&
           t->freed[-1] >= STORE_PAGE_BYTES_MIN / sizeof(*t->freed);
}

uint64_t lmdb_txn_pages_taken(const struct lmdb_write_txn *txn)
{
    uint64_t pages = txn->spilled == NULL ? 0 : txn->spilled[0];
    for (uint64_t i = 1; i <= txn->dirty[0].number; i++) {
        const uint8_t *copy = txn->dirty[i].copy;
        pages += (page_flags(copy) & P_OVERFLOW) != 0 ? overflow_pages(copy) : 1;
    }
    return pages;
}

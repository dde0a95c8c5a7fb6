/* Keeps LMDB from searching its free list for adjacent pages.
 *
 * A commit lists the pages that it has freed in one row. A row of more than 509 numbers needs adjacent pages, and LMDB
 * looks for them by merging up to 60 other rows for each page that it needs. In a long, fragmented list that takes
 * minutes. So the freed pages of a large commit are withheld from it, and are listed by further commits that change no
 * rows. Each of those writes a row that fits one page. No checkpoint is taken in between, so a crash leaks no page. */
#include <stdlib.h>

#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/piece.h"
#include "storage/kv/lmdb_internal.h"

/* The rest of a row's page is for the pages of the free list itself, which the commit frees too. */
#define ROW_PAGES_MAX 384
/* LMDB searches a list of this many reusable pages in a few milliseconds. */
#define SHORT_LIST_PAGES 8192
/* A commit that lists one row needs fewer new pages than this. */
#define ROW_COMMIT_PAGES 16

/* A line of mdb_reader_list() ends with the transaction that a reader holds, or with a word. */
static int oldest_reader_update(const char *line, void *ctx)
{
    uint64_t *oldest = ctx;
    const char *space = strrchr(line, ' ');
    struct slice rest = slice_str(space == NULL ? line : space + 1);
    uint64_t txn;
    if (slice_u64(piece_cut(&rest, '\n'), &txn) == OK) {
        *oldest = u64_min(*oldest, txn);
    }
    return 0;
}

static uint64_t reusable_pages_count(MDB_txn *snapshot, uint64_t enough)
{
    uint64_t oldest = mdb_txn_id(snapshot);
    uint64_t pages = 0;
    MDB_cursor *cursor;
    MDB_val key;
    MDB_val value;
    if (mdb_reader_list(mdb_txn_env(snapshot), oldest_reader_update, &oldest) < 0 ||
        mdb_cursor_open(snapshot, FREE_LIST_DBI, &cursor) != MDB_SUCCESS) {
        return 0;
    }
    while (pages < enough && LMDB_CALL(mdb_cursor_get(cursor, &key, &value, MDB_NEXT)) == MDB_SUCCESS &&
           key.mv_size == sizeof(uint64_t) && get_le64(key.mv_data) < oldest) {
        pages += u64_minus(value.mv_size / sizeof(uint64_t), 1);
    }
    mdb_cursor_close(cursor);
    return pages;
}

/* A long list also has the pages that the further commits need, so those cannot fail on a full disk. */
static bool free_list_is_long(const struct lmdb_write_txn *txn)
{
    const uint64_t further_commits = txn->freed[0] / ROW_PAGES_MAX + 1;
    const uint64_t enough = lmdb_txn_pages_taken(txn) + SHORT_LIST_PAGES + further_commits * ROW_COMMIT_PAGES;
    MDB_txn *snapshot;
    if (mdb_txn_begin(txn->env, NULL, MDB_RDONLY, &snapshot) != MDB_SUCCESS) {
        return false;
    }
    const uint64_t reusable = reusable_pages_count(snapshot, enough);
    mdb_txn_abort(snapshot);
    return reusable >= enough;
}

void lmdb_freed_withhold(MDB_txn *txn, struct lmdb_freed *out)
{
    struct lmdb_write_txn *t = lmdb_write_txn_of(txn);
    const size_t n = t->freed[0];
    *out = (struct lmdb_freed){.pages = NULL};
    if (n <= ROW_PAGES_MAX || !free_list_is_long(t)) {
        return;
    }
    out->pages = mem_alloc(n * sizeof(*out->pages));
    if (out->pages == NULL) {
        return;
    }
    memcpy(out->pages, &t->freed[1], n * sizeof(*out->pages));
    qsort(out->pages, n, sizeof(*out->pages), page_number_order); /* Adjacent pages stay in one row. */
    out->n = n;
    t->freed[0] = 0;
}

void lmdb_freed_pass_row(struct lmdb_freed *freed, MDB_txn *txn)
{
    struct lmdb_write_txn *t = lmdb_write_txn_of(txn);
    const size_t n = size_min(freed->n - freed->passed, ROW_PAGES_MAX);
    memcpy(&t->freed[1], &freed->pages[freed->passed], n * sizeof(*freed->pages));
    t->freed[0] = n;
    t->flags |= TXN_MUST_WRITE;
    freed->passed += n;
}

void lmdb_freed_fini(struct lmdb_freed *freed)
{
    mem_free(freed->pages);
}

/* A full chunk with its checksum needs two adjacent pages. Each search that finds none merges 120 more rows, and makes
 * the next search slower. So once many pages are merged, LMDB is told that it has merged all rows. It then searches
 * only those pages, and otherwise extends the file. */
int lmdb_cursor_put(const struct lmdb_map *map, MDB_cursor *cursor, MDB_val *key, MDB_val *value, unsigned flags)
{
    if (overflow_pages_needed(map->page_bytes, value->mv_size) == 1) {
        return LMDB_CALL(mdb_cursor_put(cursor, key, value, flags));
    }
    MDB_txn *txn = mdb_cursor_txn(cursor);
    struct lmdb_env_tail *env = lmdb_env_tail_of(mdb_txn_env(txn));
    if (env->merged == NULL || env->merged[0] < SHORT_LIST_PAGES) {
        return LMDB_CALL(mdb_cursor_put(cursor, key, value, flags));
    }
    const uint64_t last_merged_row = env->last_merged_row;
    env->last_merged_row = mdb_txn_id(txn);
    const int rc = LMDB_CALL(mdb_cursor_put(cursor, key, value, flags));
    env->last_merged_row = last_merged_row;
    return rc;
}

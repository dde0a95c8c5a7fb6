#include "storage/kv/lmdb_internal.h"

#include <string.h>

#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/kv/lmdb_leaf.h"
#include "storage/kv/lmdb_load.h"
#include "storage/kv/readahead.h"

#define PREFETCH_BYTES 4096
#define CACHE_LINE_BYTES 64
#define FETCH_PAIRS_MIN 3
#define SCAN_STEPS 3 /* forward in a row; fewer are a look at the neighbours */

struct lmdb_cursor {
    struct kv_cursor base;
    MDB_cursor *cursor;
    bool past_end;
    uintptr_t page; /* that the last step forward ended in; 0: there was none */
    size_t fetched; /* pairs ahead whose values were asked for */
    size_t steps;   /* forward, since it last moved otherwise */
    struct lmdb_leaf leaf;
};

static struct lmdb_cursor *kv_lmdb_cursor_of(struct kv_cursor *c)
{
    return (struct lmdb_cursor *)(void *)c;
}

/* Failure of an operation inside a transaction. The first one of a write transaction sticks, as LMDB answers all later
 * calls with MDB_BAD_TXN. */
static enum err txn_error(struct lmdb_txn *t, const char *what, int rc)
{
    if (rc == MDB_SUCCESS) {
        return OK;
    }
    if (rc == MDB_BAD_TXN && t->failed != OK) {
        return t->failed;
    }
    enum err e = lmdb_error(what, rc);
    if (e != ERR_NOTFOUND && t->write && t->failed == OK) {
        t->failed = e;
    }
    return e;
}

static MDB_val kv_lmdb_val_of(struct slice s)
{
    MDB_val v = {.mv_size = s.n, .mv_data = (void *)(uintptr_t)s.p};
    return v;
}

static struct slice slice_of(const MDB_val *v)
{
    return slice_make(v->mv_data, v->mv_size);
}

static void check_key(struct slice key)
{
    ASSERT(key.n >= 1 && key.n <= KV_KEY_BYTES_MAX);
}

/* --- single keys --- */

static enum err lmdb_get(struct kv_txn *base, struct slice key, struct slice *out_value)
{
    struct lmdb_txn *t = lmdb_txn_of(base);
    const struct lmdb_kv *kv = lmdb_kv_of(base->kv);
    MDB_val k = kv_lmdb_val_of(key);
    MDB_val v;
    check_key(key);
    TRY(txn_error(t, "mdb_get", LMDB_CALL(mdb_get(t->txn, kv->dbi, &k, &v))));
    TRY(txn_error(t, "mdb_get", lmdb_value_verify(&kv->map, &v)));
    readahead_record(v.mv_data);
    *out_value = slice_of(&v);
    return OK;
}

static enum err change_begin(struct lmdb_txn *t)
{
    struct lmdb_kv *kv = lmdb_kv_of(t->base.kv);
    ASSERT(t->write);
    TRY(t->failed);
    wal_fetch(kv->wal);
    return OK;
}

/* The result of adding a change to the log's record. Without memory for that the transaction has failed. */
static enum err logged(struct lmdb_txn *t, enum err e)
{
    if (e == OK) {
        return OK;
    }
    t->failed = ERR_NOMEM;
    return ERR_NOMEM;
}

static enum err lmdb_put(struct kv_txn *base, struct slice key, struct slice value)
{
    struct lmdb_txn *t = lmdb_txn_of(base);
    struct lmdb_kv *kv = lmdb_kv_of(base->kv);
    MDB_val k = kv_lmdb_val_of(key);
    MDB_val v = kv_lmdb_val_of(value);
    check_key(key);
    TRY(change_begin(t));
    TRY(logged(t, wal_put(kv->wal, key, value)));
    return txn_error(t, "mdb_put", LMDB_CALL(mdb_put(t->txn, kv->dbi, &k, &v, 0)));
}

static enum err lmdb_reserve(struct kv_txn *base, struct slice key, size_t value_n, uint8_t **out_p)
{
    struct lmdb_txn *t = lmdb_txn_of(base);
    struct lmdb_kv *kv = lmdb_kv_of(base->kv);
    MDB_val k = kv_lmdb_val_of(key);
    MDB_val v = {.mv_size = value_n, .mv_data = NULL};
    check_key(key);
    TRY(change_begin(t));
    TRY(logged(t, wal_put_later(kv->wal, key, value_n)));
    TRY(txn_error(t, "mdb_put", LMDB_CALL(mdb_put(t->txn, kv->dbi, &k, &v, MDB_RESERVE))));
    wal_later_at(kv->wal, v.mv_data);
    *out_p = v.mv_data;
    return OK;
}

static enum err lmdb_del(struct kv_txn *base, struct slice key)
{
    struct lmdb_txn *t = lmdb_txn_of(base);
    struct lmdb_kv *kv = lmdb_kv_of(base->kv);
    MDB_val k = kv_lmdb_val_of(key);
    check_key(key);
    TRY(change_begin(t));
    TRY(logged(t, wal_del(kv->wal, key)));
    return txn_error(t, "mdb_del", LMDB_CALL(mdb_del(t->txn, kv->dbi, &k, NULL)));
}

/* --- cursors --- */

static enum err lmdb_cursor_open(struct kv_txn *base, struct kv_cursor **out)
{
    struct lmdb_txn *t = lmdb_txn_of(base);
    struct lmdb_cursor *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    int rc = mdb_cursor_open(t->txn, lmdb_kv_of(base->kv)->dbi, &c->cursor);
    if (rc != MDB_SUCCESS) {
        mem_free(c);
        return txn_error(t, "mdb_cursor_open", rc);
    }
    c->base.ops = base->ops;
    c->base.txn = base;
    t->cursors_open++;
    *out = &c->base;
    return OK;
}

static void lmdb_cursor_close(struct kv_cursor *base)
{
    struct lmdb_cursor *c = kv_lmdb_cursor_of(base);
    mdb_cursor_close(c->cursor);
    lmdb_txn_of(base->txn)->cursors_open--;
    mem_free(c);
}

static enum err kv_lmdb_cursor_move(struct lmdb_cursor *c, MDB_val *k, MDB_cursor_op op, struct slice *out_key,
                                    struct slice *out_value)
{
    MDB_val v;
    const struct lmdb_map *map = &lmdb_kv_of(c->base.txn->kv)->map;
    int rc = lmdb_cursor_get(map, c->cursor, k, &v, op);
    if (rc != MDB_SUCCESS) {
        return txn_error(lmdb_txn_of(c->base.txn), "mdb_cursor_get", rc);
    }
    if (op == MDB_NEXT && c->fetched > 0) {
        c->fetched--;
    } else {
        readahead_record(v.mv_data);
    }
    *out_key = slice_of(k);
    *out_value = slice_of(&v);
    return OK;
}

static enum err lmdb_cursor_seek(struct kv_cursor *base, struct slice key, struct slice *out_key,
                                 struct slice *out_value)
{
    struct lmdb_cursor *c = kv_lmdb_cursor_of(base);
    MDB_val k = kv_lmdb_val_of(key);
    check_key(key);
    c->fetched = 0;
    c->steps = 0;
    c->leaf.nodes = 0;
    enum err e = kv_lmdb_cursor_move(c, &k, MDB_SET_RANGE, out_key, out_value);
    c->past_end = e == ERR_NOTFOUND;
    return e;
}

/* A scan that goes on into another leaf will read most of it, and would wait for the memory of each row in turn. */
static void page_prefetch(struct lmdb_cursor *c, const uint8_t *key)
{
    const uint8_t *page = key - (uintptr_t)key % PREFETCH_BYTES;
    if (c->page != (uintptr_t)page && c->page != 0) {
        for (size_t left = PREFETCH_BYTES; left > 0; left -= CACHE_LINE_BYTES) {
            __builtin_prefetch(page + left - 1); /* rows fill a page from its end */
        }
    }
    c->page = (uintptr_t)page;
}

static enum err leaf_end(struct lmdb_cursor *c)
{
    if (c->leaf.nodes == 0) {
        return OK;
    }
    return txn_error(lmdb_txn_of(c->base.txn), "mdb_cursor_get", lmdb_leaf_end(&c->leaf, c->cursor));
}

/* Not inlined, which keeps a step within a leaf short. */
__attribute__((noinline)) static enum err cursor_step(struct lmdb_cursor *c, struct slice *out_key,
                                                      struct slice *out_value)
{
    MDB_val k;
    if (c->past_end) {
        return ERR_NOTFOUND;
    }
    TRY(leaf_end(c));
    enum err e = kv_lmdb_cursor_move(c, &k, MDB_NEXT, out_key, out_value);
    c->past_end = e == ERR_NOTFOUND;
    TRY(e);
    page_prefetch(c, out_key->p);
    if (out_value->p != out_key->p + out_key->n) {
        c->steps = 0; /* where one value has pages of its own, more will */
    } else if (++c->steps >= SCAN_STEPS && c->fetched == 0 && !lmdb_txn_of(c->base.txn)->write) {
        lmdb_leaf_begin(&c->leaf, &lmdb_kv_of(c->base.txn->kv)->map, out_key->p);
    }
    return OK;
}

static enum err lmdb_cursor_next(struct kv_cursor *base, struct slice *out_key, struct slice *out_value)
{
    struct lmdb_cursor *c = kv_lmdb_cursor_of(base);
    return lmdb_leaf_next(&c->leaf, out_key, out_value) ? OK : cursor_step(c, out_key, out_value);
}

static enum err lmdb_cursor_prev(struct kv_cursor *base, struct slice *out_key, struct slice *out_value)
{
    struct lmdb_cursor *c = kv_lmdb_cursor_of(base);
    MDB_val k;
    c->steps = 0;
    TRY(leaf_end(c));
    TRY(kv_lmdb_cursor_move(c, &k, c->past_end ? MDB_LAST : MDB_PREV, out_key, out_value));
    c->past_end = false;
    return OK;
}

static enum err lmdb_cursor_del(struct kv_cursor *base)
{
    struct lmdb_cursor *c = kv_lmdb_cursor_of(base);
    struct lmdb_txn *t = lmdb_txn_of(base->txn);
    struct lmdb_kv *kv = lmdb_kv_of(base->txn->kv);
    MDB_val k;
    MDB_val v;
    ASSERT(!c->past_end);
    TRY(change_begin(t));
    TRY(txn_error(t, "mdb_cursor_get", lmdb_cursor_get(&kv->map, c->cursor, &k, &v, MDB_GET_CURRENT)));
    TRY(txn_error(t, "mdb_cursor_del", lmdb_del_verify(kv, c->cursor, &v)));
    TRY(logged(t, wal_del(kv->wal, slice_of(&k))));
    return txn_error(t, "mdb_cursor_del", LMDB_CALL(mdb_cursor_del(c->cursor, 0)));
}

static enum err lmdb_cursor_reserve(struct kv_cursor *base, struct slice key, size_t value_n, uint8_t **out_p)
{
    struct lmdb_cursor *c = kv_lmdb_cursor_of(base);
    struct lmdb_txn *t = lmdb_txn_of(base->txn);
    struct lmdb_kv *kv = lmdb_kv_of(base->txn->kv);
    MDB_val k = kv_lmdb_val_of(key);
    MDB_val v = {.mv_size = value_n, .mv_data = NULL};
    check_key(key);
    TRY(change_begin(t));
    TRY(txn_error(t, "mdb_cursor_get", lmdb_put_verify(&kv->map, c->cursor, key)));
    TRY(logged(t, wal_put_later(kv->wal, key, value_n)));
    TRY(txn_error(t, "mdb_cursor_put", lmdb_cursor_put(&kv->map, c->cursor, &k, &v, MDB_RESERVE)));
    wal_later_at(kv->wal, v.mv_data);
    c->past_end = false;
    *out_p = v.mv_data;
    return OK;
}

/* Asks for the values' pages, neighbours in one call. LMDB finds a value on a page of its own without reading that. If
 * the second run of pages is in memory, the others most likely are too. */
static void values_fetch(MDB_cursor *cursor, MDB_val run, size_t pairs)
{
    MDB_val k;
    MDB_val v;
    size_t runs = 0;
    uint64_t read_bytes = 0;
    for (size_t i = 1; i < pairs && LMDB_CALL(mdb_cursor_get(cursor, &k, &v, MDB_NEXT)) == MDB_SUCCESS; i++) {
        const uintptr_t gap = (uintptr_t)v.mv_data - ((uintptr_t)run.mv_data + run.mv_size);
        if (gap < PREFETCH_BYTES) {
            run.mv_size += gap + v.mv_size;
            continue;
        }
        if (++runs == 2) {
            read_bytes = readahead_read_bytes();
        }
        readahead_fetch(run.mv_data, run.mv_size);
        if (runs == 2 && readahead_read_bytes() == read_bytes) {
            return;
        }
        run = v;
    }
    readahead_fetch(run.mv_data, run.mv_size);
}

static void lmdb_cursor_prefetch(struct kv_cursor *base, size_t pairs)
{
    struct lmdb_cursor *c = kv_lmdb_cursor_of(base);
    MDB_cursor *second;
    MDB_val k;
    MDB_val v;
    if (pairs < FETCH_PAIRS_MIN || leaf_end(c) != OK ||
        mdb_cursor_get(c->cursor, &k, &v, MDB_GET_CURRENT) != MDB_SUCCESS ||
        mdb_cursor_open(mdb_cursor_txn(c->cursor), mdb_cursor_dbi(c->cursor), &second) != MDB_SUCCESS) {
        return;
    }
    if (LMDB_CALL(mdb_cursor_get(second, &k, &v, MDB_SET_KEY)) == MDB_SUCCESS) {
        values_fetch(second, v, pairs);
        c->fetched = pairs - 1;
    }
    mdb_cursor_close(second);
}

/* --- figures --- */

static void lmdb_stat(struct kv *base, struct kv_stat *out)
{
    struct lmdb_kv *kv = lmdb_kv_of(base);
    MDB_envinfo info;
    const uint64_t used = lmdb_used_pages(kv);
    memset(out, 0, sizeof(*out));
    lmdb_space_stat(kv, out);
    ASSERT(mdb_env_info(kv->env, &info) == MDB_SUCCESS);
    out->free_pages = u64_minus(info.me_last_pgno + 1, used);
    out->used_bytes = u64_min(used, out->file_bytes / kv->map.page_bytes) * kv->map.page_bytes;
}

const struct kv_ops lmdb_ops = {
    .begin = lmdb_begin,
    .begin_since = lmdb_begin_since,
    .commit = lmdb_commit,
    .commit_durable = lmdb_commit_durable,
    .commit_deferred = lmdb_commit_deferred,
    .commit_checkpoint = lmdb_commit_checkpoint,
    .publish = lmdb_publish,
    .last_commit = lmdb_last_commit,
    .abort = lmdb_abort,
    .get = lmdb_get,
    .load = lmdb_load,
    .put = lmdb_put,
    .reserve = lmdb_reserve,
    .del = lmdb_del,
    .cursor_open = lmdb_cursor_open,
    .cursor_close = lmdb_cursor_close,
    .cursor_seek = lmdb_cursor_seek,
    .cursor_next = lmdb_cursor_next,
    .cursor_prev = lmdb_cursor_prev,
    .cursor_del = lmdb_cursor_del,
    .cursor_reserve = lmdb_cursor_reserve,
    .cursor_prefetch = lmdb_cursor_prefetch,
    .stat = lmdb_stat,
    .close = lmdb_close,
};

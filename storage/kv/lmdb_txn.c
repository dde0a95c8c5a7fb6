/* Transactions: begun, ended, made durable, published.
 *
 * A commit is durable when its record is in the log. LMDB's commit is most of the work: it copies and writes each page
 * that the transaction touched, and the next transaction touches most of them again. So kv_commit_durable leaves LMDB's
 * transaction open, and the next transaction continues in it. Such commits are hidden from LMDB's snapshots until they
 * are published. Readers get them from memory meanwhile (hidden.h). */
#include <errno.h>
#include <string.h>
#include <time.h>

#include "proto/base/assert.h"
#include "proto/base/fault.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/scope.h"
#include "storage/kv/lmdb_internal.h"
#include "storage/kv/readahead.h"

/* Deferred commits are flushed when they reach this: the next record has to find room for them. */
#define DEFERRED_BYTES_MAX ((size_t)1 << 20)
/* Commits are published when they have changed this many pages, which bounds the time that a publish takes. */
#define HIDDEN_PAGES_MAX 4096

METRIC_COUNTER(metric_publishes, "pillarbox_store_publishes_total",
               "Number of times that pages changed by commits were written to the store's file.");

/* --- readers --- */

static struct lmdb_txn *pool_pop(struct lmdb_kv *kv)
{
    ASSERT(pthread_mutex_lock(&kv->pool_mutex) == 0);
    struct lmdb_txn *t = kv->pool;
    if (t != NULL) {
        kv->pool = t->next;
    }
    ASSERT(pthread_mutex_unlock(&kv->pool_mutex) == 0);
    return t;
}

static void pool_push(struct lmdb_kv *kv, struct lmdb_txn *t)
{
    ASSERT(pthread_mutex_lock(&kv->pool_mutex) == 0);
    t->next = kv->pool;
    kv->pool = t;
    ASSERT(pthread_mutex_unlock(&kv->pool_mutex) == 0);
}

static enum err begin_read_once(struct lmdb_kv *kv, struct kv_txn **out)
{
    struct lmdb_txn *t = pool_pop(kv);
    readahead_begin();
    if (t != NULL) {
        int rc = mdb_txn_renew(t->txn);
        if (rc != MDB_SUCCESS) {
            pool_push(kv, t);
            return lmdb_error("mdb_txn_renew", rc);
        }
        *out = &t->base;
        return OK;
    }
    t = mem_zalloc(sizeof(*t));
    TRY_ALLOC(t);
    int rc = mdb_txn_begin(kv->env, NULL, MDB_RDONLY, &t->txn);
    if (rc != MDB_SUCCESS) {
        mem_free(t);
        return lmdb_error("mdb_txn_begin", rc);
    }
    t->base.ops = kv->base.ops;
    t->base.kv = &kv->base;
    *out = &t->base;
    return OK;
}

/* LMDB copies a meta page after it has chosen the reader's transaction, and the second commit after that transaction
 * overwrites the page. A reader that was delayed for so long may have got the wrong tree, so it begins again. */
static enum err begin_read(struct lmdb_kv *kv, struct kv_txn **out)
{
    for (;;) {
        struct kv_txn *base = NULL;
        TRY(begin_read_once(kv, &base));
        struct lmdb_txn *t = lmdb_txn_of(base);
        /* Unlike a load, the addition cannot be reordered before LMDB's reads of the page. */
        if (__atomic_add_fetch(&kv->newest_txn, 0, __ATOMIC_SEQ_CST) < mdb_txn_id(t->txn) + META_PAGES) {
            *out = base;
            return OK;
        }
        mdb_txn_reset(t->txn);
        pool_push(kv, t);
    }
}

static enum err begin_numbered(struct kv *base, struct kv_txn **out, uint64_t *out_state)
{
    TRY(begin_read(lmdb_kv_of(base), out));
    *out_state = mdb_txn_id(lmdb_txn_of(*out)->txn);
    return OK;
}

static bool is_writer(struct lmdb_kv *kv)
{
    return pthread_equal(__atomic_load_n(&kv->writer_thread, __ATOMIC_RELAXED), pthread_self());
}

enum err lmdb_begin_since(struct kv *base, uint64_t commit, struct kv_txn **out)
{
    struct lmdb_kv *kv = lmdb_kv_of(base);
    if (commit <= __atomic_load_n(&kv->published, __ATOMIC_ACQUIRE)) {
        return begin_read(kv, out);
    }
    return hidden_begin(&kv->hidden, &(struct hidden_snapshots){base, begin_numbered}, out);
}

static uint64_t tree_pages(MDB_txn *txn, MDB_dbi dbi)
{
    MDB_stat st;
    ASSERT(mdb_stat(txn, dbi, &st) == MDB_SUCCESS);
    return st.ms_branch_pages + st.ms_leaf_pages + st.ms_overflow_pages;
}

static uint64_t txn_used_pages(const struct lmdb_kv *kv, MDB_txn *txn)
{
    return META_PAGES + tree_pages(txn, FREE_LIST_DBI) + tree_pages(txn, kv->dbi);
}

uint64_t lmdb_used_pages(struct lmdb_kv *kv)
{
    uint64_t pages = __atomic_load_n(&kv->hidden_used_pages, __ATOMIC_ACQUIRE);
    struct kv_txn *t;
    if (pages != 0) {
        return pages;
    }
    if (begin_read(kv, &t) != OK) {
        return UINT64_MAX;
    }
    pages = txn_used_pages(kv, lmdb_txn_of(t)->txn);
    lmdb_abort(t);
    return pages;
}

uint64_t lmdb_last_commit(struct kv *base)
{
    return __atomic_load_n(&lmdb_kv_of(base)->last_commit, __ATOMIC_ACQUIRE);
}

/* --- the writer --- */

static enum err begin_write(struct lmdb_kv *kv, struct kv_txn **out)
{
    struct lmdb_txn *t = &kv->writer;
    ASSERT(!t->busy); /* one write transaction at a time */
    if (t->txn == NULL) {
        int rc = mdb_txn_begin(kv->env, NULL, 0, &t->txn);
        if (rc != MDB_SUCCESS) {
            t->txn = NULL;
            return lmdb_error("mdb_txn_begin", rc);
        }
    }
    t->busy = true;
    t->failed = OK;
    __atomic_store_n(&kv->writer_thread, pthread_self(), __ATOMIC_RELAXED);
    wal_begin(kv->wal);
    *out = &t->base;
    return OK;
}

enum err lmdb_begin(struct kv *base, bool write, struct kv_txn **out)
{
    if (write) {
        readahead_begin();
        return begin_write(lmdb_kv_of(base), out);
    }
    if (is_writer(lmdb_kv_of(base))) {
        lmdb_publish(base); /* This thread repairs damage, so it must read the rows as the pages have them. */
    }
    return lmdb_begin_since(base, lmdb_last_commit(base), out);
}

static int change_carry_out(struct lmdb_kv *kv, MDB_cursor *cursor, const struct wal_change *change)
{
    MDB_val key = {.mv_size = change->key.n, .mv_data = (void *)(uintptr_t)change->key.p};
    MDB_val value = {.mv_size = change->value.n, .mv_data = (void *)(uintptr_t)change->value.p};
    MDB_val k = key;
    MDB_val v;
    int rc = lmdb_cursor_get(&kv->map, cursor, &k, &v, MDB_SET_RANGE);
    if (rc != MDB_SUCCESS && rc != MDB_NOTFOUND) {
        return rc;
    }
    if (change->del && (rc == MDB_NOTFOUND || !slice_eq(change->key, slice_make(k.mv_data, k.mv_size)))) {
        return MDB_SUCCESS; /* a delete of a missing key is recorded, too */
    }
    rc = change->del ? lmdb_del_verify(kv, cursor, &v) : lmdb_put_verify(&kv->map, cursor, change->key);
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    if (change->del) {
        return LMDB_CALL(mdb_cursor_del(cursor, 0));
    }
    return lmdb_cursor_put(&kv->map, cursor, &key, &value, 0);
}

static enum err changes_carry_out(struct lmdb_kv *kv, MDB_cursor *cursor, struct slice payload)
{
    for (;;) {
        struct wal_change change;
        enum err e = wal_change_next(&payload, &change);
        if (e == ERR_NOTFOUND) {
            return OK;
        }
        TRY(e);
        TRY(lmdb_error("replay", change_carry_out(kv, cursor, &change)));
    }
}

enum err lmdb_carry_out(struct lmdb_kv *kv, MDB_txn *txn, struct slice payload)
{
    MDB_cursor *cursor;
    TRY(lmdb_error("mdb_cursor_open", mdb_cursor_open(txn, kv->dbi, &cursor)));
    enum err e = changes_carry_out(kv, cursor, payload);
    mdb_cursor_close(cursor);
    return e;
}

static enum err hidden_carry_out(struct lmdb_kv *kv)
{
    TRY(lmdb_error("mdb_txn_begin", mdb_txn_begin(kv->env, NULL, 0, &kv->writer.txn)));
    return lmdb_carry_out(kv, kv->writer.txn, hidden_payloads(&kv->hidden));
}

/* A transaction that fails takes the hidden commits with it, because they are in the same transaction of LMDB. They are
 * carried out again, and published, so that the next failure has nothing to repeat. */
static void hidden_restore(struct lmdb_kv *kv)
{
    enum err e = hidden_carry_out(kv);
    if (e != OK) {
        lmdb_stop("restore of committed changes", e);
    }
    lmdb_publish(&kv->base);
}

static void abort_write(struct lmdb_kv *kv)
{
    struct lmdb_txn *t = &kv->writer;
    bool hidden = kv->hidden.commits > 0;
    t->busy = false;
    if (hidden && t->failed == OK && wal_is_empty(kv->wal)) {
        return; /* it changed nothing */
    }
    mdb_txn_abort(t->txn);
    t->txn = NULL;
    if (hidden) {
        hidden_restore(kv);
    }
    if (t->failed == ERR_FULL) {
        lmdb_checkpoint_for_space(kv); /* else none begins before a commit, which may need the pages that it frees */
    }
}

void lmdb_abort(struct kv_txn *base)
{
    struct lmdb_txn *t = lmdb_txn_of(base);
    ASSERT(t->cursors_open == 0);
    if (t->write) {
        abort_write(lmdb_kv_of(base->kv));
        return;
    }
    mdb_txn_reset(t->txn);
    pool_push(lmdb_kv_of(base->kv), t);
}

/* --- durable --- */

void lmdb_delay(uint32_t ms)
{
    if (ms == 0) {
        return; /* a sleep of nothing takes a timer's slack, 50 us */
    }
    struct timespec ts = {.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000};
    while (nanosleep(&ts, &ts) != 0 && errno == EINTR) {
    }
}

static enum err record_commit(struct lmdb_kv *kv)
{
    enum err e = wal_commit(kv->wal);
    if (e == ERR_IO) {
        lmdb_fatal_error("wal_commit", e, errno);
    }
    TRY(e);
    lmdb_delay(kv->flush_delay_ms);
    fault_pass(FAULT_WAL_AFTER);
    return OK;
}

void lmdb_flush_deferred(struct lmdb_kv *kv)
{
    wal_begin(kv->wal);
    if (wal_deferred_bytes(kv->wal) > 0) {
        (void)!record_commit(kv); /* without room they may be lost, as in a crash */
    }
}

/* Takes the last record back: LMDB could not commit it, so the next start must not carry it out. */
static void record_void(struct lmdb_kv *kv)
{
    enum err e = wal_void(kv->wal);
    if (e != OK) {
        lmdb_fatal_error("wal_void", e, errno);
    }
}

/* --- published --- */

/* A commit that failed before its meta page was written changed nothing. If the meta page's write failed, the outcome
 * is unknown and the process must stop: LMDB then marks the environment as fatal, and the next begin reports that. LMDB
 * reports a short write as EIO, but a short write means a full disk, quota or file size limit. No system call failed
 * then, so errno is unchanged. If the cause was another one, the next write fails by itself. */
static enum err commit_failed(struct lmdb_kv *kv, int rc, bool short_write)
{
    MDB_txn *probe = NULL;
    int alive = mdb_txn_begin(kv->env, NULL, MDB_RDONLY, &probe);
    if (alive == MDB_PANIC) {
        lmdb_fatal("mdb_txn_commit", mdb_strerror(rc), rc);
    }
    if (alive == MDB_SUCCESS) {
        mdb_txn_abort(probe);
    }
    if (rc == EIO && short_write) {
        return ERR_FULL;
    }
    enum err e = lmdb_error("mdb_txn_commit", rc);
    if (e == ERR_CORRUPT) {
        kv_lmdb_stop_damaged(); /* no single row to blame */
    }
    return e;
}

static enum err txn_commit_once(struct lmdb_kv *kv, MDB_txn *txn)
{
    __atomic_store_n(&kv->newest_txn, mdb_txn_id(txn), __ATOMIC_SEQ_CST);
    errno = 0;
    int rc = LMDB_CALL(mdb_txn_commit(txn));
    bool short_write = errno != EIO;
    if (rc != MDB_SUCCESS) {
        return commit_failed(kv, rc, short_write);
    }
    return OK;
}

static enum err freed_pages_commit(struct lmdb_kv *kv, struct lmdb_freed *freed)
{
    while (freed->passed < freed->n) {
        MDB_txn *txn;
        TRY(lmdb_error("mdb_txn_begin", mdb_txn_begin(kv->env, NULL, 0, &txn)));
        lmdb_freed_pass_row(freed, txn);
        TRY(txn_commit_once(kv, txn));
    }
    return OK;
}

enum err lmdb_pages_commit(struct lmdb_kv *kv, MDB_txn *txn)
{
    SCOPED(lmdb_freed_fini) struct lmdb_freed freed = {.pages = NULL};
    if (!lmdb_free_list_is_sound(&kv->map, txn)) {
        kv_lmdb_stop_damaged();
    }
    lmdb_checkpoint_add_pages(kv, lmdb_write_txn_of(txn));
    lmdb_freed_withhold(txn, &freed);
    TRY(txn_commit_once(kv, txn));
    const enum err e = freed_pages_commit(kv, &freed);
    if (e != OK) {
        lmdb_stop("listing of freed pages", e); /* The next start returns to the last checkpoint. */
    }
    return OK;
}

/* LMDB's commit of the open transaction, whose last commit has this number. ERR_FULL, ERR_NOMEM: the transaction is
 * lost, and the hidden commits in it must be carried out again. */
static enum err txn_publish(struct lmdb_kv *kv, uint64_t commit)
{
    MDB_txn *txn = kv->writer.txn;
    kv->writer.txn = NULL;
    fault_pass(FAULT_PUBLISH_BEFORE);
    TRY(lmdb_pages_commit(kv, txn));
    __atomic_store_n(&kv->published, commit, __ATOMIC_RELEASE);
    __atomic_store_n(&kv->last_commit, commit, __ATOMIC_RELEASE);
    __atomic_store_n(&kv->hidden_used_pages, 0, __ATOMIC_RELEASE);
    hidden_clear(&kv->hidden);
    metric_inc(&metric_publishes);
    return OK;
}

void lmdb_publish(struct kv *base)
{
    struct lmdb_kv *kv = lmdb_kv_of(base);
    if (kv->hidden.commits == 0) {
        return;
    }
    ASSERT(!kv->writer.busy && is_writer(kv)); /* LMDB's writer is one thread's */
    enum err e = txn_publish(kv, kv->last_commit);
    if (e != OK) {
        lmdb_stop("publish of committed changes", e); /* the next start carries out the log */
    }
    lmdb_checkpoint_tick(kv);
}

/* Whether the current record's commit may be hidden. */
static bool hide_prepare(struct lmdb_kv *kv)
{
    const struct lmdb_write_txn *txn = lmdb_write_txn_of(kv->writer.txn);
    if (txn->dirty[0].number > HIDDEN_PAGES_MAX || txn->spilled != NULL || lmdb_checkpoint_due(kv) ||
        !hidden_prepare(&kv->hidden, txn->id - 1, wal_payload(kv->wal), wal_changes(kv->wal))) {
        return false;
    }
    kv->is_short_of_space = !lmdb_space_for(kv, txn);
    return !kv->is_short_of_space;
}

/* In this order: whoever begins after a reader that has seen the commit asks for it too. */
static void hide(struct lmdb_kv *kv)
{
    __atomic_store_n(&kv->hidden_used_pages, txn_used_pages(kv, kv->writer.txn), __ATOMIC_RELEASE);
    __atomic_store_n(&kv->last_commit, kv->last_commit + 1, __ATOMIC_RELEASE);
    hidden_commit(&kv->hidden);
}

/* If this commit finds no room, the hidden ones still do: theirs was taken before (lmdb_space.c). */
static enum err commit_publish(struct lmdb_kv *kv, bool recorded)
{
    enum err e = txn_publish(kv, kv->last_commit + 1);
    if (e == OK) {
        lmdb_checkpoint_tick(kv);
        return OK;
    }
    if (recorded) {
        record_void(kv);
    }
    if (kv->hidden.commits > 0) {
        hidden_restore(kv);
    }
    if (e == ERR_FULL) {
        lmdb_checkpoint_for_space(kv);
    }
    return e;
}

static enum err commit_write(struct lmdb_kv *kv, bool publishes)
{
    struct lmdb_txn *t = &kv->writer;
    bool changed = !wal_is_empty(kv->wal);
    bool may_hide = changed && !publishes && t->failed == OK && hide_prepare(kv);
    bool recorded = changed || wal_deferred_bytes(kv->wal) > 0;
    if (recorded && t->failed == OK) {
        t->failed = record_commit(kv);
    }
    if (t->failed != OK) {
        enum err e = t->failed;
        lmdb_abort(&t->base);
        return e;
    }
    t->busy = false;
    if (may_hide) {
        hide(kv);
        return OK;
    }
    return commit_publish(kv, recorded);
}

enum err lmdb_commit(struct kv_txn *base)
{
    struct lmdb_txn *t = lmdb_txn_of(base);
    ASSERT(t->cursors_open == 0);
    if (!t->write) {
        lmdb_abort(base);
        return OK;
    }
    return commit_write(lmdb_kv_of(base->kv), true);
}

enum err lmdb_commit_deferred(struct kv_txn *base)
{
    struct lmdb_txn *t = lmdb_txn_of(base);
    struct lmdb_kv *kv = lmdb_kv_of(base->kv);
    ASSERT(t->write && t->cursors_open == 0);
    if (t->failed != OK || wal_is_empty(kv->wal) ||
        wal_deferred_bytes(kv->wal) + wal_payload(kv->wal).n > DEFERRED_BYTES_MAX || !hide_prepare(kv)) {
        return commit_write(kv, false);
    }
    wal_defer(kv->wal);
    t->busy = false;
    hide(kv);
    return OK;
}

enum err lmdb_commit_durable(struct kv_txn *base)
{
    struct lmdb_txn *t = lmdb_txn_of(base);
    ASSERT(t->write && t->cursors_open == 0);
    return commit_write(lmdb_kv_of(base->kv), false);
}

/* The transaction's changes get no record: a replay might make only some of them. Deferred commits before it do, or
 * they would lead the next record and be replayed over it. */
enum err lmdb_commit_checkpoint(struct kv_txn *base)
{
    struct lmdb_txn *t = lmdb_txn_of(base);
    struct lmdb_kv *kv = lmdb_kv_of(base->kv);
    ASSERT(t->write && t->cursors_open == 0);
    wal_begin(kv->wal);
    if (t->failed == OK && wal_deferred_bytes(kv->wal) > 0) {
        t->failed = record_commit(kv);
    }
    if (t->failed != OK) {
        enum err e = t->failed;
        lmdb_abort(base);
        return e;
    }
    t->busy = false;
    TRY(commit_publish(kv, false));
    lmdb_checkpoint_now(kv);
    return OK;
}

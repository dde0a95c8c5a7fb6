/* Transactions: begun, ended, made durable, made visible.
 *
 * A commit is durable when its record is in the log, and visible to readers after LMDB's commit. The latter is most of
 * the work: LMDB copies and writes each page that the transaction touched, and the next transaction touches most of
 * them again. So while nobody reads, kv_commit_durable leaves LMDB's transaction open, and the next transaction
 * continues in it. Such commits are hidden: durable and answered, but in no state that a reader can have. A reader that
 * needs one wakes the writer and waits until they are published. After such a reader the next commit is published at
 * once, so that a client that writes and reads in turn does not wait. */
#include <errno.h>
#include <string.h>
#include <time.h>

#include "proto/base/assert.h"
#include "proto/base/fault.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "storage/kv/lmdb_internal.h"
#include "storage/kv/readahead.h"

/* Hidden commits are published when they reach one of these, which bounds the time that a reader waits. */
#define HIDDEN_BYTES_MAX ((size_t)4 << 20)
#define HIDDEN_CHANGES_MAX 8192
/* Deferred commits are flushed when they reach this: the next record has to find room for them. */
#define DEFERRED_BYTES_MAX ((size_t)1 << 20)

METRIC_COUNTER(metric_publishes, "pillarbox_store_publishes_total",
               "Times that commits were made visible to readers; each writes the pages that they changed");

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

static enum err begin_read(struct lmdb_kv *kv, struct kv_txn **out)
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
    if (t == NULL) {
        return ERR_NOMEM;
    }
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

/* A publish that clears `wanted` after it was set here has the commit, which was made before. */
static void wait_published(struct lmdb_hidden *h, uint64_t commit)
{
    ASSERT(pthread_mutex_lock(&h->mutex) == 0);
    __atomic_store_n(&h->wanted, true, __ATOMIC_SEQ_CST);
    if (h->wake != NULL) {
        h->wake(h->wake_ctx);
    }
    while (__atomic_load_n(&h->visible, __ATOMIC_ACQUIRE) < commit) {
        ASSERT(pthread_cond_wait(&h->published, &h->mutex) == 0);
    }
    ASSERT(pthread_mutex_unlock(&h->mutex) == 0);
}

enum err lmdb_begin_since(struct kv *base, uint64_t commit, struct kv_txn **out)
{
    struct lmdb_kv *kv = lmdb_kv_of(base);
    struct lmdb_hidden *h = &kv->hidden;
    bool is_hidden = __atomic_load_n(&h->visible, __ATOMIC_ACQUIRE) < commit;
    if (pthread_equal(__atomic_load_n(&h->thread, __ATOMIC_RELAXED), pthread_self())) {
        if (is_hidden) {
            lmdb_publish(base);
        }
        return begin_read(kv, out); /* reads of the writer's thread do not set `wanted` */
    }
    if (is_hidden) {
        wait_published(h, commit);
    }
    if (commit > __atomic_load_n(&h->visible_before, __ATOMIC_RELAXED)) {
        __atomic_store_n(&h->wanted, true, __ATOMIC_SEQ_CST); /* it reads what was just written, and may do so again */
    }
    return begin_read(kv, out);
}

void lmdb_on_wanted(struct kv *base, void (*wake)(void *ctx), void *ctx)
{
    struct lmdb_hidden *h = &lmdb_kv_of(base)->hidden;
    ASSERT(pthread_mutex_lock(&h->mutex) == 0);
    h->wake = wake;
    h->wake_ctx = ctx;
    ASSERT(pthread_mutex_unlock(&h->mutex) == 0);
}

enum kv_hidden lmdb_hidden_state(struct kv *base)
{
    const struct lmdb_hidden *h = &lmdb_kv_of(base)->hidden;
    if (h->commits == 0) {
        return KV_HIDDEN_NONE;
    }
    return __atomic_load_n(&h->wanted, __ATOMIC_SEQ_CST) ? KV_HIDDEN_WANTED : KV_HIDDEN_UNREAD;
}

uint64_t lmdb_last_commit(struct kv *base)
{
    return __atomic_load_n(&lmdb_kv_of(base)->hidden.last, __ATOMIC_ACQUIRE);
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
    __atomic_store_n(&kv->hidden.thread, pthread_self(), __ATOMIC_RELAXED);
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
    rc = lmdb_place_verify(&kv->map, cursor, change->key);
    if (rc != MDB_SUCCESS) {
        return rc;
    }
    if (change->del) {
        return LMDB_CALL(mdb_cursor_del(cursor, 0));
    }
    return LMDB_CALL(mdb_cursor_put(cursor, &key, &value, 0));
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
        TRY(lmdb_error("carry out", change_carry_out(kv, cursor, &change)));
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
    return lmdb_carry_out(kv, kv->writer.txn, buf_slice(&kv->hidden.changes));
}

/* A transaction that fails takes the hidden commits with it, because they are in the same transaction of LMDB. They are
 * carried out again, and published, so that the next failure has nothing to repeat. */
static void hidden_restore(struct lmdb_kv *kv)
{
    enum err e = hidden_carry_out(kv);
    if (e != OK) {
        lmdb_stop("restore of what was committed", e);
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
    } else {
        kv->hidden.changes_n = 0;
    }
    if (t->failed == ERR_FULL) {
        lmdb_checkpoint_soon(kv); /* else none begins before a commit, which may need the pages that it frees */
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
        lmdb_fatal("wal_commit", err_text(e), errno);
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
        lmdb_fatal("wal_void", err_text(e), errno);
    }
}

/* --- visible --- */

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

enum err lmdb_pages_commit(struct lmdb_kv *kv, MDB_txn *txn)
{
    errno = 0;
    int rc = LMDB_CALL(mdb_txn_commit(txn));
    bool short_write = errno != EIO;
    if (rc != MDB_SUCCESS) {
        return commit_failed(kv, rc, short_write);
    }
    return OK;
}

/* All commits up to this one are visible. */
static void readers_release(struct lmdb_hidden *h, uint64_t commit)
{
    ASSERT(pthread_mutex_lock(&h->mutex) == 0);
    __atomic_store_n(&h->visible_before, h->visible, __ATOMIC_RELAXED);
    __atomic_store_n(&h->visible, commit, __ATOMIC_RELEASE);
    __atomic_store_n(&h->last, commit, __ATOMIC_RELEASE);
    ASSERT(pthread_cond_broadcast(&h->published) == 0);
    ASSERT(pthread_mutex_unlock(&h->mutex) == 0);
}

/* LMDB's commit of the open transaction, whose last commit has this number. ERR_FULL, ERR_NOMEM: the transaction is
 * lost, and the hidden commits in it must be carried out again. */
static enum err txn_publish(struct lmdb_kv *kv, uint64_t commit)
{
    struct lmdb_hidden *h = &kv->hidden;
    MDB_txn *txn = kv->writer.txn;
    kv->writer.txn = NULL;
    fault_pass(FAULT_PUBLISH_BEFORE);
    enum err e = lmdb_pages_commit(kv, txn);
    if (e != OK && h->commits > 0) {
        return e;
    }
    __atomic_store_n(&h->wanted, false, __ATOMIC_SEQ_CST);
    if (e == OK) {
        readers_release(h, commit);
        metric_inc(&metric_publishes);
    }
    h->commits = 0;
    buf_reset(&h->changes);
    h->changes_n = 0;
    return e;
}

void lmdb_publish(struct kv *base)
{
    struct lmdb_kv *kv = lmdb_kv_of(base);
    if (kv->hidden.commits == 0) {
        return;
    }
    ASSERT(!kv->writer.busy && pthread_equal(kv->hidden.thread, pthread_self())); /* LMDB's writer is one thread's */
    enum err e = txn_publish(kv, kv->hidden.last);
    if (e != OK) {
        lmdb_stop("publish of what was committed", e); /* the next start carries out the log */
    }
    lmdb_checkpoint_tick(kv);
}

/* Whether the current record's commit may be hidden. If so, its changes are kept for hidden_restore. */
static bool hide_prepare(struct lmdb_kv *kv)
{
    struct lmdb_hidden *h = &kv->hidden;
    struct slice payload = wal_payload(kv->wal);
    size_t changes_n = wal_changes(kv->wal);
    if (h->changes.len + payload.n > HIDDEN_BYTES_MAX || h->changes_n + changes_n > HIDDEN_CHANGES_MAX ||
        lmdb_checkpoint_due(kv) || !lmdb_space_for(kv, h->changes_n + changes_n, h->changes.len + payload.n) ||
        buf_append_slice(&h->changes, payload) != OK) {
        return false;
    }
    h->changes_n += changes_n;
    return true;
}

static void hidden_add(struct lmdb_kv *kv)
{
    struct lmdb_hidden *h = &kv->hidden;
    h->commits++;
    __atomic_store_n(&h->last, h->last + 1, __ATOMIC_RELEASE);
}

/* kept_n: bytes of hidden.changes without this commit's. If this commit finds no room, the hidden ones still do: theirs
 * was taken before (lmdb_space.c). */
static enum err make_visible(struct lmdb_kv *kv, bool recorded, size_t kept_n)
{
    enum err e = txn_publish(kv, kv->hidden.last + 1);
    if (e == OK) {
        lmdb_checkpoint_tick(kv);
        return OK;
    }
    if (recorded) {
        record_void(kv);
    }
    if (kv->hidden.commits > 0) {
        buf_truncate(&kv->hidden.changes, kept_n);
        hidden_restore(kv);
    }
    if (e == ERR_FULL) {
        lmdb_checkpoint_soon(kv);
    }
    return e;
}

static enum err commit_write(struct lmdb_kv *kv, bool visible)
{
    struct lmdb_txn *t = &kv->writer;
    struct lmdb_hidden *h = &kv->hidden;
    size_t kept_n = h->changes.len;
    bool changed = !wal_is_empty(kv->wal);
    bool may_hide = changed && !visible && t->failed == OK && hide_prepare(kv);
    bool recorded = changed || wal_deferred_bytes(kv->wal) > 0;
    if (recorded && t->failed == OK) {
        t->failed = record_commit(kv);
    }
    if (t->failed != OK) {
        enum err e = t->failed;
        buf_truncate(&h->changes, kept_n);
        lmdb_abort(&t->base);
        return e;
    }
    t->busy = false;
    if (may_hide && !__atomic_load_n(&h->wanted, __ATOMIC_RELAXED)) {
        hidden_add(kv);
        return OK;
    }
    return make_visible(kv, recorded, kept_n);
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
    hidden_add(kv);
    if (lmdb_hidden_state(base->kv) == KV_HIDDEN_WANTED) {
        lmdb_publish(base->kv);
    }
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
    TRY(make_visible(kv, false, kv->hidden.changes.len));
    lmdb_checkpoint_now(kv);
    return OK;
}

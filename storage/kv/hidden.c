#include "storage/kv/hidden.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/assert.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "storage/kv/key_order.h"
#include "storage/kv/overlay.h"
#include "storage/kv/wal.h"

/* Commits are published when they reach one of these, which bounds the time that a reader sorts them. */
#define BYTES_MAX ((size_t)8 << 20)
#define CHANGES_MAX 32768

/* The last change of each key in the first bytes of a log, in key order. It does not change. */
struct hidden_index {
    uint32_t refs; /* atomic */
    size_t bytes;
    size_t n;
    struct overlay_change changes[];
};

struct hidden_log {
    uint32_t refs;  /* atomic */
    uint64_t state; /* the transaction of LMDB that these commits follow */
    size_t bytes;   /* atomic: of the commits */
    size_t prepared_bytes;
    size_t prepared_changes;
    pthread_mutex_t mutex;      /* only readers take it */
    struct hidden_index *index; /* under it: the latest one. NULL: there is none */
    uint8_t payloads[BYTES_MAX];
};

struct hidden_txn {
    struct overlay overlay; /* first */
    struct hidden_log *log;
    struct hidden_index *index;
};

static void index_unref(struct hidden_index *x)
{
    if (x != NULL && __atomic_sub_fetch(&x->refs, 1, __ATOMIC_ACQ_REL) == 0) {
        mem_free(x);
    }
}

static void log_unref(struct hidden_log *log)
{
    if (log != NULL && __atomic_sub_fetch(&log->refs, 1, __ATOMIC_ACQ_REL) == 0) {
        index_unref(log->index);
        ASSERT(pthread_mutex_destroy(&log->mutex) == 0);
        mem_free(log);
    }
}

void hidden_init(struct hidden *h)
{
    *h = (struct hidden){.commits = 0};
    ASSERT(pthread_mutex_init(&h->mutex, NULL) == 0);
}

void hidden_fini(struct hidden *h)
{
    log_unref(h->log);
    log_unref(h->spare);
    ASSERT(pthread_mutex_destroy(&h->mutex) == 0);
}

/* --- the writer --- */

/* Makes h->log an empty one that no reader has. */
static bool log_begin(struct hidden *h, uint64_t state)
{
    if (h->log == NULL || __atomic_load_n(&h->log->refs, __ATOMIC_ACQUIRE) > 1) {
        log_unref(h->log);
        h->log = mem_alloc(sizeof(*h->log));
        if (h->log == NULL) {
            return false;
        }
        h->log->refs = 1;
        h->log->index = NULL;
        ASSERT(pthread_mutex_init(&h->log->mutex, NULL) == 0);
    }
    index_unref(h->log->index);
    h->log->index = NULL;
    h->log->state = state;
    h->log->bytes = 0;
    return true;
}

bool hidden_prepare(struct hidden *h, uint64_t state, struct slice payload, size_t changes_n)
{
    if (h->commits == 0 && !log_begin(h, state)) {
        return false;
    }
    struct hidden_log *log = h->log;
    if (log->bytes + payload.n > BYTES_MAX || h->changes_n + changes_n > CHANGES_MAX) {
        return false;
    }
    memcpy(log->payloads + log->bytes, payload.p, payload.n);
    log->prepared_bytes = payload.n;
    log->prepared_changes = changes_n;
    return true;
}

static void log_show(struct hidden *h, struct hidden_log *log)
{
    ASSERT(pthread_mutex_lock(&h->mutex) == 0);
    h->shown = log;
    ASSERT(pthread_mutex_unlock(&h->mutex) == 0);
}

void hidden_commit(struct hidden *h)
{
    __atomic_store_n(&h->log->bytes, h->log->bytes + h->log->prepared_bytes, __ATOMIC_RELEASE);
    h->changes_n += h->log->prepared_changes;
    if (h->commits++ == 0) {
        log_show(h, h->log);
    }
}

struct slice hidden_payloads(const struct hidden *h)
{
    return h->commits == 0 ? slice_make("", 0) : slice_make(h->log->payloads, h->log->bytes);
}

void hidden_clear(struct hidden *h)
{
    struct hidden_log *published = h->log;
    if (h->commits == 0) {
        return;
    }
    log_show(h, NULL);
    h->commits = 0;
    h->changes_n = 0;
    if (__atomic_load_n(&published->refs, __ATOMIC_ACQUIRE) > 1) {
        h->log = h->spare;
        h->spare = published;
    }
}

/* --- the index --- */

/* Of two changes of one key the later one comes first. */
static int change_order(const void *a, const void *b)
{
    const struct overlay_change *x = a;
    const struct overlay_change *y = b;
    const int order = key_order(overlay_key(x), overlay_key(y));
    return order != 0 ? order : (x->key < y->key) - (x->key > y->key);
}

/* Returns their number. out may be NULL. */
static size_t changes_list(struct slice payloads, struct overlay_change *out)
{
    size_t n = 0;
    for (struct wal_change c; wal_change_next(&payloads, &c) == OK; n++) {
        if (out != NULL) {
            out[n] = (struct overlay_change){c.key.p, (uint32_t)c.value.n, (uint16_t)c.key.n, c.del};
        }
    }
    return n;
}

static void index_append(struct hidden_index *x, const struct overlay_change *changes, size_t n)
{
    memcpy(&x->changes[x->n], changes, n * sizeof(*changes));
    x->n += n;
}

static void index_merge(struct hidden_index *x, const struct hidden_index *old, const struct overlay_change *added,
                        size_t n)
{
    size_t at = 0;
    for (size_t i = 0; i < n; i++) {
        bool found;
        if (i > 0 && slice_eq(overlay_key(&added[i]), overlay_key(&added[i - 1]))) {
            continue;
        }
        const size_t before = overlay_search(&old->changes[at], old->n - at, overlay_key(&added[i]), &found);
        index_append(x, &old->changes[at], before);
        index_append(x, &added[i], 1);
        at += before + found;
    }
    index_append(x, &old->changes[at], old->n - at);
}

/* With the log's mutex held. */
static enum err index_update(struct hidden_log *log)
{
    static const struct hidden_index empty;
    const struct hidden_index *old = log->index != NULL ? log->index : &empty;
    const size_t bytes = __atomic_load_n(&log->bytes, __ATOMIC_ACQUIRE);
    if (bytes == old->bytes) {
        return OK;
    }
    const struct slice payloads = slice_make(log->payloads + old->bytes, bytes - old->bytes);
    const size_t n = changes_list(payloads, NULL);
    struct overlay_change *added = mem_alloc(n * sizeof(*added));
    struct hidden_index *x = added == NULL ? NULL : mem_alloc(sizeof(*x) + (old->n + n) * sizeof(*added));
    if (x != NULL) {
        *x = (struct hidden_index){.refs = 1, .bytes = bytes};
        qsort(added, changes_list(payloads, added), sizeof(*added), change_order);
        index_merge(x, old, added, n);
        index_unref(log->index);
        log->index = x;
    }
    mem_free(added);
    return x == NULL ? ERR_NOMEM : OK;
}

static enum err index_ref(struct hidden_log *log, struct hidden_index **out)
{
    ASSERT(pthread_mutex_lock(&log->mutex) == 0);
    const enum err e = index_update(log);
    if (e == OK) {
        __atomic_add_fetch(&log->index->refs, 1, __ATOMIC_RELAXED);
        *out = log->index;
    }
    ASSERT(pthread_mutex_unlock(&log->mutex) == 0);
    return e;
}

/* --- readers --- */

static void txn_abort(struct kv_txn *base)
{
    struct hidden_txn *t = (struct hidden_txn *)(void *)base;
    kv_abort(t->overlay.base);
    index_unref(t->index);
    log_unref(t->log);
    mem_free(t);
}

static enum err txn_commit(struct kv_txn *t)
{
    txn_abort(t);
    return OK;
}

static const struct kv_ops txn_ops = {
    .commit = txn_commit,
    .abort = txn_abort,
    .check_keys = overlay_check_keys,
    .get = overlay_get,
    .load = overlay_load,
    .cursor_open = overlay_cursor_open,
    .cursor_close = overlay_cursor_close,
    .cursor_seek = overlay_seek,
    .cursor_next = overlay_next,
    .cursor_prev = overlay_prev,
    .cursor_prefetch = overlay_prefetch,
};

/* Takes `snapshot` over, also when it fails. */
static enum err txn_new(struct hidden_log *log, struct kv_txn *snapshot, struct kv_txn **out)
{
    struct hidden_index *x;
    struct hidden_txn *t = mem_alloc(sizeof(*t));
    if (t == NULL || index_ref(log, &x) != OK) {
        mem_free(t);
        kv_abort(snapshot);
        return ERR_NOMEM;
    }
    __atomic_add_fetch(&log->refs, 1, __ATOMIC_RELAXED);
    *t = (struct hidden_txn){{{&txn_ops, snapshot->kv}, snapshot, x->changes, x->n, {NULL, NULL}}, log, x};
    *out = &t->overlay.txn;
    return OK;
}

static void log_leave(struct hidden_log **log)
{
    log_unref(*log);
}

/* The snapshot is begun after the log was taken. So it is the state that the log follows, or one that has all of it. */
enum err hidden_begin(struct hidden *h, const struct hidden_snapshots *of, struct kv_txn **out)
{
    struct kv_txn *snapshot;
    uint64_t state;
    ASSERT(pthread_mutex_lock(&h->mutex) == 0);
    SCOPED(log_leave) struct hidden_log *log = h->shown;
    if (log != NULL) {
        __atomic_add_fetch(&log->refs, 1, __ATOMIC_RELAXED);
    }
    ASSERT(pthread_mutex_unlock(&h->mutex) == 0);
    TRY(of->begin(of->kv, &snapshot, &state));
    if (log != NULL && state == log->state) {
        return txn_new(log, snapshot, out);
    }
    *out = snapshot;
    return OK;
}

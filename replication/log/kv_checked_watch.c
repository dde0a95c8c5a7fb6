#include "replication/log/kv_checked_watch.h"

#include "proto/base/minmax.h"
#include "replication/log/kv_checked_run.h"

void kv_watch_begin(struct kv *kv, const struct kv_watch *watch)
{
    struct checked_watch *w = &kv_checked_of(kv)->watch;
    pthread_mutex_lock(&w->lock);
    w->wanted = *watch;
    __atomic_store_n(&w->replica, w->is_writing ? 0 : watch->replica, __ATOMIC_RELEASE);
    pthread_mutex_unlock(&w->lock);
}

bool kv_watch_is_active(struct kv *kv)
{
    return __atomic_load_n(&kv_checked_of(kv)->watch.replica, __ATOMIC_ACQUIRE) != 0;
}

void kv_watch_hold_purge(struct kv *kv, bool hold)
{
    struct checked_watch *w = &kv_checked_of(kv)->watch;
    __atomic_store_n(&w->held_replica, hold ? w->wanted.replica : 0, __ATOMIC_RELAXED);
}

void kv_watch_end(struct kv *kv)
{
    kv_watch_hold_purge(kv, false);
    kv_watch_begin(kv, &(struct kv_watch){.replica = 0});
}

void checked_watch_set_writing(struct kv_checked *s, bool is_writing)
{
    struct checked_watch *w = &s->watch;
    pthread_mutex_lock(&w->lock);
    w->is_writing = is_writing;
    __atomic_store_n(&w->replica, w->wanted.replica, __ATOMIC_RELEASE);
    pthread_mutex_unlock(&w->lock);
}

void checked_watch_report(const struct checked_txn *t, struct slice key, const struct stored_row *old)
{
    struct checked_watch *w = &t->store->watch;
    const uint32_t replica = __atomic_load_n(&w->replica, __ATOMIC_ACQUIRE);
    if (replica == 0 || key.n < KEY_REPLICA_BYTES || get_be32(key.p) != replica) {
        return;
    }
    struct slice value = old != NULL ? old->bytes : slice_str("");
    if (checked_has_trailer(t, key)) {
        value.n -= size_min(value.n, ROW_TRAILER_BYTES);
    }
    pthread_mutex_lock(&w->lock);
    if (__atomic_load_n(&w->replica, __ATOMIC_RELAXED) == replica) {
        w->wanted.before_write(w->wanted.ctx, key, old != NULL ? &value : NULL);
    }
    pthread_mutex_unlock(&w->lock);
}

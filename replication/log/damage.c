#include "replication/log/damage.h"

#include "proto/base/mem.h"
#include "replication/log/row_checksum.h"

void damage_list_init(struct damage_list *l)
{
    memset(l, 0, sizeof(*l));
    pthread_mutex_init(&l->lock, NULL);
}

void damage_list_fini(struct damage_list *l)
{
    for (size_t i = 0; i < l->n; i++) {
        mem_free(l->at[i]);
    }
    pthread_mutex_destroy(&l->lock);
}

void damage_on_new(struct damage_list *l, void (*wake)(void *ctx), void *ctx)
{
    pthread_mutex_lock(&l->lock);
    l->wake = wake;
    l->wake_ctx = ctx;
    pthread_mutex_unlock(&l->lock);
}

/* A damaged key may have any size. */
static struct slice key_bounded(struct slice key)
{
    if (key.n == 0) {
        return key_before_all();
    }
    return slice_sub(key, 0, KV_KEY_BYTES_MAX);
}

static bool is_about(const struct damage *d, struct slice key)
{
    const struct slice known = damage_key_slice(&d->key);
    return slice_eq(known, key) || row_same_body(known, key);
}

static struct damage *find_locked(const struct damage_list *l, struct slice key)
{
    for (size_t i = 0; i < l->n; i++) {
        if (is_about(l->at[i], key)) {
            return l->at[i];
        }
    }
    return NULL;
}

/* The repair of a row may be what finds that its page cannot be changed, so the row's entry must not hide that. */
static bool is_known(const struct damage_list *l, enum damage_kind kind, struct slice key)
{
    for (size_t i = 0; i < l->n; i++) {
        if (is_about(l->at[i], key) && (kind != DAMAGE_STRUCTURE || l->at[i]->kind == DAMAGE_STRUCTURE)) {
            return true;
        }
    }
    return false;
}

static bool note_locked(struct damage_list *l, enum damage_kind kind, struct slice key, struct slice near,
                        uint32_t sound_chunks)
{
    if (l->n == DAMAGE_MAX || is_known(l, kind, key)) {
        return false;
    }
    struct damage *d = mem_zalloc(sizeof(*d));
    if (d == NULL) {
        return false;
    }
    d->kind = kind;
    d->sound_chunks = sound_chunks;
    d->id = ++l->ids;
    damage_key_set(&d->key, key);
    damage_key_set(&d->near, near);
    l->at[l->n] = d;
    __atomic_store_n(&l->n, l->n + 1, __ATOMIC_RELEASE);
    __atomic_store_n(&l->is_new, true, __ATOMIC_SEQ_CST);
    if (l->wake != NULL) {
        l->wake(l->wake_ctx);
    }
    return true;
}

bool damage_note(struct damage_list *l, enum damage_kind kind, struct slice key, struct slice near)
{
    pthread_mutex_lock(&l->lock);
    const bool is_new = note_locked(l, kind, key_bounded(key), key_bounded(near), 0);
    pthread_mutex_unlock(&l->lock);
    return is_new;
}

bool damage_note_missing(struct damage_list *l, struct slice key, uint32_t sound_chunks)
{
    pthread_mutex_lock(&l->lock);
    const bool is_new = note_locked(l, DAMAGE_MISSING, key, key, sound_chunks);
    pthread_mutex_unlock(&l->lock);
    return is_new;
}

bool damage_note_place(struct damage_list *l, struct slice key, struct slice near)
{
    pthread_mutex_lock(&l->lock);
    struct damage *known = find_locked(l, key);
    const bool had_no_place = known != NULL && known->found_ms == 0 &&
                              slice_eq(damage_key_slice(&known->key), damage_key_slice(&known->near)) &&
                              !slice_eq(key, near);
    if (had_no_place) {
        damage_key_set(&known->near, near);
    }
    const bool is_new = had_no_place || note_locked(l, DAMAGE_ROW, key, near, 0);
    pthread_mutex_unlock(&l->lock);
    return is_new;
}

bool damage_is_at(struct damage_list *l, struct slice key, enum damage_state state)
{
    pthread_mutex_lock(&l->lock);
    const struct damage *d = find_locked(l, key_bounded(key));
    const bool is_at = d != NULL ? d->state >= state : l->n == DAMAGE_MAX && state <= DAMAGE_WAITING;
    pthread_mutex_unlock(&l->lock);
    return is_at;
}

bool damage_any_repairing(struct damage_list *l)
{
    bool any = false;
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->n && !any; i++) {
        any = l->at[i]->state == DAMAGE_REPAIRING;
    }
    pthread_mutex_unlock(&l->lock);
    return any;
}

bool damage_worst_of(struct damage_list *l, struct shard_id shard, enum damage_state *out)
{
    bool any = false;
    if (__atomic_load_n(&l->n, __ATOMIC_ACQUIRE) == 0) {
        return false;
    }
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->n; i++) {
        const struct damage *d = l->at[i];
        if (d->has_shard && d->shard.v == shard.v && (!any || d->state > *out)) {
            *out = d->state;
            any = true;
        }
    }
    pthread_mutex_unlock(&l->lock);
    return any;
}

bool damage_copy(struct damage_list *l, size_t nth, struct damage *out)
{
    pthread_mutex_lock(&l->lock);
    const bool found = nth < l->n;
    if (found) {
        const struct damage *d = l->at[nth];
        *out = (struct damage){
            .kind = d->kind, .key = d->key, .state = d->state, .has_shard = d->has_shard, .shard = d->shard};
    }
    pthread_mutex_unlock(&l->lock);
    return found;
}

struct damage *damage_nth(struct damage_list *l, size_t nth)
{
    if (nth < __atomic_load_n(&l->n, __ATOMIC_ACQUIRE)) {
        return l->at[nth];
    }
    return NULL;
}

void damage_enter(struct damage_list *l, struct damage *d, enum damage_state state)
{
    pthread_mutex_lock(&l->lock);
    d->state = state;
    pthread_mutex_unlock(&l->lock);
}

void damage_set_shard(struct damage_list *l, struct damage *d, struct shard_id shard)
{
    pthread_mutex_lock(&l->lock);
    d->has_shard = true;
    d->shard = shard;
    pthread_mutex_unlock(&l->lock);
}

void damage_remove(struct damage_list *l, struct damage *d)
{
    size_t kept = 0;
    pthread_mutex_lock(&l->lock);
    for (size_t i = 0; i < l->n; i++) {
        if (l->at[i] != d) {
            l->at[kept++] = l->at[i];
        }
    }
    __atomic_store_n(&l->n, kept, __ATOMIC_RELEASE);
    pthread_mutex_unlock(&l->lock);
    mem_free(d);
}

void damage_forget_body(struct damage_list *l, struct slice dead)
{
    if (damage_nth(l, 0) == NULL || dead.n != KEY_BODY_BYTES) {
        return;
    }
    const struct repl_key chunk =
        key_chunk(get_be32(dead.p), get_be64(dead.p + KEY_HEAD_BYTES), get_be16(dead.p + KEY_INDEX_BYTES), 0);
    pthread_mutex_lock(&l->lock);
    struct damage *d = find_locked(l, repl_key_slice(&chunk));
    pthread_mutex_unlock(&l->lock);
    if (d != NULL) {
        damage_remove(l, d);
    }
}

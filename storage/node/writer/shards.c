#include "storage/node/writer/shards.h"

#include "proto/base/list.h"
#include "proto/base/mem.h"

struct shard {
    struct shards *all;
    struct shard_id id;
    struct storage_fsm *fsm;
    struct repl_fsm inner; /* the fsm's own callbacks */
    struct list changed;   /* in shards.changed while it has events */
    struct list committed; /* in shards.committed while its queue may have some */
};

struct shards {
    struct list changed;
    struct list committed;
    bool directory_changed;
    uint32_t n;
    struct shard at[];
};

/* --- the volume's callbacks --- */

static enum err shard_apply(void *ctx, struct kv_txn *txn, struct repl_position pos, struct slice data,
                            uint32_t body_bytes, struct buf *result)
{
    struct shard *s = ctx;
    return s->inner.apply(s->inner.ctx, txn, pos, data, body_bytes, result);
}

static void shard_committed(void *ctx)
{
    struct shard *s = ctx;
    s->inner.committed(s->inner.ctx);
    list_remove(&s->changed);
    list_push_back(&s->all->changed, &s->changed);
    list_remove(&s->committed);
    list_push_back(&s->all->committed, &s->committed);
    s->all->directory_changed = s->all->directory_changed || s->id.v == 0;
}

static void shard_moved(void *ctx, const uint8_t prefix[5])
{
    struct shard *s = ctx;
    storage_fsm_set_prefix(s->fsm, prefix);
    s->all->directory_changed = s->all->directory_changed || s->id.v == 0;
}

static void shard_aborted(void *ctx)
{
    struct shard *s = ctx;
    s->inner.aborted(s->inner.ctx);
}

static enum err shard_staged(void *ctx, struct kv_txn *txn, uint64_t index, uint32_t bytes)
{
    struct shard *s = ctx;
    return s->inner.staged(s->inner.ctx, txn, index, bytes);
}

/* --- opening --- */

static enum err replica_open(const struct node_common *n, struct shard_id shard, const struct repl_fsm *fsm)
{
    if (n->self.v == 1) {
        return volume_replica_open(n->volume, shard, n->self, fsm);
    }
    return volume_replica_join(n->volume, shard, n->self, fsm);
}

static enum err shard_open(const struct node_common *n, const struct storage_fsm_config *each, struct shard *s)
{
    struct storage_fsm_config cfg = *each;
    struct repl_fsm fsm = {.ctx = s,
                           .apply = shard_apply,
                           .committed = shard_committed,
                           .aborted = shard_aborted,
                           .staged = shard_staged,
                           .moved = shard_moved};
    uint8_t prefix[5];
    cfg.shard = s->id;
    TRY(storage_fsm_new(&cfg, &s->fsm));
    storage_fsm_bind(s->fsm, &s->inner);
    fsm.reads_short_chunks = s->inner.reads_short_chunks;
    TRY(replica_open(n, s->id, &fsm));
    TRY(volume_state_prefix(n->volume, s->id, prefix));
    storage_fsm_set_prefix(s->fsm, prefix);
    return OK;
}

static enum err replicas_open(const struct node_common *n, const struct storage_fsm_config *each, struct shards *s)
{
    for (uint32_t i = 0; i < s->n; i++) {
        TRY(shard_open(n, each, &s->at[i]));
    }
    return OK;
}

enum err shards_open(const struct node_common *n, const struct storage_fsm_config *each, struct shards **out)
{
    struct shards *s = mem_sparse(1, sizeof(*s) + (SHARDS_MAX + 1) * sizeof(s->at[0]));
    if (s == NULL) {
        return ERR_NOMEM;
    }
    list_init(&s->changed);
    list_init(&s->committed);
    s->n = node_n_shards(n);
    for (uint32_t i = 0; i < s->n; i++) {
        s->at[i].all = s;
        s->at[i].id.v = i;
        list_init(&s->at[i].changed);
        list_init(&s->at[i].committed);
    }
    enum err e = replicas_open(n, each, s);
    if (e != OK) {
        shards_close(s);
        return e;
    }
    *out = s;
    return OK;
}

void shards_close(struct shards *s)
{
    for (uint32_t i = 0; s != NULL && i < s->n; i++) {
        storage_fsm_free(s->at[i].fsm);
    }
    mem_sparse_free(s);
}

/* --- what has changed --- */

bool shards_have_events(const struct shards *s)
{
    return !list_empty(&s->changed);
}

bool shards_take_events(struct shards *s, struct shard_id *out, const struct storage_event **out_events, size_t *out_n)
{
    struct list *it = list_pop_front(&s->changed);
    if (it == NULL) {
        return false;
    }
    struct shard *shard = LIST_ENTRY(it, struct shard, changed);
    *out = shard->id;
    *out_events = storage_fsm_events(shard->fsm, out_n);
    return true;
}

bool shards_take_queue_events(struct shards *s, struct shard_id *out, const struct queue_event **out_events,
                              size_t *out_n)
{
    while (!list_empty(&s->committed)) {
        struct shard *shard = LIST_ENTRY(list_pop_front(&s->committed), struct shard, committed);
        *out = shard->id;
        *out_events = storage_fsm_queue_events(shard->fsm, out_n);
        if (*out_n > 0) {
            return true;
        }
    }
    return false;
}

bool shards_take_directory_change(struct shards *s)
{
    bool changed = s->directory_changed;
    s->directory_changed = false;
    return changed;
}

#include "storage/node/writer/shards.h"

#include "proto/base/list.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/rpc/method.h"
#include "storage/directory/tables.h"
#include "storage/node/cluster/node_table.h"

struct shard {
    struct shards *all;
    struct shard_id id;
    struct storage_fsm *fsm; /* NULL: it is not open */
    struct repl_fsm inner;   /* the fsm's own callbacks */
    struct list changed;     /* in shards.changed while it has events */
    struct list committed;   /* in shards.committed while its queue may have some */
};

struct shards {
    struct list changed;
    struct list committed;
    bool directory_changed;
    bool tables_changed; /* they may have */
    const struct node_common *node;
    struct storage_fsm_config each;
    uint64_t generation; /* of the node table, when its new groups were founded */
    uint32_t n;          /* none from this one on is open */
    struct shard at[];
};

/* --- the volume's callbacks --- */

static enum err shard_apply(void *ctx, struct kv_txn *txn, struct repl_position pos, struct slice data,
                            uint32_t body_bytes, struct buf *result)
{
    struct shard *s = ctx;
    struct entry_head head;
    struct slice op;
    if (s->id.v == 0 && entry_decode(data, &head, &op) == OK && !method_has(head.method, METHOD_TRAIT_KEEPS_TABLES)) {
        s->all->tables_changed = true;
    }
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
    s->all->tables_changed = s->all->tables_changed || s->id.v == 0;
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

/* voters: of the group that a new replica founds. NULL: it is an empty one. */
static enum err replica_open(struct shard *s, const struct dir_founding *voters)
{
    const struct node_common *n = s->all->node;
    struct repl_fsm fsm = {.ctx = s,
                           .apply = shard_apply,
                           .committed = shard_committed,
                           .aborted = shard_aborted,
                           .staged = shard_staged,
                           .moved = shard_moved};
    uint8_t prefix[5];
    storage_fsm_bind(s->fsm, &s->inner);
    fsm.reads_short_chunks = s->inner.reads_short_chunks;
    if (voters != NULL) {
        TRY(volume_replica_found(n->volume, s->id, n->self, voters->voters, voters->n_voters, &fsm));
    } else {
        TRY(volume_replica_join(n->volume, s->id, n->self, &fsm));
    }
    TRY(volume_state_prefix(n->volume, s->id, prefix));
    storage_fsm_set_prefix(s->fsm, prefix);
    return OK;
}

/* Nothing happens if it is open. */
static enum err shard_open(struct shards *all, struct shard_id id, const struct dir_founding *voters)
{
    if (id.v > SHARDS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct shard *s = &all->at[id.v];
    struct storage_fsm_config cfg = all->each;
    if (s->fsm != NULL) {
        return OK;
    }
    *s = (struct shard){.all = all, .id = id};
    list_init(&s->changed);
    list_init(&s->committed);
    all->n = u32_max(all->n, id.v + 1);
    cfg.shard = id;
    TRY(storage_fsm_new(&cfg, &s->fsm));
    enum err e = replica_open(s, voters);
    if (e != OK) {
        storage_fsm_free(s->fsm);
        s->fsm = NULL;
    }
    return e;
}

static enum err replicas_open(struct shards *s)
{
    const struct node_common *n = s->node;
    const struct dir_founding first_node = {.voters = {1}, .n_voters = 1};
    size_t n_found;
    const struct volume_found *found = volume_found(n->volume, &n_found);
    for (struct shard_id id = {0}; id.v < n->replicas_always; id.v++) {
        TRY(shard_open(s, id, n->self.v == 1 ? &first_node : NULL));
    }
    for (size_t i = 0; i < n_found; i++) {
        if (!found[i].empty) {
            TRY(shard_open(s, found[i].shard, NULL));
        }
    }
    return OK;
}

enum err shards_open(const struct node_common *n, const struct storage_fsm_config *each, struct shards **out)
{
    struct shards *s = mem_sparse(1, sizeof(*s) + (SHARDS_MAX + 1) * sizeof(s->at[0]));
    TRY_ALLOC(s);
    list_init(&s->changed);
    list_init(&s->committed);
    s->node = n;
    s->each = *each;
    enum err e = replicas_open(s);
    if (e != OK) {
        shards_close(s);
        return e;
    }
    *out = s;
    return OK;
}

static enum err groups_found(struct shards *s, struct node_table *table)
{
    const struct dir_cluster c = node_table_cluster(table);
    for (uint32_t i = 0; i < c.growth.n_founding; i++) {
        if (dir_founding_has(&c.growth.founding[i], s->node->self)) {
            TRY(shard_open(s, (struct shard_id){c.shards + 1 + i}, &c.growth.founding[i]));
        }
    }
    return OK;
}

/* A message opens no replica of a shard that is still being founded. Were all first voters but one to begin empty, the
 * group would end with that one. */
static enum err wanted_open(struct shards *s, struct node_table *table, bool *out_opened)
{
    const uint64_t generation = node_table_generation(table);
    if (generation != s->generation) {
        TRY(groups_found(s, table));
        s->generation = generation;
        *out_opened = true;
    }
    for (struct shard_id id; volume_take_missing(s->node->volume, &id);) {
        if (id.v < node_n_shards(s->node)) {
            TRY(shard_open(s, id, NULL));
            *out_opened = true;
        }
    }
    return OK;
}

bool shards_open_wanted(struct shards *s, struct node_table *table)
{
    bool opened = false;
    enum err e = wanted_open(s, table, &opened);
    if (e != OK) {
        log_warn("replica.unopened", "a new replica cannot be opened; it will be tried again", LOG_ERR(e));
    }
    return opened;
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

bool shards_take_directory_change(struct shards *s, bool *out_tables)
{
    bool changed = s->directory_changed;
    *out_tables = changed && s->tables_changed;
    s->tables_changed = s->tables_changed && !changed;
    s->directory_changed = false;
    return changed;
}

#include "storage/backup/restore/backup_phases.h"

#include "proto/base/explain.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/schema/read.pb-c.h"
#include "storage/kv/kv_mem.h"

/* In pauses of the connection. */
#define SETTLE_PAUSES_MAX 120
#define PROGRESS_PAUSES 120
#define CATCH_UP_PAUSES_MAX (4 * 3600 * 24)

enum err backup_phases_init(struct backup_phases *x, const struct backup_load_config *cfg, struct backup_loaded *out,
                            struct buf *why)
{
    *x = (struct backup_phases){.cfg = cfg, .out = out, .shards = mem_calloc(SHARDS_MAX + 1, sizeof(*x->shards))};
    x->store = (struct backup_restore_config){
        .set = cfg->set, .dir = cfg->dir, .node = {1}, .until_ms = cfg->until_ms, .dedupe_ms = cfg->dedupe_ms};
    x->directory = (struct backup_shard){.cfg = &x->store, .out = &x->restored, .why = why};
    TRY_ALLOC(x->shards);
    x->leaders = mem_calloc(SHARDS_MAX + 1, sizeof(*x->leaders));
    TRY_ALLOC(x->leaders);
    return kv_mem_new(&x->store.kv);
}

void backup_phases_fini(struct backup_phases *x)
{
    backup_shard_fini(&x->directory);
    if (x->store.kv != NULL) {
        kv_close(x->store.kv);
    }
    mem_free(x->shards);
    mem_free(x->leaders);
}

struct backup_upload backup_phases_upload(const struct backup_connection *l, const struct backup_phases *x,
                                          struct shard_id shard, struct buf *why)
{
    return (struct backup_upload){.cfg = x->cfg,
                                  .connection = l,
                                  .shard = shard,
                                  .node = x->leaders[shard.v],
                                  .attempt = x->attempt,
                                  .taken = x->shards[shard.v].offset,
                                  .why = why};
}

/* --- steps --- */

enum err backup_phases_send(const struct backup_connection *l, struct backup_phases *x, struct shard_id shard,
                            Pb__OpRestore *op, const Pb__OpRestoreResult **out, struct buf *why)
{
    TRY(backup_step_send(l, shard, op, out, why));
    x->shards[shard.v] = (struct load_position){
        .phase = (*out)->phase, .offset = (*out)->offset, .applied = (*out)->applied, .queued = (*out)->queued};
    return OK;
}

/* Repeats a step until the shard is beyond the phase. */
static enum err phase_end(const struct backup_connection *l, struct backup_phases *x, struct shard_id shard,
                          Pb__OpRestore__Step step, enum restoring_phase phase, struct buf *why)
{
    Pb__OpRestore op = PB__OP_RESTORE__INIT;
    op.step = step;
    op.attempt = x->attempt;
    op.shards = x->out->shards;
    op.uids = x->store.uids;
    op.first_shards = u32_min(x->restored.first_shards, op.shards);
    while (x->shards[shard.v].phase <= phase) {
        const Pb__OpRestoreResult *answer;
        TRY(backup_phases_send(l, x, shard, &op, &answer, why));
        op.index = answer->index;
    }
    return OK;
}

enum err backup_phases_wipe(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    return phase_end(l, user, shard, PB__OP_RESTORE__STEP__WIPE, RESTORING_WIPING, why);
}

enum err backup_phases_ahead(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    return phase_end(l, user, shard, PB__OP_RESTORE__STEP__AHEAD, RESTORING_LOADED, why);
}

static enum err shard_reopen(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    return phase_end(l, user, shard, PB__OP_RESTORE__STEP__OPEN, RESTORING_READY, why);
}

enum err backup_phases_open(const struct backup_connection *l, struct backup_phases *x, struct buf *why)
{
    TRY(l->each(l, 1, x->out->shards, shard_reopen, x, why));
    x->out->totals.queued = 0;
    for (uint32_t i = 1; i <= x->out->shards; i++) {
        x->out->totals.queued += x->shards[i].queued;
    }
    return shard_reopen(l, (struct shard_id){0}, x, why);
}

/* --- replicas --- */

/* A node that is up and lacks the entry; 0: none does. A node that is down catches up when it is back, as ever. */
static uint64_t node_behind(const Pb__ReadShardResult *group, uint64_t index, bool *out_any_down)
{
    uint64_t node = group->log_last < index ? group->leader : 0;
    *out_any_down = false;
    for (size_t i = 0; i < group->n_servers; i++) {
        const Pb__ShardServer *s = group->servers[i];
        *out_any_down = *out_any_down || s->down;
        if (!s->down && s->behind + index > group->log_last) {
            node = s->node;
        }
    }
    return node;
}

enum err backup_phases_await(const struct backup_connection *l, struct shard_id shard, void *user, struct buf *why)
{
    const struct backup_phases *x = user;
    Pb__ReadShard req = PB__READ_SHARD__INIT;
    req.shard = shard.v;
    for (unsigned pauses = 1; pauses < CATCH_UP_PAUSES_MAX; pauses++) {
        const Pb__ReadShardResult *reply = NULL;
        bool any_down;
        enum err e = l->call(l, shard, rpc_shard(&req, &reply), NULL);
        if (e != OK) {
            return EXPLAIN(why, e, "shard %u: cannot read its Raft group's status: %s", shard.v, err_text(e));
        }
        const Pb__ReadShardResult *group = reply;
        const struct node_id behind = {node_behind(group, x->shards[shard.v].applied, &any_down)};
        if (behind.v == 0 && (group->settled || any_down || pauses > SETTLE_PAUSES_MAX)) {
            return OK;
        }
        if (behind.v != 0 && pauses % PROGRESS_PAUSES == 0 && x->cfg->waits != NULL) {
            x->cfg->waits(x->cfg->ctx, shard, behind);
        }
        l->pause(l);
    }
    return EXPLAIN(why, ERR_TIMEOUT, "shard %u: its replicas have not caught up within a day", shard.v);
}

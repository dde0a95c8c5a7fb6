/* Restores all shards of a cluster into one store, and settles what is between them (backup_settle.h). */
#include "proto/base/kv_scope.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/schema/queue.pb-c.h"
#include "storage/apply/restoring_settle.h"
#include "storage/backup/restore/backup_cuts.h"
#include "storage/backup/restore/backup_settle.h"
#include "storage/mailbox/archive_pack.h"
#include "storage/mailbox/pb.h"
#include "storage/queue/queue_totals.h"

struct cluster {
    struct backup_restore_config cfg;
    uint64_t *cuts;
    struct backup_shard *shards; /* by number */
    struct backup_restored *restored;
    uint32_t n;
    Pb__OpRestoreResult answer; /* to the last step, */
    struct buf data;            /* and its data */
    struct backup_restored *totals;
};

/* A connection that takes the steps of settling in the store itself. */
static enum err store_call(const struct backup_connection *l, struct shard_id shard, struct method_call call,
                           struct buf *attach)
{
    struct cluster *c = l->ctx;
    struct store s;
    (void)attach;
    buf_reset(&c->data);
    TRY(backup_shard_store(&c->shards[shard.v], &s));
    TRY(restoring_settle(&s, shard, (const Pb__OpRestore *)(const void *)call.request, backup_restore_wall_ms(&c->cfg),
                         &c->data));
    c->answer.data = pb_bytes(buf_slice(&c->data));
    method_reply_store(call.out_reply, &c->answer.base);
    return restore_commit(c->shards[shard.v].r);
}

static enum err totals_count(struct cluster *c)
{
    SCOPED_TXN(t);
    TRY(kv_begin(c->cfg.kv, false, &t));
    for (uint32_t i = 1; i < c->n; i++) {
        struct store s = {.t = t};
        struct queue_totals queue;
        struct archive_totals archive;
        memcpy(s.prefix, c->restored[i].prefix, sizeof(s.prefix));
        TRY(queue_totals_get(&s, &queue));
        c->totals->queued += queue.messages;
        if (archive_totals_get(&s, &archive) == OK) { /* the number serves only a hint */
            c->totals->packs += archive.packs;
        }
    }
    return OK;
}

/* Queued mail may have left since, and a copy made for a test must not write to anybody. A cluster below LEVEL_QUEUE
 * has no queue, unless its level rose after the directory was saved. */
static enum err stop_queues(struct cluster *c)
{
    char restored[] = "restored from a backup";
    char recovered[] = "recovered from one node";
    Pb__OpQueueSwitch op = PB__OP_QUEUE_SWITCH__INIT;
    op.stop = true;
    op.reason = c->cfg.set != NULL ? restored : recovered;
    TRY(totals_count(c));
    c->totals->queue_stopped = c->totals->level >= LEVEL_QUEUE || c->totals->queued > 0;
    for (uint32_t i = 1; c->totals->queue_stopped && i < c->n; i++) {
        TRY(backup_shard_apply(&c->shards[i], METHOD_QUEUE_SWITCH, LEVEL_QUEUE, &op.base));
        TRY(restore_commit(c->shards[i].r));
    }
    return OK;
}

static enum err fill_shard(struct cluster *c, uint32_t shard)
{
    const struct backup_restored *done = &c->restored[shard];
    TRY(backup_shard_fill(&c->shards[shard]));
    c->totals->rows += done->rows;
    c->totals->entries += done->entries;
    c->totals->bytes += done->bytes;
    c->totals->broken += done->broken;
    if (shard == 0) {
        c->totals->level = done->level;
    }
    return OK;
}

static enum err shards_new(struct cluster *c, struct buf *why)
{
    c->shards = mem_calloc(c->n, sizeof(*c->shards));
    c->restored = mem_calloc(c->n, sizeof(*c->restored));
    if (c->shards == NULL || c->restored == NULL) {
        return ERR_NOMEM;
    }
    for (uint32_t i = 0; i < c->n; i++) {
        c->shards[i].cfg = &c->cfg;
        c->shards[i].shard.v = i;
        c->shards[i].out = &c->restored[i];
        c->shards[i].why = why;
    }
    return OK;
}

static void cluster_fini(struct cluster *c)
{
    for (uint32_t i = 0; c->shards != NULL && i < c->n; i++) {
        backup_shard_fini(&c->shards[i]);
    }
    mem_free(c->shards);
    mem_free(c->restored);
    mem_free(c->cuts);
    buf_fini(&c->data);
}

enum err backup_restore_cluster(const struct backup_restore_config *cfg, struct backup_restored *out_totals,
                                struct buf *why)
{
    uint32_t account_shards = cfg->set != NULL ? cfg->set->shards : cfg->shards;
    SCOPED(cluster_fini) struct cluster c = {.cfg = *cfg, .n = account_shards + 1, .totals = out_totals};
    memset(out_totals, 0, sizeof(*out_totals));
    buf_init(&c.data, SIZE_MAX / 2);
    if (cfg->set != NULL) {
        const struct backup_input in = {.set = cfg->set, .dir = cfg->dir, .until_ms = cfg->until_ms};
        TRY(backup_cuts_find(&in, &c.cuts, why));
        c.cfg.cuts = c.cuts;
    }
    TRY(shards_new(&c, why));
    for (uint32_t i = 0; i < c.n; i++) {
        TRY(fill_shard(&c, i));
    }
    const struct backup_connection connection = {.ctx = &c, .call = store_call, .each = backup_each_in_order};
    TRY(backup_settle(&connection, 0, account_shards, &c.shards[0], out_totals, why));
    if (cfg->uids_choose != NULL) {
        c.cfg.uids = cfg->uids_choose(cfg->ctx, out_totals->level);
    }
    for (uint32_t i = 0; i < c.n; i++) {
        TRY(backup_shard_ahead(&c.shards[i]));
    }
    TRY(stop_queues(&c));
    for (uint32_t i = 0; i < c.n; i++) {
        TRY(backup_shard_end(&c.shards[i]));
    }
    return OK;
}

#include "storage/node/jobs/housekeeper/retention.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/schema/op.pb-c.h"
#include "storage/driver/housekeeping.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

#define STEPS_MAX 100 /* a shard and tick, of 1,000 messages each */
/* Limits of a tick on a full disk. Space is free only a moment after a deletion, so little is deleted at a time. */
#define PRESSED_STEPS 4
#define PRESSED_MESSAGES 100
#define PRESSED_BYTES (16u * 1024 * 1024)

METRIC_GAUGE(metric_messages, "pillarbox_store_kept_messages",
             "Number of expunged messages that can still be restored, in the shards that this node leads.");
METRIC_GAUGE(metric_bytes, "pillarbox_store_kept_bytes",
             "Total size of the expunged messages that can still be restored, in the shards that this node leads.");

static bool pressed(const struct node_common *n)
{
    struct volume_stats v;
    volume_stats(n->volume, &v);
    return v.above_watermark;
}

/* Messages that were kept before this time are dropped. */
static uint64_t cut_off(const struct node_common *n)
{
    if (n->undelete_retention_ms == 0) {
        return UINT64_MAX;
    }
    return u64_minus(clock_wall_ms(n->clock), n->undelete_retention_ms);
}

/* A shard that another node leads counts as one that keeps nothing. */
static enum err kept_read(const struct node_common *n, struct kv_txn *t, struct shard_id shard,
                          struct housekeeping_kept *out)
{
    uint8_t prefix[5];
    uint64_t term;
    *out = (struct housekeeping_kept){.oldest_ms = UINT64_MAX};
    if (!volume_leads(n->volume, shard, &term)) {
        return OK;
    }
    TRY(volume_state_prefix(n->volume, shard, prefix));
    return housekeeping_kept_get(t, prefix, out);
}

static enum err kept_read_all(const struct node_common *n, struct housekeeping_kept *kept, uint32_t n_shards)
{
    int64_t messages = 0;
    int64_t bytes = 0;
    SCOPED_TXN(t);
    TRY(kv_begin(n->kv, false, &t));
    for (uint32_t i = 0; i < n_shards; i++) {
        TRY(kept_read(n, t, (struct shard_id){i}, &kept[i]));
        messages += (int64_t)kept[i].messages;
        bytes += (int64_t)kept[i].bytes;
    }
    metric_set(&metric_messages, messages);
    metric_set(&metric_bytes, bytes);
    return OK;
}

static enum err drop_and_read(const struct worker *by, struct shard_id shard, const Pb__OpKeptDrop *drop,
                              struct housekeeping_kept *kept)
{
    struct proposal_spec spec = {.shard = shard, .method = METHOD_KEPT_DROP};
    TRY(propose_op_and_wait(by, &spec, &drop->base));
    SCOPED_TXN(t);
    TRY(kv_begin(by->node->kv, false, &t));
    return kept_read(by->node, t, shard, kept);
}

/* One step. *kept: what is kept afterwards. False: it failed. */
static bool drop_step(const struct worker *by, struct shard_id shard, const Pb__OpKeptDrop *drop,
                      struct housekeeping_kept *kept)
{
    enum err e = drop_and_read(by, shard, drop, kept);
    if (e != OK && e != ERR_UNAVAILABLE && e != ERR_NOT_LEADER) {
        log_warn("keep.drop",
                 "cannot delete the expunged messages that were kept for restoring; the deletion will be retried",
                 LOG_U64("shard", shard.v), LOG_ERR(e));
    }
    return e == OK;
}

static bool is_stopping(const bool *stop)
{
    return __atomic_load_n(stop, __ATOMIC_RELAXED);
}

static void drop_due(const struct worker *by, struct housekeeping_kept *kept, uint32_t n_shards, const bool *stop)
{
    Pb__OpKeptDrop drop = PB__OP_KEPT_DROP__INIT;
    drop.before_ms = cut_off(by->node);
    for (uint32_t i = 0; i < n_shards; i++) {
        for (unsigned steps = 0; steps < STEPS_MAX && kept[i].oldest_ms < drop.before_ms; steps++) {
            if (is_stopping(stop) || !drop_step(by, (struct shard_id){i}, &drop, &kept[i])) {
                break;
            }
        }
    }
}

static uint32_t oldest_shard(const struct housekeeping_kept *kept, uint32_t n_shards)
{
    uint32_t oldest = 0;
    for (uint32_t i = 1; i < n_shards; i++) {
        if (kept[i].oldest_ms < kept[oldest].oldest_ms) {
            oldest = i;
        }
    }
    return oldest;
}

/* On a full disk: drops the oldest messages that are kept in the shards that this node leads. */
static void drop_oldest(const struct worker *by, struct housekeeping_kept *kept, uint32_t n_shards, const bool *stop)
{
    Pb__OpKeptDrop drop = PB__OP_KEPT_DROP__INIT;
    drop.before_ms = UINT64_MAX;
    drop.messages = PRESSED_MESSAGES;
    drop.bytes = PRESSED_BYTES;
    for (unsigned steps = 0; steps < PRESSED_STEPS && !is_stopping(stop); steps++) {
        uint32_t i = oldest_shard(kept, n_shards);
        if (kept[i].oldest_ms == UINT64_MAX || !drop_step(by, (struct shard_id){i}, &drop, &kept[i])) {
            return;
        }
    }
}

static enum err drop_some(const struct worker *by, struct housekeeping_kept *kept, uint32_t n_shards, const bool *stop)
{
    TRY_ALLOC(kept);
    if (node_table_restoring(by->cluster->table)) {
        return OK;
    }
    TRY(kept_read_all(by->node, kept, n_shards));
    if (pressed(by->node)) {
        drop_oldest(by, kept, n_shards, stop);
    } else {
        drop_due(by, kept, n_shards, stop);
    }
    return OK;
}

void retention_tick(const struct worker *by, const bool *stop)
{
    const uint32_t n_shards = node_n_shards(by->node);
    struct housekeeping_kept *kept = mem_calloc(n_shards, sizeof(*kept));
    enum err e = drop_some(by, kept, n_shards, stop);
    if (e != OK) {
        log_warn("keep.look",
                 "cannot check whether expunged messages that are kept for restoring are due for deletion; the check "
                 "will be retried",
                 LOG_ERR(e));
    }
    mem_free(kept);
}

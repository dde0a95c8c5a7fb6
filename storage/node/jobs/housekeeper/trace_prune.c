#include "storage/node/jobs/housekeeper/trace_prune.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/schema/queue_admin.pb-c.h"
#include "storage/driver/trace_due.h"
#include "storage/node/jobs/propose_wait.h"

#define STEPS_MAX 25 /* a shard and tick: 50,000 rows, and a message has two or three */

/* Goes on to the first shard from *io_shard on that needs a step; ERR_NOTFOUND. */
static enum err find_overgrown(const struct worker *by, struct shard_id *io_shard)
{
    SCOPED_TXN(t);
    TRY(kv_begin(by->node->kv, false, &t));
    for (; io_shard->v < node_n_shards(by->node); io_shard->v++) {
        struct store s = {.t = t};
        bool due;
        if (worker_led_prefix(by, *io_shard, s.prefix) != OK) {
            continue;
        }
        TRY(trace_drop_due(&s, clock_wall_ms(by->node->clock), by->node->history_ms, by->node->history_bytes, &due));
        if (due) {
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

static enum err prune_next(const struct worker *by, struct shard_id *io_shard)
{
    TRY(find_overgrown(by, io_shard));
    struct proposal_spec spec = {.shard = *io_shard, .method = METHOD_TRACE_DROP};
    Pb__OpTraceDrop drop = PB__OP_TRACE_DROP__INIT;
    drop.before_ms = u64_minus(clock_wall_ms(by->node->clock), by->node->history_ms);
    drop.keep_bytes = by->node->history_bytes;
    return propose_op_and_wait(by, &spec, &drop.base);
}

/* One step in each shard that needs it. True: some were made, and none failed. */
static bool prune_round(const struct worker *by, const bool *stop)
{
    bool pruned = false;
    bool failed = false;
    for (struct shard_id shard = {0}; shard.v < node_n_shards(by->node) && !__atomic_load_n(stop, __ATOMIC_RELAXED);
         shard.v++) {
        enum err e = prune_next(by, &shard);
        if (e == OK) {
            pruned = true;
        } else if (e == ERR_UNAVAILABLE || e == ERR_NOT_LEADER) {
            failed = true;
        } else if (e != ERR_NOTFOUND) {
            failed = true;
            log_warn("trace.drop", "cannot delete old message traces; it will be retried", LOG_U64("shard", shard.v),
                     LOG_ERR(e));
        }
    }
    return pruned && !failed;
}

void trace_prune_tick(const struct worker *by, const bool *stop)
{
    for (unsigned steps = 0; steps < STEPS_MAX; steps++) {
        if (!prune_round(by, stop)) {
            return;
        }
    }
}

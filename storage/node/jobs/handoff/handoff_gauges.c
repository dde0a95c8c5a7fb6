#include "storage/node/jobs/handoff/handoff_gauges.h"

#include "proto/base/kv_scope.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "storage/apply/delivery/handoff_state.h"

#define SNAPSHOT_HANDOFFS 500 /* read in one snapshot, which keeps the store from reusing pages */
#define PAUSE_TIMES 50        /* as long as the count took */
#define PAUSE_MS_MAX 60000
#define STATE(name) PB__QUEUE_ITEM__STATE__##name

#define WAITING(var, state)                                                                                            \
    METRIC_GAUGE_L(var, "pillarbox_handoffs_waiting",                                                                  \
                   "Number of messages waiting for delivery to local mailboxes, by state. A message counts once for "  \
                   "each destination shard.",                                                                          \
                   "state=\"" state "\"")
#define OLDEST(var, state)                                                                                             \
    METRIC_GAUGE_L(var, "pillarbox_handoffs_oldest_seconds",                                                           \
                   "Time for which the oldest pending mail delivery between shards (handoff) has been due, by state.", \
                   "state=\"" state "\"")

WAITING(metric_due, "handoff");
WAITING(metric_scheduled, "scheduled");
WAITING(metric_held, "held");
WAITING(metric_quota, "quota");
OLDEST(metric_due_age, "handoff");
OLDEST(metric_quota_age, "quota");

struct counts {
    uint64_t wall_ms;
    int64_t handoffs[STATE(QUOTA) + 1];
    uint64_t age_ms[STATE(QUOTA) + 1];
};

/* Counts some handoffs behind *io_last. ERR_NOTFOUND: there are no more. ERR_UNAVAILABLE: another node leads. */
static enum err snapshot_count(const struct worker *by, struct shard_id shard, struct handoff_due *io_last,
                               struct counts *t)
{
    uint8_t prefix[5];
    SCOPED_BUF(op, SIZE_MAX / 2);
    TRY(worker_led_prefix(by, shard, prefix));
    SCOPED_TXN(txn);
    TRY(kv_begin(by->node->kv, false, &txn));
    for (unsigned i = 0; i < SNAPSHOT_HANDOFFS; i++) {
        buf_reset(&op);
        TRY(handoff_due_next(txn, prefix, io_last->index, io_last->slot, io_last, &op));
        const Pb__QueueItem__State state = handoff_state(io_last, shard, t->wall_ms);
        t->handoffs[state]++;
        t->age_ms[state] = u64_max(t->age_ms[state], u64_minus(t->wall_ms, io_last->entry_ms));
    }
    return OK;
}

/* A row that cannot be read ends the shard's count. The delivery of handoffs meets it too, and logs it. */
static void shard_count(const struct worker *by, struct shard_id shard, struct counts *t, const bool *stop)
{
    struct handoff_due last = {.index = 0};
    while (!__atomic_load_n(stop, __ATOMIC_RELAXED) && snapshot_count(by, shard, &last, t) == OK) {
    }
}

void handoff_gauges_tick(const struct worker *by, uint64_t *io_due_ms, const bool *stop)
{
    const uint64_t began_ms = clock_mono_ms(by->node->clock);
    struct counts t = {.wall_ms = clock_wall_ms(by->node->clock)};
    if (began_ms < *io_due_ms) {
        return;
    }
    for (struct shard_id shard = {1}; shard.v < node_n_shards(by->node); shard.v++) {
        shard_count(by, shard, &t, stop);
    }
    metric_set(&metric_due, t.handoffs[STATE(HANDOFF)]);
    metric_set(&metric_scheduled, t.handoffs[STATE(SCHEDULED)]);
    metric_set(&metric_held, t.handoffs[STATE(HELD)]);
    metric_set(&metric_quota, t.handoffs[STATE(QUOTA)]);
    metric_set(&metric_due_age, (int64_t)(t.age_ms[STATE(HANDOFF)] / 1000));
    metric_set(&metric_quota_age, (int64_t)(t.age_ms[STATE(QUOTA)] / 1000));
    *io_due_ms = began_ms + u64_min(PAUSE_TIMES * (clock_mono_ms(by->node->clock) - began_ms), PAUSE_MS_MAX);
}

#include "storage/node/jobs/growth/splits.h"

#include <stdio.h>

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/schema/growth.pb-c.h"
#include "proto/schema/queue.pb-c.h"
#include "storage/node/jobs/propose_wait.h"
#include "storage/queue/hold.h"

#define OP_BYTES 32

METRIC_GAUGE(metric_splits, "pillarbox_splits",
             "Number of shard splits in progress in the shards that this node leads.");
METRIC_COUNTER(metric_ended, "pillarbox_splits_total", "Number of shard splits that this node has completed.");
METRIC_COUNTER(metric_left_behind, "pillarbox_splits_left_behind_total",
               "Number of accounts that this node's shard splits could not move and left in their old shard.");

/* Queued mail moves with its account, and must not begin to leave by that. */
static enum err queue_stop_follows(const struct worker *by, const struct dir_split *split)
{
    Pb__OpQueueSwitch op = PB__OP_QUEUE_SWITCH__INIT;
    struct proposal_spec spec = {.shard = split->to, .method = METHOD_QUEUE_SWITCH};
    char reason[64];
    struct hold hold;
    struct store s;
    TRY(worker_led_prefix(by, split->from, s.prefix));
    TRY(volume_snapshot(by->node->volume, split->from, &s.t));
    enum err e = hold_get_switch(&s, &hold);
    kv_abort(s.t);
    if (e != OK || !hold.on) {
        return e;
    }
    snprintf(reason, sizeof(reason), "it was stopped in shard %u, whose accounts came here", split->from.v);
    op.stop = true;
    op.reason = reason;
    return propose_op_and_wait(by, &spec, &op.base);
}

static enum err step_read(const struct worker *by, struct splitter *sp, struct splitter_step *out)
{
    struct store s;
    SCOPED_TXN(t);
    TRY(worker_led_prefix(by, sp->split.from, s.prefix));
    TRY(volume_snapshot(by->node->volume, sp->split.from, &t));
    s.t = t;
    return splitter_next(sp, &s, clock_mono_ms(by->node->clock), out);
}

/* An account whose move does not begin is found by the next pass. */
static void moves_start(const struct worker *by, const struct dir_split *split, const struct splitter_step *step)
{
    uint8_t packed[SPLITTER_MOVES_MAX][OP_BYTES];
    struct propose_step steps[SPLITTER_MOVES_MAX];
    struct propose_wait wait;
    propose_wait_init(&wait);
    for (size_t i = 0; i < step->n; i++) {
        Pb__OpMoveStart op = PB__OP_MOVE_START__INIT;
        op.account = step->accounts[i].v;
        op.to = split->to.v;
        struct proposal_spec spec = {.shard = split->from,
                                     .account = step->accounts[i],
                                     .method = METHOD_MOVE_START,
                                     .op = slice_make(packed[i], pb__op_move_start__pack(&op, packed[i]))};
        propose_wait_add(by, &spec, &wait, &steps[i], NULL);
    }
    propose_wait_all(&wait);
    propose_wait_fini(&wait);
}

static enum err left_behind_log(const struct worker *by, const struct dir_split *split)
{
    struct shard_remaining remaining;
    struct store s;
    SCOPED_TXN(t);
    TRY(worker_led_prefix(by, split->from, s.prefix));
    TRY(volume_snapshot(by->node->volume, split->from, &t));
    s.t = t;
    TRY(shard_size_remaining(&s, split->first, split->last, split->stays, &remaining));
    for (size_t i = 0; i < remaining.n_left_behind; i++) {
        log_warn("split.left_behind",
                 "a shard split left an account in its old shard, because attempts to move the account blocked its "
                 "writes for too long",
                 LOG_U64("account", remaining.left_behind[i]), LOG_U64("shard", split->from.v));
    }
    metric_add(&metric_left_behind, (int64_t)remaining.n_left_behind);
    return OK;
}

static enum err split_end(const struct worker *by, const struct dir_split *split)
{
    Pb__OpSplitSet op = PB__OP_SPLIT_SET__INIT;
    Pb__Split ended;
    struct proposal_spec spec = {.shard = {0}, .method = METHOD_SPLIT_SET};
    dir_split_to(split, &ended);
    op.ended = &ended;
    return propose_op_and_wait(by, &spec, &op.base);
}

static enum err split_drive(const struct worker *by, struct split_run *r)
{
    const struct dir_split *split = &r->splitter.split;
    struct splitter_step step;
    if (!r->queue_checked) {
        TRY(queue_stop_follows(by, split));
        r->queue_checked = true;
    }
    TRY(step_read(by, &r->splitter, &step));
    moves_start(by, split, &step);
    if (step.state == SPLITTER_LEFT_SOME) {
        log_warn("split.waits", "a shard split has not moved some accounts yet; their moves will be retried",
                 LOG_U64("from", split->from.v), LOG_U64("to", split->to.v), LOG_U64("passes", r->splitter.passes));
    }
    if (step.state != SPLITTER_OVER) {
        return OK;
    }
    if (!r->told) {
        TRY(left_behind_log(by, split));
        r->told = true;
    }
    TRY(split_end(by, split));
    if (!r->over) {
        r->over = true;
        metric_inc(&metric_ended);
        log_info("split.done", "a shard split has finished", LOG_U64("from", split->from.v),
                 LOG_U64("to", split->to.v));
    }
    return OK;
}

static struct split_run run_of(const struct splits *s, const struct dir_split *split)
{
    struct split_run r = {.over = false};
    for (size_t i = 0; i < s->n; i++) {
        if (memcmp(&s->at[i].splitter.split, split, sizeof(*split)) == 0) {
            return s->at[i];
        }
    }
    splitter_init(&r.splitter, split);
    return r;
}

void splits_tick(struct splits *s, const struct worker *by, const struct dir_cluster *c)
{
    struct splits now = {.n = 0};
    for (uint32_t i = 0; i < c->growth.n_splits; i++) {
        const struct dir_split *split = &c->growth.splits[i];
        uint64_t term;
        if (split->to.v > c->shards || !volume_leads(by->node->volume, split->from, &term)) {
            continue;
        }
        struct split_run *r = &now.at[now.n++];
        *r = run_of(s, split);
        enum err e = split_drive(by, r);
        if (e != OK && e != ERR_UNAVAILABLE && e != ERR_NOT_LEADER) {
            log_warn("split.retry", "a step of a shard split failed and will be retried",
                     LOG_U64("from", split->from.v), LOG_ERR(e));
        }
    }
    *s = now;
    metric_set(&metric_splits, (int64_t)now.n);
}

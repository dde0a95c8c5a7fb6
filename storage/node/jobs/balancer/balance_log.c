#include "storage/node/jobs/balancer/balance_log.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/cluster/balance_words.h"

#define LINES_MAX 16 /* a round; further moves are counted by reason */

METRIC_COUNTER_L(metric_replicas, "pillarbox_balance_moves_total",
                 "Number of replica moves and leadership moves that the balancer has started on this node.",
                 "what=\"replica\"");
METRIC_COUNTER_L(metric_leaders, "pillarbox_balance_moves_total",
                 "Number of replica moves and leadership moves that the balancer has started on this node.",
                 "what=\"leader\"");
METRIC_GAUGE(metric_pending, "pillarbox_balance_moves_pending",
             "Number of replica moves and leadership moves that the balancer has in progress or planned. Reported by "
             "the directory shard's leader.");
METRIC_GAUGE(metric_blocked, "pillarbox_balance_blocked",
             "1 if no node has space for a replica, or if disk usage or leadership cannot be balanced. Reported by the "
             "directory shard's leader.");
METRIC_GAUGE(metric_stopped, "pillarbox_balance_stopped",
             "1 while balancing is stopped by `ctl balance stop`. Reported by the directory shard's leader.");
METRIC_GAUGE(metric_used, "pillarbox_cluster_used_bytes",
             "Bytes in use in the stores of all nodes. Reported by the directory shard's leader.");
METRIC_GAUGE(metric_capacity, "pillarbox_cluster_capacity_bytes",
             "Total capacity of the stores of all nodes. Reported by the directory shard's leader.");

static void gauges_set(const Pb__ReadBalanceResult *o, bool blocked)
{
    uint64_t used = 0;
    uint64_t capacity = 0;
    for (size_t i = 0; i < o->n_nodes; i++) {
        used += o->nodes[i]->used_bytes;
        capacity += o->nodes[i]->capacity_bytes;
    }
    metric_set(&metric_pending, o->all_moves);
    metric_set(&metric_blocked, blocked);
    metric_set(&metric_stopped, o->stopped);
    metric_set(&metric_used, (int64_t)used);
    metric_set(&metric_capacity, (int64_t)capacity);
}

void balance_log_reset(struct balance_log *l)
{
    static const Pb__ReadBalanceResult nothing = PB__READ_BALANCE_RESULT__INIT;
    *l = (struct balance_log){.obstacles = 0};
    metric_register(&metric_replicas);
    metric_register(&metric_leaders);
    gauges_set(&nothing, false);
}

void balance_log_moves(const struct round *r)
{
    uint64_t further[PB__MOVE_REASON__MOVE_LOAD + 1] = {0};
    for (size_t i = 0; i < r->n_begun; i++) {
        const Pb__BalanceMove *m = r->begun[i];
        metric_inc(m->leader ? &metric_leaders : &metric_replicas);
        if (i >= LINES_MAX) {
            further[m->reason]++;
            continue;
        }
        log_info("balance.move", "the balancer has started to move a shard's replica or leadership to another node",
                 LOG_STR("what", m->leader ? "leader" : "replica"), LOG_U64("shard", m->shard),
                 LOG_U64("from", m->from), LOG_U64("to", m->to), LOG_U64("bytes", m->bytes),
                 LOG_STR("reason", balance_reason_words(m->reason).name));
    }
    for (unsigned reason = 0; reason <= PB__MOVE_REASON__MOVE_LOAD; reason++) {
        if (further[reason] > 0) {
            log_info("balance.moves", "the balancer has started further moves that are not logged individually",
                     LOG_U64("moves", further[reason]), LOG_STR("reason", balance_reason_words(reason).name));
        }
    }
}

/* Nodes that are down have alerts of their own, and one busy shard is no fault. */
static bool needs_operator(Pb__Obstacle what)
{
    return what == PB__OBSTACLE__OBSTACLE_NO_ROOM || what == PB__OBSTACLE__OBSTACLE_FILL ||
           what == PB__OBSTACLE__OBSTACLE_LEADERS;
}

void balance_log_state(struct balance_log *l, const Pb__ReadBalanceResult *overview)
{
    unsigned obstacles = 0;
    for (size_t i = 0; i < overview->n_obstacles; i++) {
        const Pb__BalanceObstacle *o = overview->obstacles[i];
        if (!needs_operator(o->what)) {
            continue;
        }
        obstacles |= 1u << o->what;
        if ((l->obstacles & 1u << o->what) == 0) {
            const struct balance_words words = balance_obstacle_words(o->what);
            log_warn("balance.blocked", "the cluster cannot be balanced", LOG_STR("reason", words.name),
                     LOG_STR("why", words.text), LOG_U64("node", o->node), LOG_U64("shard", o->shard));
        }
    }
    if (l->moves && overview->all_moves == 0 && !overview->busy) {
        log_info("balance.done", "no balancing move is in progress or planned");
        l->moves = false;
    }
    l->moves = l->moves || overview->all_moves > 0;
    l->obstacles = obstacles;
    gauges_set(overview, obstacles != 0);
}

#include "deploy/program/verbs/cluster/balance.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/ctl/ctl_out.h"
#include "proto/base/minmax.h"
#include "proto/rpc/balance_words.h"

static const char *state_of(const Pb__ReadBalanceResult *b)
{
    if (b->busy || b->all_moves > 0) {
        return "moving";
    }
    if (b->stopped) {
        return "stopped";
    }
    if (b->n_obstacles > 0) {
        return "blocked";
    }
    return "even";
}

static void node_print(struct verb *v, const Pb__BalanceNode *n)
{
    const double fill = 100 * (double)n->used_bytes / (double)u64_max(n->capacity_bytes, 1);
    CTL_ROW(v, {CTL_NUMBER("node", n->node)},
            {CTL_NUMBER("fill_percent", (uint64_t)(fill + 0.5)), .before = "\tfill=", .title = "fill %",
             .none = !n->reported},
            {CTL_BYTES("used_bytes", n->used_bytes), .before = "\tused=", .title = "used", .none = !n->reported},
            {CTL_BYTES("capacity_bytes", n->capacity_bytes), .before = "\tcapacity=", .title = "capacity",
             .none = !n->reported},
            {CTL_NUMBER("replicas", n->replicas), .before = "\treplicas="},
            {CTL_NUMBER("leaders", n->leaders), .before = "\tleaders="},
            {CTL_NUMBER("requests_per_minute", n->requests), .before = "\trequests/min=", .title = "requests/min"});
}

static void move_print(struct verb *v, const Pb__BalanceMove *m)
{
    const struct balance_words why = balance_reason_words(m->reason);
    CTL_ROW(v, {CTL_NUMBER("shard", m->shard)}, {CTL_TEXT("what", m->leader ? "leader" : "replica")},
            {CTL_NUMBER("from", m->from), .before = "\tfrom=", .none = m->from == 0},
            {CTL_NUMBER("to", m->to), .before = "\tto=", .none = m->to == 0},
            {CTL_BYTES("bytes", m->bytes), .before = "\tbytes=", .title = "size"},
            {CTL_TEXT("state", m->waits ? "planned" : "begun")}, {CTL_TEXT("reason", why.name)},
            {CTL_TEXT("why", why.text)});
}

static void obstacle_print(struct verb *v, const Pb__BalanceObstacle *o)
{
    const struct balance_words why = balance_obstacle_words(o->what);
    const bool of_shard = o->what == PB__OBSTACLE__OBSTACLE_SHARD_SILENT || o->what == PB__OBSTACLE__OBSTACLE_NO_ROOM;
    CTL_ROW(v, {CTL_TEXT("reason", why.name)}, {CTL_NUMBER("node", o->node), .before = "\tnode=", .none = o->node == 0},
            {CTL_NUMBER("shard", o->shard), .before = "\tshard=", .none = !of_shard}, {CTL_TEXT("why", why.text)});
}

static void balance_print(struct verb *v, const Pb__ReadBalanceResult *b)
{
    ctl_out_object(v);
    CTL_FIELDS(v, {CTL_TEXT("state", state_of(b))}, {CTL_BOOL("stopped", b->stopped)},
               {CTL_NUMBER("pending", b->all_moves)});
    ctl_out_list(v, "nodes");
    for (size_t i = 0; i < b->n_nodes; i++) {
        node_print(v, b->nodes[i]);
    }
    ctl_out_end(v);
    ctl_out_list(v, "moves");
    for (size_t i = 0; i < b->n_moves; i++) {
        move_print(v, b->moves[i]);
    }
    ctl_out_end(v);
    ctl_out_list(v, "obstacles");
    for (size_t i = 0; i < b->n_obstacles; i++) {
        obstacle_print(v, b->obstacles[i]);
    }
    ctl_out_end(v);
    ctl_out_end(v);
}

static int balance_status_run(struct verb *v, int argc, char **argv)
{
    const Pb__ReadBalance req = PB__READ_BALANCE__INIT;
    const Pb__ReadBalanceResult *b;
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = verb_balance_read(v, &req, &b);
    if (e != OK) {
        return old_level_fail("balance status", "", e);
    }
    balance_print(v, b);
    return 0;
}

VERB(balance_status) = {
    .name = "balance status",
    .old_args = "[--json]",
    .help = "show each node's fill, replicas, leaders and load, the moves that are planned or under way and why, and "
            "what keeps the cluster from being evened out",
    .old_run = balance_status_run,
};

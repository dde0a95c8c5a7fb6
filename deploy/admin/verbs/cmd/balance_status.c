#include "deploy/admin/verbs/cluster/balance.h"
#include "proto/base/minmax.h"
#include "proto/cluster/balance_words.h"

static const struct verb_cell node_cells[] = {
    {"node", CELL_NUMBER, "its id"},
    {"fill_percent", CELL_NUMBER, "of its capacity", .before = "\tfill=", .title = "fill %"},
    {"used_bytes", CELL_BYTES, "of its store", .before = "\tused=", .title = "used"},
    {"capacity_bytes", CELL_BYTES, "what its store can grow to", .before = "\tcapacity=", .title = "capacity"},
    {"replicas", CELL_NUMBER, "that it has", .before = "\treplicas="},
    {"leaders", CELL_NUMBER, "shards that it leads", .before = "\tleaders="},
    {"requests_per_minute", CELL_NUMBER, "to these shards", .before = "\trequests/min=", .title = "requests/min"},
    {NULL},
};

static const struct verb_cell move_cells[] = {
    {"shard", CELL_NUMBER, "0 is the directory"},
    {"what", CELL_TEXT, "leader or replica"},
    {"from", CELL_NUMBER, "the node that gives it up", .before = "\tfrom="},
    {"to", CELL_NUMBER, "the node that gets it", .before = "\tto="},
    {"bytes", CELL_BYTES, "the shard's size", .before = "\tbytes=", .title = "size"},
    {"state", CELL_TEXT, "planned or begun"},
    {"reason", CELL_TEXT, "in one word"},
    {"why", CELL_TEXT, "in a sentence"},
    {NULL},
};

static const struct verb_cell obstacle_cells[] = {
    {"reason", CELL_TEXT, "in one word"},
    {"node", CELL_NUMBER, "that it is about", .before = "\tnode="},
    {"shard", CELL_NUMBER, "that it is about", .before = "\tshard="},
    {"why", CELL_TEXT, "in a sentence"},
    {NULL},
};

static const struct verb_cell balance_status_fields[] = {
    {"state", CELL_TEXT, "moving, stopped, blocked or even"},
    {"stopped", CELL_BOOL, "by `balance stop`"},
    {"pending", CELL_NUMBER, "moves that are planned or under way"},
    {"nodes", CELL_LIST, "the members", .cells = node_cells},
    {"moves", CELL_LIST, "the first of the pending moves", .cells = move_cells},
    {"obstacles", CELL_LIST, "what keeps the cluster from being evened out", .cells = obstacle_cells},
    {NULL},
};

static const char *balance_state(const Pb__ReadBalanceResult *b)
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

static void balance_node_row(struct verb *v, const Pb__BalanceNode *n)
{
    const double fill = 100 * (double)n->used_bytes / (double)u64_max(n->capacity_bytes, 1);
    VERB_ROW(v, {"node", .number = n->node}, {"fill_percent", .number = (uint64_t)(fill + 0.5), .none = !n->reported},
             {"used_bytes", .number = n->used_bytes, .none = !n->reported},
             {"capacity_bytes", .number = n->capacity_bytes, .none = !n->reported}, {"replicas", .number = n->replicas},
             {"leaders", .number = n->leaders}, {"requests_per_minute", .number = n->requests});
}

static void move_row(struct verb *v, const Pb__BalanceMove *m)
{
    const struct balance_words why = balance_reason_words(m->reason);
    VERB_ROW(v, {"shard", .number = m->shard}, {"what", .text = m->leader ? "leader" : "replica"},
             {"from", .number = m->from, .none = m->from == 0}, {"to", .number = m->to, .none = m->to == 0},
             {"bytes", .number = m->bytes}, {"state", .text = m->waits ? "planned" : "begun"},
             {"reason", .text = why.name}, {"why", .text = why.text});
}

static void obstacle_row(struct verb *v, const Pb__BalanceObstacle *o)
{
    const struct balance_words why = balance_obstacle_words(o->what);
    const bool of_shard = o->what == PB__OBSTACLE__OBSTACLE_SHARD_SILENT || o->what == PB__OBSTACLE__OBSTACLE_NO_ROOM;
    VERB_ROW(v, {"reason", .text = why.name}, {"node", .number = o->node, .none = o->node == 0},
             {"shard", .number = o->shard, .none = !of_shard}, {"why", .text = why.text});
}

static enum err balance_status_run(struct verb *v)
{
    const Pb__ReadBalance req = PB__READ_BALANCE__INIT;
    const Pb__ReadBalanceResult *b;
    TRY(verb_balance_read(v, &req, &b));
    VERB_FIELDS(v, {"state", .text = balance_state(b)}, {"stopped", .flag = b->stopped},
                {"pending", .number = b->all_moves});
    verb_list(v, "nodes");
    for (size_t i = 0; i < b->n_nodes; i++) {
        balance_node_row(v, b->nodes[i]);
    }
    verb_list(v, "moves");
    for (size_t i = 0; i < b->n_moves; i++) {
        move_row(v, b->moves[i]);
    }
    verb_list(v, "obstacles");
    for (size_t i = 0; i < b->n_obstacles; i++) {
        obstacle_row(v, b->obstacles[i]);
    }
    return OK;
}

VERB(balance_status) = {
    .name = "balance status",
    .group = GROUP_CLUSTER,
    .help = "show each node's fill, replicas, leaders and load, the moves that are planned or under way and why, and "
            "what keeps the cluster from being evened out",
    .fields = balance_status_fields,
    .forms = FORMS_ALL,
    .run = balance_status_run,
    .route = "GET /v1/balance",
};

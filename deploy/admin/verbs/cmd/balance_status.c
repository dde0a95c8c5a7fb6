#include "deploy/admin/verbs/cluster/balance.h"
#include "proto/base/minmax.h"
#include "proto/cluster/balance_words.h"

static const struct verb_cell node_cells[] = {
    {"node", CELL_NUMBER, "Id of the storage node."},
    {"fill_percent", CELL_NUMBER, "Percentage of the node's capacity that is in use.",
     .before = "\tfill=", .title = "fill %"},
    {"used_bytes", CELL_BYTES, "Space used in the node's mail store.", .before = "\tused=", .title = "used"},
    {"capacity_bytes", CELL_BYTES, "Maximum size to which the node's mail store can grow.",
     .before = "\tcapacity=", .title = "capacity"},
    {"replicas", CELL_NUMBER, "Number of replicas stored on the node.", .before = "\treplicas="},
    {"leaders", CELL_NUMBER, "Number of shards that the node leads.", .before = "\tleaders="},
    {"requests_per_minute", CELL_NUMBER, "Number of requests per minute to the shards that the node leads.",
     .before = "\trequests/min=", .title = "requests/min"},
    {NULL},
};

static const struct verb_cell move_cells[] = {
    {"shard", CELL_NUMBER,
     "Number of the shard whose leader or replica is moved. Shard 0 is the directory of domains and users."},
    {"what", CELL_TEXT,
     "What the balancer moves from one node to another: `leader` (a shard's leadership) or `replica`."},
    {"from", CELL_NUMBER, "Id of the node that the leadership or replica is moved from.", .before = "\tfrom="},
    {"to", CELL_NUMBER, "Id of the node that the leadership or replica is moved to.", .before = "\tto="},
    {"bytes", CELL_BYTES, "Size of the shard.", .before = "\tbytes=", .title = "size"},
    {"state", CELL_TEXT, "State of the balancing move: `planned` or `begun`."},
    {"reason", CELL_TEXT, "Reason why the balancer moves this leader or replica, as a single keyword."},
    {"why", CELL_TEXT, "Reason why the balancer moves this leader or replica, as a sentence."},
    {NULL},
};

static const struct verb_cell obstacle_cells[] = {
    {"reason", CELL_TEXT, "Reason why balancing is blocked, as a single keyword."},
    {"node", CELL_NUMBER, "Id of the node that this obstacle to balancing concerns, if any.", .before = "\tnode="},
    {"shard", CELL_NUMBER, "Number of the shard that this obstacle to balancing concerns, if any.",
     .before = "\tshard="},
    {"why", CELL_TEXT, "Reason why balancing is blocked, as a sentence."},
    {NULL},
};

static const struct verb_cell balance_status_fields[] = {
    {"state", CELL_TEXT, "State of cluster balancing: moving, stopped, blocked or even (balanced)."},
    {"stopped", CELL_BOOL, "Whether balancing has been stopped with `balance stop`."},
    {"pending", CELL_NUMBER, "Number of moves of leaders and replicas that are planned or in progress."},
    {"nodes", CELL_LIST, "Storage nodes that are members of the cluster, with their usage and load.",
     .cells = node_cells},
    {"moves", CELL_LIST,
     "Moves of leaders and replicas that are planned or in progress. If there are many, only the first ones are "
     "listed.",
     .cells = move_cells},
    {"obstacles", CELL_LIST, "Conditions that prevent the cluster from being balanced.", .cells = obstacle_cells},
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
    .help = "show each node's disk usage, replicas, leaders and load, the planned and running moves with their "
            "reasons, and anything that prevents the cluster from being balanced",
    .fields = balance_status_fields,
    .forms = FORMS_ALL,
    .run = balance_status_run,
    .route = "GET /v1/balance",
};

#include <inttypes.h>

#include "deploy/admin/verbs/cluster/damage.h"
#include "deploy/admin/verbs/cluster/risk.h"
#include "deploy/admin/verbs/health/io_backends.h"
#include "proto/base/minmax.h"
#include "proto/cluster/level.h"

static const struct verb_param cluster_status_params[] = {
    {"shards", PARAM_FLAG, PARAM_OPTION, "Also list the leader of each shard."},
    {NULL},
};

static const struct verb_cell cluster_status_node_cells[] = {
    {"node", CELL_NUMBER, "Id of the storage node.", .before = "node "},
    {"state", CELL_TEXT,
     "State of the node: `member`, `draining`, `down`, `away` (down for so long that its replicas are replaced), "
     "`waiting` or `removed`."},
    {"leads", CELL_NUMBER, "Number of shards that the node leads.", .before = "\tleads="},
    {"peer", CELL_TEXT, "Address at which other storage nodes connect to this node.", .before = "\tpeer="},
    {"rpc", CELL_TEXT, "Address at which the node accepts RPC requests.", .before = "\trpc="},
    {"events", CELL_TEXT, "Address at which the node notifies frontends of changes to accounts.",
     .before = "\tevents="},
    {"disk", CELL_TEXT, "Set to \"full\" if the node's disk is full. Otherwise absent.",
     .before = "\tdisk=", .optional = true},
    {"clock", CELL_TEXT, "Offset of the node's clock, such as +2.5s. Present only if the clock is out of sync.",
     .before = "\tclock=", .optional = true},
    {"damage", CELL_TEXT,
     "Condition of the node's worst replica: repairing, rebuilding, damaged or disputed. Absent if all of its replicas "
     "are healthy.",
     .before = "\tdamage=", .optional = true},
    {NULL},
};

static const struct verb_cell pin_cells[] = {
    {"shard", CELL_NUMBER,
     "Number of a shard that an operator has pinned to specific nodes, overriding automatic placement.",
     .before = "pin\tshard=", .title = "pinned shard"},
    {"nodes", CELL_NUMBERS, "Ids of the nodes that an operator has chosen to store the shard's voting replicas.",
     .before = "\tnodes=", .optional = true},
    {"leader", CELL_NUMBER, "Id of the node that an operator has chosen to lead the shard.",
     .before = "\tleader=", .optional = true},
    {NULL},
};

static const struct verb_cell risk_cells[] = {
    {"kind", CELL_TEXT, "Type of failure domain: zone or host.", .before = "loss of ", .title = "loss of"},
    {"name", CELL_TEXT, "Name of the zone or host. An empty name stands for all nodes whose zone or host is not set.",
     .before = " "},
    {"shards", CELL_NUMBER,
     "Number of shards that have a quorum of replicas now, but would lose that quorum if this zone or host failed.",
     .before = "\twould_stop=", .title = "would stop"},
    {NULL},
};

static const struct verb_cell leader_cells[] = {
    {"shard", CELL_NUMBER, "Number of the shard. Shard 0 is the directory of domains and users.", .before = "shard "},
    {"leader", CELL_NUMBER, "Id of the node that leads the shard. 0 means that no leader is known.",
     .before = "\tleader="},
    {"term", CELL_NUMBER, "Current Raft term of the shard.", .before = "\tterm="},
    {NULL},
};

static const struct verb_cell cluster_status_fields[] = {
    {"cluster", CELL_TEXT, "Id of the cluster."},
    {"node", CELL_NUMBER,
     "Id of the node that answered the request. The result reflects that node's view of the cluster.",
     .title = "node that answers"},
    {"shards", CELL_NUMBER, "Number of shards, including the directory shard (shard 0)."},
    {"led", CELL_NUMBER, "Number of shards that have a leader."},
    {"level", CELL_NUMBER,
     "Feature level of the cluster: the version of formats and operations that all nodes support."},
    {"program_level", CELL_NUMBER,
     "Highest feature level (version of formats and operations) that the software on the answering node supports."},
    {"replicas", CELL_NUMBER,
     "Configured number of replicas per shard. Shards have fewer replicas if the cluster has fewer nodes."},
    {"restoring", CELL_BOOL,
     "Whether a restore from backup is unfinished. If true, the cluster does not serve any clients."},
    {"nodes", CELL_LIST, "Storage nodes that are registered in the cluster.", .cells = cluster_status_node_cells},
    {"pins", CELL_LIST,
     "Shards that an operator has assigned (pinned) to specific nodes, overriding automatic placement.",
     .cells = pin_cells},
    {"at_risk", CELL_LIST,
     "For each zone and host, the number of shards that would lose their quorum if that zone or host failed. Absent "
     "while the numbers are not known.",
     .cells = risk_cells},
    {"leaders", CELL_LIST, "Leader of each shard. Present only if the parameter `shards` is given.",
     .cells = leader_cells},
    {"io_backends", CELL_LIST,
     "I/O backend (io_uring or epoll) of each running Pillarbox process that reports to the node that answered. Absent "
     "if that node does not list the processes.",
     .cells = io_backend_cells},
    {NULL},
};

static size_t shards_led_by(const Pb__ReadMapResult *map, uint64_t node)
{
    size_t n = 0;
    for (size_t i = 0; i < map->n_leaders; i++) {
        n += map->leaders[i] == node;
    }
    return n;
}

static void cluster_hex(const Pb__ReadMapResult *map, char out[33])
{
    struct u128 id = {{0}};
    if (map->cluster_id.len == sizeof(id.b)) {
        memcpy(id.b, map->cluster_id.data, sizeof(id.b));
    }
    u128_hex(&id, out);
}

static void head_give(struct verb *v, const Pb__ReadMapResult *map)
{
    char hex[33];
    const size_t led = map->n_leaders - shards_led_by(map, 0);
    const uint32_t level = u32_max(map->cluster == NULL ? 0 : map->cluster->level, LEVEL_FIRST);
    const uint32_t known = u32_max(map->level, LEVEL_FIRST);
    cluster_hex(map, hex);
    if (verb_form(v) != FORM_LINES) {
        VERB_FIELDS(v, {"cluster", .text = hex}, {"node", .number = map->node}, {"shards", .number = map->n_leaders},
                    {"led", .number = led}, {"level", .number = level}, {"program_level", .number = known},
                    {"replicas", .number = verb_replicas(map)}, {"restoring", .flag = verb_is_restoring(map)});
        return;
    }
    verb_say(v, "cluster  %s\nanswers  node %" PRIu64 ", leads %zu\nshards   %zu, led %zu", hex, map->node,
             shards_led_by(map, map->node), map->n_leaders, led);
    verb_say(v, "level    %u (node %" PRIu64 "'s program knows %u)\nreplicas %u", level, map->node, known,
             verb_replicas(map));
    if (verb_is_restoring(map) && verb_failover(map) != PB__FAILOVER_STATE__FAILOVER_NONE) {
        verb_say(v, "closed   the cluster %s, and serves nobody", verb_closed_text(map));
    } else if (verb_is_restoring(map)) {
        verb_say(v, "restore  not complete: the cluster serves nobody until `restore` has ended");
    }
}

static Pb__ReplicaHealth worst_damage(const Pb__ReadMapResult *map)
{
    Pb__ReplicaHealth worst = PB__REPLICA_HEALTH__REPLICA_SOUND;
    for (size_t i = 0; i < map->n_states; i++) {
        if (map->states[i]->damage > worst) {
            worst = map->states[i]->damage;
        }
    }
    return worst;
}

/* A single server has no line in the list of nodes. */
static enum err single_damage_say(struct verb *v, Pb__ReplicaHealth *io_worst)
{
    struct verb_unsound unsound;
    TRY(verb_unsound_find(v, &unsound));
    for (size_t i = 0; unsound.n > 0 && i < unsound.nodes[0]->n_unsound; i++) {
        if (unsound.nodes[0]->unsound[i]->health > *io_worst) {
            *io_worst = unsound.nodes[0]->unsound[i]->health;
        }
    }
    if (*io_worst != PB__REPLICA_HEALTH__REPLICA_SOUND && verb_form(v) == FORM_LINES) {
        verb_say(v, "damage   %s", verb_health_name(*io_worst));
    }
    return OK;
}

static void nodes_list(struct verb *v, const Pb__ReadMapResult *map)
{
    const unsigned without_damage = worst_damage(map) == PB__REPLICA_HEALTH__REPLICA_SOUND ? FORM_TABLE : 0;
    verb_list(v, "nodes");
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *r = map->nodes[i];
        VERB_ROW(v, {"node", .number = r->node}, {"state", .text = verb_node_state(map, r)},
                 {"leads", .number = shards_led_by(map, r->node)}, {"peer", .text = r->peer}, {"rpc", .text = r->rpc},
                 {"events", .text = r->events}, {"disk", .text = verb_node_disk(map, r)},
                 {"clock", .text = verb_node_clock(&v->arena, map, r)},
                 {"damage", .text = verb_health_name(verb_node_damage(map, r)), .hidden = without_damage});
    }
}

static void pins_list(struct verb *v, const Pb__ReadMapResult *map)
{
    verb_list(v, "pins");
    for (size_t i = 0; i < map->n_pins; i++) {
        const Pb__ShardRow *pin = map->pins[i];
        VERB_ROW(v, {"shard", .number = pin->shard}, {"nodes", .numbers = pin->nodes, .n = pin->n_nodes},
                 {"leader", .number = pin->leader, .none = pin->leader == 0});
    }
}

static void domains_list(struct verb *v, const char *kind, const struct failure_domains *domains)
{
    for (const struct failure_domain *d = domains->at; d < domains->at + domains->n; d++) {
        VERB_ROW(v, {"kind", .text = kind}, {"name", .text = d->name, .shown = d->name[0] == '\0' ? "(unnamed)" : NULL},
                 {"shards", .number = d->shards});
    }
}

static void risks_list(struct verb *v, const Pb__ReadMapResult *map)
{
    struct shards_at_risk risk;
    if (verb_shards_at_risk(v, map, &risk) == OK) {
        verb_list(v, "at_risk");
        domains_list(v, "zone", &risk.zones);
        domains_list(v, "host", &risk.hosts);
    } else if (verb_form(v) == FORM_LINES) {
        verb_say(v, "loss of a zone or host: the directory's leader does not say what it would stop");
    }
}

static void leaders_list(struct verb *v, const Pb__ReadMapResult *map)
{
    verb_list(v, "leaders");
    for (size_t i = 0; i < map->n_leaders; i++) {
        VERB_ROW(v, {"shard", .number = i}, {"leader", .number = map->leaders[i]},
                 {"term", .number = i < map->n_terms ? map->terms[i] : 0});
    }
}

static enum err cluster_status_run(struct verb *v)
{
    const Pb__ReadMapResult *map;
    TRY(verb_map(v, &map));
    Pb__ReplicaHealth worst = worst_damage(map);
    head_give(v, map);
    if (map->n_states == 0) {
        TRY(single_damage_say(v, &worst));
    }
    nodes_list(v, map);
    pins_list(v, map);
    risks_list(v, map);
    if (verb_given(v, "shards")) {
        leaders_list(v, map);
    }
    io_backends_show(v, 9);
    if (shards_led_by(map, 0) > 0 || verb_nodes_down(map) > 0 ||
        (verb_is_restoring(map) && verb_failover(map) != PB__FAILOVER_STATE__FAILOVER_STANDBY_SITE) ||
        worst > PB__REPLICA_HEALTH__REPLICA_REPAIRING) {
        return verb_end_unhealthy(v, ERR_UNAVAILABLE);
    }
    return OK;
}

VERB(cluster_status) = {
    .name = "cluster status",
    .group = GROUP_CLUSTER,
    .help = "show the nodes and shard leaders as seen by the node that answers (exit status 1 if a shard has no "
            "leader, or a node is down or damaged)",
    .summary = "show the nodes and shard leaders as seen by the node that answers",
    .params = cluster_status_params,
    .fields = cluster_status_fields,
    .forms = FORMS_ALL,
    .run = cluster_status_run,
    .route = "GET /v1/cluster",
    .traits = VERB_WITHOUT_MAJORITY,
};

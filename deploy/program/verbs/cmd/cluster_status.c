#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/ctl/ctl_out.h"
#include "proto/base/minmax.h"
#include "proto/rpc/level.h"

static size_t cluster_status_leads(const Pb__ReadMapResult *map, uint64_t node)
{
    size_t n = 0;
    for (size_t i = 0; i < map->n_leaders; i++) {
        n += map->leaders[i] == node;
    }
    return n;
}

static uint64_t term(const Pb__ReadMapResult *map, size_t shard)
{
    if (shard < map->n_terms) {
        return map->terms[shard];
    }
    return 0;
}

static void cluster_hex(const Pb__ReadMapResult *map, char out[33])
{
    struct u128 id = {{0}};
    if (map->cluster_id.len == sizeof(id.b)) {
        memcpy(id.b, map->cluster_id.data, sizeof(id.b));
    }
    u128_hex(&id, out);
}

static uint32_t level_of(const Pb__ReadMapResult *map)
{
    return u32_max(map->cluster == NULL ? 0 : map->cluster->level, LEVEL_FIRST);
}

static void head_print(struct verb *v, const Pb__ReadMapResult *map)
{
    char hex[33];
    size_t led = map->n_leaders - cluster_status_leads(map, 0);
    uint32_t known = u32_max(map->level, LEVEL_FIRST);
    cluster_hex(map, hex);
    if (ctl_out_form(v) == CTL_LINES) {
        printf("cluster  %s\nanswers  node %" PRIu64 ", leads %zu\nshards   %zu, led %zu\n", hex, map->node,
               cluster_status_leads(map, map->node), map->n_leaders, led);
        printf("level    %u (node %" PRIu64 "'s program knows %u)\nreplicas %u\n", level_of(map), map->node, known,
               verb_replicas(map));
        if (verb_is_restoring(map)) {
            printf("restore  not complete: the cluster serves nobody until `restore` has ended\n");
        }
        return;
    }
    CTL_FIELDS(v, {CTL_TEXT("cluster", hex)}, {CTL_NUMBER("node", map->node), .title = "node that answers"},
               {CTL_NUMBER("shards", map->n_leaders)}, {CTL_NUMBER("led", led)}, {CTL_NUMBER("level", level_of(map))},
               {CTL_NUMBER("program_level", known)}, {CTL_NUMBER("replicas", verb_replicas(map))},
               {CTL_BOOL("restoring", verb_is_restoring(map))});
}

static void nodes_print(struct verb *v, const Pb__ReadMapResult *map)
{
    ctl_out_list(v, "nodes");
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *r = map->nodes[i];
        CTL_ROW(v, {CTL_NUMBER("node", r->node), .before = "node "}, {CTL_TEXT("state", verb_node_state(map, r))},
                {CTL_NUMBER("leads", cluster_status_leads(map, r->node)), .before = "\tleads="},
                {CTL_TEXT("peer", r->peer), .before = "\tpeer="}, {CTL_TEXT("rpc", r->rpc), .before = "\trpc="},
                {CTL_TEXT("events", r->events), .before = "\tevents="},
                {CTL_TEXT("disk", verb_node_disk(map, r)), .before = "\tdisk=", .optional = true},
                {CTL_TEXT("clock", verb_node_clock(&v->arena, map, r)), .before = "\tclock=", .optional = true});
    }
    ctl_out_end(v);
}

static void pins_print(struct verb *v, const Pb__ReadMapResult *map)
{
    ctl_out_list(v, "pins");
    for (size_t i = 0; i < map->n_pins; i++) {
        const Pb__ShardRow *pin = map->pins[i];
        CTL_ROW(v, {CTL_NUMBER("shard", pin->shard), .before = "pin\tshard=", .title = "pinned shard"},
                {CTL_NUMBERS("nodes", pin->nodes, pin->n_nodes), .before = "\tnodes=", .optional = true},
                {CTL_NUMBER("leader", pin->leader), .before = "\tleader=", .none = pin->leader == 0, .optional = true});
    }
    ctl_out_end(v);
}

static void leaders_print(struct verb *v, const Pb__ReadMapResult *map)
{
    ctl_out_list(v, "leaders");
    for (size_t i = 0; i < map->n_leaders; i++) {
        CTL_ROW(v, {CTL_NUMBER("shard", i), .before = "shard "},
                {CTL_NUMBER("leader", map->leaders[i]), .before = "\tleader="},
                {CTL_NUMBER("term", term(map, i)), .before = "\tterm="});
    }
    ctl_out_end(v);
}

static int cluster_status_run(struct verb *v, int argc, char **argv)
{
    const Pb__ReadMapResult *map;
    bool shards = ctl_flag(&argc, argv, "--shards");
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = verb_map(v, &map);
    if (e != OK) {
        return old_fail("cluster status", "", e);
    }
    ctl_out_object(v);
    head_print(v, map);
    nodes_print(v, map);
    pins_print(v, map);
    if (shards) {
        leaders_print(v, map);
    }
    ctl_out_end(v);
    if (cluster_status_leads(map, 0) == 0 && verb_nodes_down(map) == 0 && !verb_is_restoring(map)) {
        return 0;
    }
    return 1;
}

VERB(cluster_status) = {
    .name = "cluster status",
    .old_args = "[--shards] [--json]",
    .help =
        "show nodes and leaders as the asked node sees them (exit status 1 if a shard has no leader or a node is down)",
    .old_run = cluster_status_run,
};

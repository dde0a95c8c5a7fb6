#include "deploy/program/verbs/cluster/nodes.h"
#include "deploy/program/ctl/ctl_out.h"
#include "storage/directory/nodes.h"

static void node_list_print(struct verb *v, const Pb__ReadMapResult *map, const Pb__NodeRow *r)
{
    const char *host = dir_node_host(r);
    CTL_ROW(v, {CTL_NUMBER("node", r->node)}, {CTL_TEXT("state", verb_node_state(map, r))},
            {CTL_TEXT("peer", r->peer), .before = "\tpeer="}, {CTL_TEXT("rpc", r->rpc), .before = "\trpc="},
            {CTL_TEXT("events", r->events), .before = "\tevents="},
            {CTL_TEXT("zone", dir_node_zone(r)), .before = "\tzone="},
            {CTL_TEXT("disk", verb_node_disk(map, r)), .before = "\tdisk=", .optional = true},
            {CTL_TEXT("clock", verb_node_clock(&v->arena, map, r)), .before = "\tclock=", .optional = true},
            {CTL_TEXT("host", host[0] == '\0' ? NULL : host), .before = "\thost=", .optional = true});
}

static int node_list_run(struct verb *v, int argc, char **argv)
{
    const Pb__ReadMapResult *map;
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = verb_map(v, &map);
    if (e != OK) {
        return old_fail("node list", "", e);
    }
    ctl_out_list(v, NULL);
    for (size_t i = 0; i < map->n_nodes; i++) {
        node_list_print(v, map, map->nodes[i]);
    }
    ctl_out_end(v);
    return 0;
}

VERB(node_list) = {
    .name = "node list",
    .old_args = "[--json]",
    .help = "list the nodes of the cluster, as the asked node knows them",
    .old_run = node_list_run,
};

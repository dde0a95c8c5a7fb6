#include "deploy/program/ctl/ctl_nodes.h"
#include "deploy/program/ctl/ctl_out.h"
#include "storage/directory/nodes.h"

static void node_list_print(struct ctl *c, const Pb__ReadMapResult *map, const Pb__NodeRow *r)
{
    const char *host = dir_node_host(r);
    CTL_ROW(c, {CTL_NUMBER("node", r->node)}, {CTL_TEXT("state", ctl_node_state(map, r))},
            {CTL_TEXT("peer", r->peer), .before = "\tpeer="}, {CTL_TEXT("rpc", r->rpc), .before = "\trpc="},
            {CTL_TEXT("events", r->events), .before = "\tevents="},
            {CTL_TEXT("zone", dir_node_zone(r)), .before = "\tzone="},
            {CTL_TEXT("disk", ctl_node_disk(map, r)), .before = "\tdisk=", .optional = true},
            {CTL_TEXT("clock", ctl_node_clock(c, map, r)), .before = "\tclock=", .optional = true},
            {CTL_TEXT("host", host[0] == '\0' ? NULL : host), .before = "\thost=", .optional = true});
}

static int node_list_run(struct ctl *c, int argc, char **argv)
{
    const Pb__ReadMapResult *map;
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = ctl_map(c, &map);
    if (e != OK) {
        return ctl_fail("node list", "", e);
    }
    ctl_out_list(c, NULL);
    for (size_t i = 0; i < map->n_nodes; i++) {
        node_list_print(c, map, map->nodes[i]);
    }
    ctl_out_end(c);
    return 0;
}

CTL_CMD(node_list) = {
    .name = "node list",
    .args = "[--json]",
    .help = "list the nodes of the cluster, as the asked node knows them",
    .run = node_list_run,
};

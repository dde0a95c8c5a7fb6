#include <stdio.h>

#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_nodes.h"
#include "deploy/program/ctl_out.h"

static void node_list_print(const Pb__ReadMapResult *map, const Pb__NodeRow *r, bool json)
{
    if (!json) {
        printf("%llu\t%s\tpeer=%s\trpc=%s\tevents=%s\tzone=%s", (unsigned long long)r->node, ctl_node_state(map, r),
               r->peer, r->rpc, r->events, r->zone);
        ctl_node_print_faults(map, r);
        putchar('\n');
        return;
    }
    printf("{\"node\":%llu,\"state\":\"%s\"", (unsigned long long)r->node, ctl_node_state(map, r));
    ctl_json_field("peer", r->peer);
    ctl_json_field("rpc", r->rpc);
    ctl_json_field("events", r->events);
    ctl_json_field("zone", r->zone);
    putchar('}');
}

static int node_list_run(struct ctl *c, int argc, char **argv)
{
    const Pb__ReadMapResult *map;
    bool json = ctl_out_form(c) == CTL_JSON;
    (void)argv;
    if (argc != 0) {
        return CTL_USAGE;
    }
    enum err e = ctl_map(c, &map);
    if (e != OK) {
        return ctl_fail("node list", "", e);
    }
    for (size_t i = 0; i < map->n_nodes; i++) {
        ctl_json_next(json, i);
        node_list_print(map, map->nodes[i], json);
    }
    ctl_json_end(json, map->n_nodes);
    return 0;
}

CTL_CMD(node_list) = {
    .name = "node list",
    .args = "[--json]",
    .help = "list the nodes of the cluster, as the asked node knows them",
    .run = node_list_run,
};

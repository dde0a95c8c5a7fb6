#include "deploy/admin/verbs/calls/map_facts.h"
#include "deploy/admin/verbs/verb.h"
#include "storage/directory/nodes.h"

static const struct verb_cell node_list_rows[] = {
    {"node", CELL_NUMBER, "Id of the storage node."},
    {"state", CELL_TEXT,
     "State of the node: `member`, `draining`, `down`, `away` (down for so long that its replicas are replaced), "
     "`waiting` or `removed`."},
    {"peer", CELL_TEXT, "Address at which other storage nodes connect to this node.", .before = "\tpeer="},
    {"rpc", CELL_TEXT, "Address at which the node accepts RPC requests.", .before = "\trpc="},
    {"events", CELL_TEXT, "Address at which the node notifies frontends of changes to accounts.",
     .before = "\tevents="},
    {"zone", CELL_TEXT, "Zone of the node, such as its rack or building.", .before = "\tzone="},
    {"disk", CELL_TEXT, "Set to \"full\" if the node's disk is full. Otherwise absent.",
     .before = "\tdisk=", .optional = true},
    {"clock", CELL_TEXT, "Offset of the node's clock, such as +2.5s. Present only if the clock is out of sync.",
     .before = "\tclock=", .optional = true},
    {"host", CELL_TEXT, "Name of the machine on which the node runs.", .before = "\thost=", .optional = true},
    {NULL},
};

static enum err node_list_run(struct verb *v)
{
    const Pb__ReadMapResult *map;
    TRY(verb_map(v, &map));
    for (size_t i = 0; i < map->n_nodes; i++) {
        const Pb__NodeRow *r = map->nodes[i];
        VERB_ROW(v, {"node", .number = r->node}, {"state", .text = verb_node_state(map, r)}, {"peer", .text = r->peer},
                 {"rpc", .text = r->rpc}, {"events", .text = r->events}, {"zone", .text = dir_node_zone(r)},
                 {"disk", .text = verb_node_disk(map, r)}, {"clock", .text = verb_node_clock(&v->arena, map, r)},
                 {"host", .text = dir_node_host(r)});
    }
    return OK;
}

VERB(node_list) = {
    .name = "node list",
    .group = GROUP_CLUSTER,
    .help = "list the nodes of the cluster, as seen by the node that answers",
    .rows = node_list_rows,
    .forms = FORMS_ALL,
    .run = node_list_run,
    .route = "GET /v1/nodes",
};

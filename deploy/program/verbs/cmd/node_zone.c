#include <string.h>

#include "deploy/program/verbs/cluster/nodes.h"

static int node_zone_run(struct verb *v, int argc, char **argv)
{
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    if (argc != 2 || argv[1][0] == '\0') {
        return CTL_USAGE;
    }
    if (!verb_node_id(argv[0], &op.node)) {
        return 1;
    }
    if (strcmp(argv[1], "--unset") == 0) {
        op.zone_unset = true;
    } else {
        op.zone = argv[1];
    }
    return verb_node_set(v, "node zone", &op);
}

VERB(node_zone) = {
    .name = "node zone",
    .old_args = "NODE (ZONE | --unset)",
    .help = "say in which zone (rack, building) a node is, in place of its cluster.zone; a shard's replicas are spread "
            "over the zones",
    .old_run = node_zone_run,
};

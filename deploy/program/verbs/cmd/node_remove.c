#include <stdio.h>

#include "deploy/program/verbs/cluster/nodes.h"

static int node_remove_run(struct verb *v, int argc, char **argv)
{
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    bool force = ctl_flag(&argc, argv, "--force");
    uint32_t holds = 0;
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!verb_node_id(argv[0], &op.node)) {
        return 1;
    }
    if (!force) {
        enum err e = verb_node_holds(v, op.node, &holds);
        if (e != OK) {
            return old_fail("node remove", argv[0], e);
        }
    }
    if (holds > 0) {
        fprintf(stderr,
                "pillarbox ctl: node remove: node %s has replicas of %u shards: `node drain` it first, or --force if "
                "it is lost\n",
                argv[0], holds);
        return 1;
    }
    op.remove = true;
    return verb_node_set(v, "node remove", &op);
}

VERB(node_remove) = {
    .name = "node remove",
    .old_args = "NODE [--force]",
    .help = "take a drained node out of the cluster for good; --force: a node that is lost, with its replicas",
    .old_run = node_remove_run,
};

#include "deploy/admin/verbs/cluster/nodes.h"

static const struct verb_param node_remove_params[] = {
    {"node", PARAM_NUMBER, PARAM_SUBJECT, "Id of the storage node to remove.", .check = verb_node_check},
    {"force", PARAM_FLAG, PARAM_OPTION, "Remove the node even if it still has replicas."},
    {NULL},
};

static enum err node_remove_run(struct verb *v)
{
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    uint32_t shards = 0;
    if (!verb_given(v, "force")) {
        TRY(verb_node_holds(v, verb_number(v, "node"), &shards));
    }
    if (shards > 0) {
        return verb_fail(
            v, ERR_PERM, "node",
            CODED(
                "node.has_replicas node shards",
                "node %s still has replicas of %u shards; run `node drain` first, or use --force if the node is lost"),
            verb_text(v, "node"), shards);
    }
    op.remove = true;
    return verb_node_set(v, &op);
}

VERB(node_remove) = {
    .name = "node remove",
    .group = GROUP_CLUSTER,
    .help =
        "permanently remove a drained node from the cluster; use --force to remove a lost node that still has replicas",
    .params = node_remove_params,
    .run = node_remove_run,
    .route = "DELETE /v1/nodes/{node}",
    .traits = VERB_LONG,
};

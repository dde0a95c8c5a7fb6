#include "deploy/admin/verbs/cluster/nodes.h"

static const struct verb_param node_zone_params[] = {
    {"node", PARAM_NUMBER, PARAM_SUBJECT, "Id of the storage node.", .check = verb_node_check},
    {"zone", PARAM_WORD, PARAM_ARG, "Zone to assign to the node, such as its rack or building.", .excludes = "unset"},
    {"unset", PARAM_FLAG, PARAM_OPTION,
     "Remove the assigned zone, so that the node's own cluster.zone setting applies again."},
    {NULL},
};

static enum err node_zone_run(struct verb *v)
{
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    op.zone_unset = verb_given(v, "unset");
    if (!op.zone_unset) {
        op.zone = (char *)(uintptr_t)verb_text(v, "zone");
    }
    return verb_node_set(v, &op);
}

VERB(node_zone) = {
    .name = "node zone",
    .group = GROUP_CLUSTER,
    .help = "set the zone (rack or building) of a node, overriding its cluster.zone; each shard's replicas are spread "
            "across the zones",
    .params = node_zone_params,
    .run = node_zone_run,
    .route = "PUT /v1/nodes/{node}/zone",
};

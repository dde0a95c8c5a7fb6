#include "deploy/admin/verbs/cluster/nodes.h"

static const struct verb_param node_zone_params[] = {
    {"node", PARAM_NUMBER, PARAM_SUBJECT, "its id", .check = verb_node_check},
    {"zone", PARAM_WORD, PARAM_ARG, "its rack or building", .excludes = "unset"},
    {"unset", PARAM_FLAG, PARAM_OPTION, "use the node's own cluster.zone again"},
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
    .help = "say in which zone (rack, building) a node is, in place of its cluster.zone; a shard's replicas are spread "
            "over the zones",
    .params = node_zone_params,
    .run = node_zone_run,
    .route = "PUT /v1/nodes/{node}/zone",
};

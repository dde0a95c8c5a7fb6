#include <inttypes.h>

#include "deploy/admin/verbs/cluster/nodes.h"

#define POLL_MS 500
#define POLLS_MIN (VERB_DRAIN_HEARD_MS / POLL_MS) /* the first ones do not count */

static const struct verb_param node_drain_params[] = {
    {"node", PARAM_NUMBER, PARAM_SUBJECT, "Id of the storage node to drain.", .check = verb_node_check},
    {"undo", PARAM_FLAG, PARAM_OPTION, "Cancel the drain of the node, so that the node can store replicas again."},
    {"no_wait", PARAM_FLAG, PARAM_OPTION,
     "Start moving the node's replicas to other nodes, and return without waiting for the moves to finish."},
    {NULL},
};

/* Says what is left whenever that changes. */
static enum err drain_wait(struct verb *v, uint64_t node)
{
    uint32_t before = 0;
    for (unsigned polls = 0;; polls++) {
        uint32_t left;
        TRY(verb_node_holds(v, node, &left));
        if (left == 0 && polls >= POLLS_MIN) {
            return OK;
        }
        if (left != 0 && left != before) {
            verb_say(v, CODED("node.not_drained node shards", "node %" PRIu64 " still has %u shards"), node, left);
            verb_flush(v);
        }
        before = left;
        arena_reset(&v->arena);
        backend_pause(POLL_MS);
    }
}

static enum err node_drain_run(struct verb *v)
{
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    op.drain = verb_given(v, "undo") ? PB__NODE_MARK__MARK_OFF : PB__NODE_MARK__MARK_ON;
    TRY(verb_node_set(v, &op));
    if (verb_given(v, "undo") || verb_given(v, "no_wait")) {
        return OK;
    }
    return verb_report(v, drain_wait(v, op.node), NULL);
}

VERB(node_drain) = {
    .name = "node drain",
    .group = GROUP_CLUSTER,
    .help =
        "move all of a node's replicas to other nodes, and wait until that is done; mail service is not interrupted",
    .params = node_drain_params,
    .run = node_drain_run,
    .route = "POST /v1/nodes/{node}/drain",
    .traits = VERB_LONG,
};

#include <inttypes.h>

#include "deploy/admin/verbs/cluster/nodes.h"
#include "proto/base/minmax.h"
#include "storage/directory/nodes.h"

/* tcp://HOST:PORT; ipc is taken for tests. An option may be empty. */
static enum err address_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    const bool is_option = (p->use & PARAM_OPTION) != 0;
    const char *colon = strrchr(text, ':');
    const bool tcp = strncmp(text, "tcp://", 6) == 0 && colon > text + 6 && colon[1] != '\0';
    (void)out;
    if (tcp || strncmp(text, "ipc://", 6) == 0 || (is_option && text[0] == '\0')) {
        return OK;
    }
    return verb_fail_on(
        v, ERR_INVAL, p->name, is_option ? arena_printf(&v->arena, "--%s", p->name) : NULL,
        CODED("node.bad_address value",
              "'%s': the address of a node must have the form tcp://HOST:PORT, as in that node's setting "
              "cluster.peer_address"),
        verb_safe(&v->arena, text));
}

static const struct verb_param node_add_params[] = {
    {"peer_address", PARAM_TEXT, PARAM_SUBJECT,
     "Address at which other storage nodes connect to the new node. It must match that node's cluster.peer_address.",
     .check = address_check},
    {"rpc", PARAM_TEXT, PARAM_OPTION, "Address at which the node accepts RPC requests.", .label = "A", .otherwise = "",
     .check = address_check},
    {"events", PARAM_TEXT, PARAM_OPTION, "Address at which the node notifies frontends of changes to accounts.",
     .label = "A", .otherwise = "", .check = address_check},
    {"zone", PARAM_TEXT, PARAM_OPTION, "Zone of the node, such as its rack or building.", .label = "Z",
     .otherwise = ""},
    {"replace", PARAM_FLAG, PARAM_OPTION,
     "Replace the existing node that has this peer address, for example after its data directory was lost.",
     .excludes = "once"},
    {"once", PARAM_FLAG, PARAM_OPTION,
     "Succeed without changing anything if a node with this peer address already exists."},
    {NULL},
};

static const struct verb_cell node_add_fields[] = {
    {"node", CELL_NUMBER, "Id assigned to the new node."},
    {NULL},
};

static enum err limit_fail(struct verb *v, const Pb__OpNodeSet *op)
{
    if (size_max(size_max(strlen(op->peer), strlen(op->zone)), size_max(strlen(op->rpc), strlen(op->events))) >
        DIR_NODE_ADDRESS_BYTES_MAX) {
        return verb_fail(
            v, ERR_LIMIT, NULL,
            CODED("node.long_address most",
                  "a node's address or zone must not be longer than %d bytes; check the peer address, --rpc, "
                  "--events and --zone"),
            DIR_NODE_ADDRESS_BYTES_MAX);
    }
    if (verb_require(v, FEATURE_MANY_NODES) == ERR_UNSUPPORTED) {
        return verb_fail(v, ERR_LIMIT, NULL,
                         CODED("node.limit_until_upgrade most",
                               "cannot add the node: the limit is %d nodes while some node runs an older version (see "
                               "`pillarbox ctl cluster status`)"),
                         DIR_NODES_FEW_MAX);
    }
    return verb_fail(
        v, ERR_LIMIT, NULL,
        CODED("node.limit most",
              "cannot add the node: a cluster has at most %d nodes, including nodes that were added but have "
              "not joined yet (see `pillarbox ctl node list`)"),
        DIR_NODES_LIVE_MAX);
}

static enum err node_add_run(struct verb *v)
{
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    const Pb__OpNodeSetResult *reply = NULL;
    op.peer = (char *)(uintptr_t)verb_text(v, "peer_address");
    op.rpc = (char *)(uintptr_t)verb_text(v, "rpc");
    op.events = (char *)(uintptr_t)verb_text(v, "events");
    op.zone = (char *)(uintptr_t)verb_text(v, "zone");
    op.replace = verb_given(v, "replace");
    enum err e = verb_node_write(v, &op, &reply);
    if (e == ERR_EXISTS && verb_given(v, "once")) {
        return OK;
    }
    if (e == ERR_EXISTS) {
        return verb_fail(
            v, e, "peer_address",
            CODED("node.exists address",
                  "a node with the address %s already exists; if that node has lost its data directory, use --replace"),
            op.peer);
    }
    if (e == ERR_NOTFOUND && op.replace) {
        return verb_fail_on(v, e, "peer_address", "--replace",
                            CODED("node.unknown_address address", "no node has the address %s"), op.peer);
    }
    if (e == ERR_LIMIT) {
        return limit_fail(v, &op);
    }
    TRY(e);
    const uint64_t node = reply->node;
    VERB_FIELDS(v, {"node", .number = node});
    verb_say(v, "%" PRIu64, node);
    return OK;
}

VERB(node_add) = {
    .name = "node add",
    .group = GROUP_CLUSTER,
    .help = "allow the node that has this cluster.peer_address to join the cluster, and print its id; use --replace if "
            "its data directory was lost, or --once to succeed if it was already added",
    .summary = "allow the node that has this cluster.peer_address to join the cluster, and assign it an id",
    .params = node_add_params,
    .fields = node_add_fields,
    .run = node_add_run,
    .route = "POST /v1/nodes",
};

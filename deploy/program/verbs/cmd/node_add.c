#include <stdio.h>
#include <string.h>

#include "deploy/program/verbs/input.h"
#include "deploy/program/verbs/cluster/nodes.h"
#include "proto/base/minmax.h"
#include "storage/directory/nodes.h"

static char *node_add_text(const char *option)
{
    static char none[] = "";
    if (option == NULL) {
        return none;
    }
    return (char *)(uintptr_t)option;
}

static int limit_explain(struct verb *v, const Pb__OpNodeSet *op)
{
    if (size_max(size_max(strlen(op->peer), strlen(op->zone)), size_max(strlen(op->rpc), strlen(op->events))) >
        DIR_NODE_ADDRESS_BYTES_MAX) {
        fprintf(stderr, "pillarbox ctl: node add: the limit for an address or a zone is %d bytes\n",
                DIR_NODE_ADDRESS_BYTES_MAX);
    } else if (verb_require(v, FEATURE_MANY_NODES) == ERR_UNSUPPORTED) {
        fprintf(stderr,
                "pillarbox ctl: node add: a cluster has at most %d nodes while some node runs an older version (see "
                "`pillarbox ctl cluster status`)\n",
                DIR_NODES_FEW_MAX);
    } else {
        fprintf(stderr,
                "pillarbox ctl: node add: a cluster has at most %d nodes; those that have not joined yet count towards "
                "this limit (see `pillarbox ctl node list`)\n",
                DIR_NODES_LIVE_MAX);
    }
    return 1;
}

static int node_add_explain(const char *peer, bool replace, enum err e)
{
    if (e == ERR_EXISTS) {
        fprintf(stderr, "pillarbox ctl: node add: a node has %s already; if its data directory is lost: --replace\n",
                peer);
        return 1;
    }
    if (e == ERR_NOTFOUND && replace) {
        fprintf(stderr, "pillarbox ctl: node add --replace: no node has %s\n", peer);
        return 1;
    }
    return old_fail("node add", peer, e);
}

static int node_add_run(struct verb *v, int argc, char **argv)
{
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    ProtobufCMessage *reply = NULL;
    op.rpc = node_add_text(ctl_option(&argc, argv, "--rpc"));
    op.events = node_add_text(ctl_option(&argc, argv, "--events"));
    op.zone = node_add_text(ctl_option(&argc, argv, "--zone"));
    op.replace = ctl_flag(&argc, argv, "--replace");
    bool once = ctl_flag(&argc, argv, "--once");
    if (argc != 1 || argv[0][0] == '-' || (once && op.replace)) {
        return CTL_USAGE;
    }
    if (!old_url_check("node add", argv[0]) || (op.rpc[0] != '\0' && !old_url_check("node add --rpc", op.rpc)) ||
        (op.events[0] != '\0' && !old_url_check("node add --events", op.events))) {
        return 1;
    }
    op.peer = argv[0];
    enum err e = verb_node_write(v, &op, &reply);
    if (e == ERR_EXISTS && once) {
        return 0;
    }
    if (e == ERR_LIMIT) {
        return limit_explain(v, &op);
    }
    if (e != OK) {
        return node_add_explain(argv[0], op.replace, e);
    }
    printf("%llu\n", (unsigned long long)((const Pb__OpNodeSetResult *)(const void *)reply)->node);
    return 0;
}

VERB(node_add) = {
    .name = "node add",
    .old_args = "PEER-ADDRESS [--rpc A] [--events A] [--zone Z] [--replace | --once]",
    .help = "let the node with this cluster.peer_address join; prints its id. --replace: its data directory was lost; "
            "--once: no error if it has been added",
    .old_run = node_add_run,
};

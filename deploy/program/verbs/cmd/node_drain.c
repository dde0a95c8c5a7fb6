#include <stdio.h>
#include <time.h>

#include "deploy/program/verbs/cluster/nodes.h"

#define POLL_MS 500
#define LOOKS_MIN (VERB_DRAIN_HEARD_MS / POLL_MS) /* the first looks do not count */

/* Prints what is left whenever that changes. */
static int wait_drained(struct verb *v, uint64_t node)
{
    uint32_t before = 0;
    for (unsigned looks = 0;; looks++) {
        uint32_t left;
        enum err e = verb_node_holds(v, node, &left);
        if (e != OK) {
            return old_fail("node drain", "", e);
        }
        if (left == 0 && looks >= LOOKS_MIN) {
            return 0;
        }
        if (left != 0 && left != before) {
            printf("node %llu still has %u shards\n", (unsigned long long)node, left);
            fflush(stdout);
        }
        before = left;
        arena_reset(&v->arena);
        nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
    }
}

static int node_drain_run(struct verb *v, int argc, char **argv)
{
    Pb__OpNodeSet op = PB__OP_NODE_SET__INIT;
    bool undo = ctl_flag(&argc, argv, "--undo");
    bool no_wait = ctl_flag(&argc, argv, "--no-wait");
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!verb_node_id(argv[0], &op.node)) {
        return 1;
    }
    op.drain = undo ? PB__NODE_MARK__MARK_OFF : PB__NODE_MARK__MARK_ON;
    int status = verb_node_set(v, "node drain", &op);
    if (status != 0 || undo || no_wait) {
        return status;
    }
    return wait_drained(v, op.node);
}

VERB(node_drain) = {
    .name = "node drain",
    .old_args = "NODE [--undo] [--no-wait]",
    .help = "let other nodes take over all that a node holds, and wait for it; mail goes on",
    .old_run = node_drain_run,
};

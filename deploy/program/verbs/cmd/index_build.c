#include <time.h>

#include "deploy/program/verbs/cluster/index.h"

#define WHAT "index build"
#define POLL_MS 50

/* Why the node cannot build; NULL: it can, or it is configured to have no index. */
static const char *state_trouble(Pb__IndexState state)
{
    if (state == PB__INDEX_STATE__INDEX_NO_ROOM) {
        return "there is no room for its index (see index.no_room in its log)";
    }
    if (state == PB__INDEX_STATE__INDEX_FAILED) {
        return "its index has failed (see index.failed in its log)";
    }
    return NULL;
}

/* Returns the exit status. */
static int node_ask(struct verb *v, const struct verb_index *x, const struct verb_index_node *node, bool begin,
                    bool *out_building)
{
    Pb__ReadIndexBuild req = PB__READ_INDEX_BUILD__INIT;
    ProtobufCMessage *reply = NULL;
    req.node = node->id;
    req.begin = begin;
    req.shard = x->shard.v;
    req.account = x->account.v;
    enum err e = verb_index_call(v, node, METHOD_INDEX_BUILD, &req.base, &reply);
    if (e != OK) {
        return verb_index_fail(WHAT, node, verb_index_why(e));
    }
    const Pb__ReadIndexBuildResult *r = (const Pb__ReadIndexBuildResult *)(const void *)reply;
    if (state_trouble(r->state) != NULL) {
        return verb_index_fail(WHAT, node, state_trouble(r->state));
    }
    *out_building = r->building;
    return 0;
}

static int node_await(struct verb *v, const struct verb_index *x, const struct verb_index_node *node)
{
    for (bool building = true; building;) {
        nanosleep(&(struct timespec){.tv_nsec = POLL_MS * 1000000L}, NULL);
        if (node_ask(v, x, node, false, &building) != 0) {
            return 1;
        }
    }
    return 0;
}

static int index_build_run(struct verb *v, int argc, char **argv)
{
    struct verb_index x;
    bool building[DIR_NODES_LIVE_MAX] = {false};
    bool wait = ctl_flag(&argc, argv, "--wait");
    int status = 0;
    if (argc > 1) {
        return CTL_USAGE;
    }
    if (!verb_index_begin(v, WHAT, argc == 1 ? argv[0] : NULL, &x)) {
        return 1;
    }
    for (size_t i = 0; i < x.n_nodes; i++) {
        status |= node_ask(v, &x, &x.nodes[i], true, &building[i]);
    }
    for (size_t i = 0; wait && i < x.n_nodes; i++) {
        if (building[i]) {
            status |= node_await(v, &x, &x.nodes[i]);
        }
    }
    return status;
}

VERB(index_build) = {
    .name = WHAT,
    .old_args = "[ADDRESS] [--wait]",
    .help = "have each node index now, at full speed, all mail that waits for its full-text index, or one user's",
    .old_run = index_build_run,
};

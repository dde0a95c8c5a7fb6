#include <inttypes.h>

#include "deploy/admin/verbs/cluster/index.h"
#include "deploy/admin/verbs/verb.h"

#define POLL_MS 50

static const struct verb_param index_build_params[] = {
    {"address", PARAM_USER, PARAM_OPTIONAL_SUBJECT, "Index only this user's mail."},
    {"wait", PARAM_FLAG, PARAM_OPTION, "Wait until the mail has been indexed."},
    {NULL},
};

/* Reports its failure. It is none if the node is configured to have no index. */
static enum err node_request(struct verb *v, const struct verb_index *x, const struct verb_node *node, bool begin,
                             bool *out_building)
{
    Pb__ReadIndexBuild req = PB__READ_INDEX_BUILD__INIT;
    const Pb__ReadIndexBuildResult *r = NULL;
    req.node = node->id;
    req.begin = begin;
    req.shard = x->shard.v;
    req.account = x->account.v;
    TRY(verb_index_report(v, node, verb_index_call(v, node, rpc_index_build(&req, &r))));
    if (r->state == PB__INDEX_STATE__INDEX_NO_ROOM) {
        return verb_fail(
            v, ERR_FULL, NULL,
            CODED("index.no_room node",
                  "node %" PRIu64
                  ": there is not enough free space for the full-text index (see index.no_room in the node's log)"),
            node->id);
    }
    if (r->state == PB__INDEX_STATE__INDEX_FAILED) {
        return verb_fail(v, ERR_HERE(ERR_IO), NULL,
                         CODED("index.failed node",
                               "node %" PRIu64 ": the full-text index has failed (see index.failed in the node's log)"),
                         node->id);
    }
    *out_building = r->building;
    return OK;
}

static enum err node_await(struct verb *v, const struct verb_index *x, const struct verb_node *node, bool building)
{
    while (building) {
        backend_pause(POLL_MS);
        TRY(node_request(v, x, node, false, &building));
    }
    return OK;
}

/* The other nodes go on after one has failed. */
static enum err index_build_run(struct verb *v)
{
    struct verb_index x;
    bool building[DIR_NODES_LIVE_MAX] = {false};
    enum err last = OK;
    TRY(verb_index_begin(v, &x));
    for (size_t i = 0; i < x.nodes.n; i++) {
        enum err e = node_request(v, &x, &x.nodes.at[i], true, &building[i]);
        if (e != OK) {
            last = e;
        }
    }
    for (size_t i = 0; verb_given(v, "wait") && i < x.nodes.n; i++) {
        enum err e = node_await(v, &x, &x.nodes.at[i], building[i]);
        if (e != OK) {
            last = e;
        }
    }
    return last;
}

VERB(index_build) = {
    .name = "index build",
    .group = GROUP_USERS,
    .help = "add all unindexed mail, or one user's, to each node's full-text index now, at full speed",
    .params = index_build_params,
    .run = index_build_run,
    .route = "POST /v1/index/build",
    .traits = VERB_LONG,
};

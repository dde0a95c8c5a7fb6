#include "deploy/admin/verbs/cluster/scrub.h"

static const struct verb_param scrub_stop_params[] = {
    VERB_SCRUB_NODE_PARAM,
    {NULL},
};

static enum err pass_stop(struct verb *v, const struct verb_node *node)
{
    Pb__ReadScrub req = PB__READ_SCRUB__INIT;
    req.action = PB__READ_SCRUB__ACTION__STOP;
    if (node->down) {
        return ERR_UNAVAILABLE;
    }
    return verb_scrub_order(v, node->id, &req, "scrub=stopped", NULL);
}

static enum err scrub_stop_run(struct verb *v)
{
    struct verb_node_list nodes;
    enum err failed = OK;
    TRY(verb_scrub_nodes(v, &nodes));
    for (size_t i = 0; i < nodes.n; i++) {
        const struct verb_node *node = &nodes.at[i];
        const enum err e = pass_stop(v, node);
        if (e != OK) {
            failed = verb_scrub_report(v, node->id, e);
        }
    }
    return failed;
}

VERB(scrub_stop) = {
    .name = "scrub stop",
    .group = GROUP_RUNNING,
    .help = "stop the scrub passes that are running; the next passes start after storage.scrub_interval",
    .params = scrub_stop_params,
    .run = scrub_stop_run,
    .route = "POST /v1/scrub/stop",
};

#include "deploy/program/verbs/cluster/scrub.h"

static const struct verb_param params[] = {
    VERB_SCRUB_NODE_PARAM,
    {NULL},
};

static enum err scrub_stop_run(struct verb *v)
{
    struct verb_node_list nodes;
    Pb__ReadScrub req = PB__READ_SCRUB__INIT;
    enum err failed = OK;
    req.action = PB__READ_SCRUB__ACTION__STOP;
    TRY(verb_scrub_nodes(v, &nodes));
    for (size_t i = 0; i < nodes.n; i++) {
        const struct verb_node *node = &nodes.at[i];
        const enum err e = node->down ? ERR_UNAVAILABLE : verb_scrub_order(v, node->id, &req, "scrub=stopped", NULL);
        if (e != OK) {
            failed = verb_scrub_report(v, node->id, e);
        }
    }
    return failed;
}

VERB(scrub_stop) = {
    .name = "scrub stop",
    .help = "end the passes of the scrub that are under way; the next ones begin after storage.scrub_interval",
    .params = params,
    .run = scrub_stop_run,
};

#include "deploy/admin/verbs/cluster/scrub.h"

static const struct verb_param scrub_status_params[] = {
    VERB_SCRUB_NODE_PARAM,
    {NULL},
};

static enum err scrub_status_run(struct verb *v)
{
    struct verb_node_list nodes;
    TRY(verb_scrub_nodes(v, &nodes));
    return verb_scrub_status(v, &nodes);
}

VERB(scrub_status) = {
    .name = "scrub status",
    .group = GROUP_RUNNING,
    .help = "show the state of each node's scrub, the damage that was found, and whose mail is affected (exit status 1 "
            "while any damage is unrepaired)",
    .summary = "show the state of each node's scrub, the damage that was found, and whose mail is affected",
    .params = scrub_status_params,
    .fields = verb_scrub_cells,
    .forms = FORMS_ALL,
    .run = scrub_status_run,
    .route = "GET /v1/scrub",
};

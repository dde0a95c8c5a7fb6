#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/verb.h"

static enum err queue_release_run(struct verb *v)
{
    return verb_queue_change(v, PB__OP_QUEUE_CHANGE__HOW__RELEASE);
}

VERB(queue_release) = {
    .name = "queue release",
    .group = GROUP_SENDING,
    .help = "release held mail for delivery; if the only filter is --from USER, --from DOMAIN or --all, also lift the "
            "hold on the matching accounts; if the only filter is --tenant, also lift the hold on that tenant (see "
            "`queue list` for the filters)",
    .summary = "release held mail for delivery; if the only filter is `from` or `all`, also lift the hold on the "
               "matching accounts; if the only filter is `tenant`, also lift the hold on that tenant",
    .params = verb_queue_change_params,
    .usage = VERB_QUEUE_CHANGE_USAGE,
    .fields = verb_queue_change_fields,
    .forms = FORM_JSON,
    .run = queue_release_run,
    .route = "POST /v1/queue/release",
    .role = ROLE_PROVIDER,
    .traits = VERB_LONG,
};

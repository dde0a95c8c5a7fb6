#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/verb.h"

static enum err queue_retry_run(struct verb *v)
{
    return verb_queue_change(v, PB__OP_QUEUE_CHANGE__HOW__RETRY);
}

VERB(queue_retry) = {
    .name = "queue retry",
    .group = GROUP_SENDING,
    .help = "retry delivery of waiting mail now (see `queue list` for the filters)",
    .params = verb_queue_change_params,
    .usage = VERB_QUEUE_CHANGE_USAGE,
    .fields = verb_queue_change_fields,
    .forms = FORM_JSON,
    .run = queue_retry_run,
    .route = "POST /v1/queue/retry",
    .role = ROLE_DOMAIN,
    .traits = VERB_LONG,
};

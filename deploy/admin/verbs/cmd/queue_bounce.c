#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/verb.h"

static enum err queue_bounce_run(struct verb *v)
{
    return verb_queue_change(v, PB__OP_QUEUE_CHANGE__HOW__BOUNCE);
}

VERB(queue_bounce) = {
    .name = "queue bounce",
    .group = GROUP_SENDING,
    .help = "return queued mail to its senders (see `queue list` for the filters)",
    .params = verb_queue_change_params,
    .usage = VERB_QUEUE_CHANGE_USAGE,
    .fields = verb_queue_change_fields,
    .forms = FORM_JSON,
    .run = queue_bounce_run,
    .route = "POST /v1/queue/bounce",
    .role = ROLE_PROVIDER,
    .traits = VERB_LONG,
};

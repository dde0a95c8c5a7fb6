#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/admin/verbs/verb.h"

static enum err queue_drop_run(struct verb *v)
{
    TRY(verb_queue_tenant_guard(v, NULL)); /* Not all of a held tenant's mail has the tenant's hold as its reason. */
    return verb_queue_change(v, PB__OP_QUEUE_CHANGE__HOW__DROP);
}

VERB(queue_drop) = {
    .name = "queue drop",
    .group = GROUP_SENDING,
    .help = "delete queued mail without notifying its senders (see `queue list` for the filters)",
    .params = verb_queue_change_params,
    .usage = VERB_QUEUE_CHANGE_USAGE,
    .fields = verb_queue_change_fields,
    .forms = FORM_JSON,
    .run = queue_drop_run,
    .route = "POST /v1/queue/drop",
    .role = ROLE_DOMAIN,
    .traits = VERB_LONG,
};

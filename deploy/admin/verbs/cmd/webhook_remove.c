#include "deploy/admin/verbs/webhooks/webhook.h"

static const struct verb_param webhook_remove_params[] = {
    VERB_WEBHOOK_PARAM,
    {NULL},
};

static enum err webhook_remove_run(struct verb *v)
{
    const Pb__Webhook *w;
    TRY(verb_webhook_get(v, &w));
    TRY(verb_precondition(v, true, w->version));
    Pb__OpWebhookSet op = verb_webhook_edit(w);
    op.remove = true;
    return verb_webhook_write(v, w, &op);
}

VERB(webhook_remove) = {
    .name = "webhook remove",
    .group = GROUP_CUSTOMERS,
    .help = "remove a webhook and its events, including events that have not been delivered yet",
    .params = webhook_remove_params,
    .missing = VERB_NO_WEBHOOK,
    .run = webhook_remove_run,
    .route = "DELETE /v1/webhooks/{name}",
    .role = ROLE_PROVIDER,
};

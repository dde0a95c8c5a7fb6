#include "deploy/admin/verbs/webhooks/webhook.h"

static const struct verb_param webhook_show_params[] = {
    VERB_WEBHOOK_PARAM,
    {NULL},
};

static enum err webhook_show_run(struct verb *v)
{
    const Pb__Webhook *w;
    TRY(verb_webhook_get(v, &w));
    verb_version(v, w->version);
    return verb_webhook_give(v, w, verb_fields);
}

VERB(webhook_show) = {
    .name = "webhook show",
    .group = GROUP_CUSTOMERS,
    .help = "show a webhook",
    .params = webhook_show_params,
    .fields = verb_webhook_cells,
    .forms = FORMS_ALL,
    .missing = VERB_NO_WEBHOOK,
    .run = webhook_show_run,
    .route = "GET /v1/webhooks/{name}",
    .role = ROLE_PROVIDER,
};

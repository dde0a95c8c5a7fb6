#include "deploy/admin/verbs/webhooks/webhook.h"

static const struct verb_param webhook_rotate_params[] = {
    VERB_WEBHOOK_PARAM,
    {NULL},
};

static const struct verb_cell webhook_rotate_fields[] = {
    {"secret", CELL_TEXT, "New secret with which the webhook's requests are signed."},
    {NULL},
};

static enum err webhook_rotate_run(struct verb *v)
{
    const Pb__Webhook *w;
    const char *secret;
    TRY(verb_webhook_get(v, &w));
    Pb__OpWebhookSet op = verb_webhook_edit(w);
    TRY(verb_webhook_secret_make(v, &op, &secret));
    TRY(verb_webhook_write(v, w, &op));
    VERB_FIELDS(v, {"secret", .text = secret});
    verb_say(v, "%s", secret);
    return OK;
}

VERB(webhook_rotate) = {
    .name = "webhook rotate",
    .group = GROUP_CUSTOMERS,
    .help = "generate a new secret for a webhook, and show it once; for one day, requests are also signed with the old "
            "secret",
    .params = webhook_rotate_params,
    .fields = webhook_rotate_fields,
    .missing = VERB_NO_WEBHOOK,
    .run = webhook_rotate_run,
    .route = "POST /v1/webhooks/{name}/secret",
    .role = ROLE_PROVIDER,
};

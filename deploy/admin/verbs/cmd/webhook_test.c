#include "deploy/admin/verbs/webhooks/webhook.h"

static const struct verb_param webhook_test_params[] = {
    VERB_WEBHOOK_PARAM,
    {NULL},
};

static const struct verb_cell webhook_test_fields[] = {
    {"id", CELL_TEXT, "ID of the test event. The webhook's list of events shows whether it was delivered."},
    {NULL},
};

static enum err webhook_test_run(struct verb *v)
{
    Pb__OpWebhookSend op = PB__OP_WEBHOOK_SEND__INIT;
    const Pb__OpWebhookSendResult *queued;
    const Pb__Webhook *w;
    char id[WEBHOOK_ID_TEXT_BYTES];
    TRY(verb_webhook_get(v, &w));
    op.webhook = w->id;
    op.test = true;
    TRY(verb_webhook_send(v, &op, "test", &queued));
    if (queued->event.len != WEBHOOK_EVENT_ID_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    VERB_FIELDS(v, {"id", .text = webhook_id_text(queued->event.data, id)});
    verb_say(v, "%s", id);
    return OK;
}

VERB(webhook_test) = {
    .name = "webhook test",
    .group = GROUP_CUSTOMERS,
    .help = "queue a test event for a webhook, and return its ID; delivery is attempted only once",
    .params = webhook_test_params,
    .fields = webhook_test_fields,
    .missing = VERB_NO_WEBHOOK,
    .run = webhook_test_run,
    .route = "POST /v1/webhooks/{name}/test",
    .role = ROLE_PROVIDER,
};

#include <inttypes.h>

#include "deploy/admin/verbs/webhooks/webhook.h"
#include "proto/base/hex.h"
#include "storage/mailbox/pb.h"

#define NO_EVENT PHRASE("no_webhook_event", "the webhook has no such event (see `pillarbox ctl webhook events`)")

static const struct verb_param webhook_resend_params[] = {
    VERB_WEBHOOK_PARAM,
    {"event", PARAM_WORD, PARAM_POSITION,
     "ID of the event to resend, in any state. If omitted, all failed events are resent."},
    {NULL},
};

static const struct verb_cell webhook_resend_fields[] = {
    {"events", CELL_NUMBER, "Number of events that will be sent again."},
    {NULL},
};

static enum err one_resend(struct verb *v, const Pb__Webhook *w, const char *id_text)
{
    Pb__OpWebhookSend op = PB__OP_WEBHOOK_SEND__INIT;
    const Pb__OpWebhookSendResult *queued;
    uint8_t id[WEBHOOK_EVENT_ID_BYTES];
    if (strlen(id_text) != WEBHOOK_ID_TEXT_BYTES - 1 || !slice_istarts_with(slice_str(id_text), WEBHOOK_ID_PREFIX) ||
        !hex_decode(slice_str(id_text + strlen(WEBHOOK_ID_PREFIX)), id)) {
        return ERR_NOTFOUND;
    }
    op.webhook = w->id;
    op.event = pb_bytes(slice_make(id, sizeof(id)));
    return verb_webhook_send(v, &op, id_text, &queued);
}

/* Events may fail again meanwhile, so the count at the start decides the number of steps. A paused webhook gets at
 * least one step, which ends its pause. */
static enum err failed_resend(struct verb *v, const Pb__Webhook *w, uint64_t *out_events)
{
    Pb__OpWebhookSend op = PB__OP_WEBHOOK_SEND__INIT;
    uint64_t events = 0;
    op.webhook = w->id;
    for (uint64_t asked = 0; asked < w->failed || (asked == 0 && w->pause_end_ms != 0); asked += WEBHOOK_STEP_ROWS) {
        const Pb__OpWebhookSendResult *queued;
        TRY(verb_webhook_send(v, &op, "failed", &queued));
        events += queued->events;
    }
    *out_events = events;
    return OK;
}

static enum err webhook_resend_run(struct verb *v)
{
    const Pb__Webhook *w;
    uint64_t events = 1;
    TRY(verb_webhook_get(v, &w));
    if (verb_given(v, "event")) {
        TRY(verb_missing(v, one_resend(v, w, verb_text(v, "event")), w->name, NO_EVENT));
    } else {
        TRY(failed_resend(v, w, &events));
    }
    VERB_FIELDS(v, {"events", .number = events});
    verb_say(v, "%" PRIu64 " %s will be sent again", events, events == 1 ? "event" : "events");
    return OK;
}

VERB(webhook_resend) = {
    .name = "webhook resend",
    .group = GROUP_CUSTOMERS,
    .help = "resend one of a webhook's events now, or all of its failed events",
    .params = webhook_resend_params,
    .fields = webhook_resend_fields,
    .traits = VERB_LONG,
    .missing = VERB_NO_WEBHOOK,
    .run = webhook_resend_run,
    .route = "POST /v1/webhooks/{name}/resend",
    .role = ROLE_PROVIDER,
};

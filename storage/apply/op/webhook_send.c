/* OpWebhookSend: makes a test event, or makes stored events due again. ERR_NOTFOUND (the webhook, or the event). */
#include "storage/apply/context/webhook_event.h"

struct webhook_send_plan {
    Pb__Webhook *webhook;
    Pb__WebhookDelivery *named; /* NULL: the request names no event */
};

static enum err webhook_send_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpWebhookSend *req = request;
    struct webhook_send_plan *p = plan;
    TRY(webhook_get(&ox->store, req->webhook, ox->arena, &p->webhook));
    if (req->event.len == 0) {
        return OK;
    }
    return webhook_delivery_get(&ox->store, req->webhook, pb_slice(req->event), ox->arena, &p->named);
}

static enum err delivery_restart(struct op_context *ox, Pb__Webhook *io, const Pb__WebhookDelivery *d)
{
    Pb__WebhookDelivery again = *d;
    again.state = WEBHOOK_WAITING;
    again.version = ox->pos.index;
    again.due_ms = ox->head.entry_ms;
    again.attempts = 0;
    TRY(webhook_delivery_replace(&ox->store, io, d, &again));
    if (io->failed == 0) {
        io->failed_ms = 0;
    }
    return OK;
}

static enum err failed_restart(struct op_context *ox, Pb__Webhook *io, uint32_t *out_n)
{
    uint32_t n = 0;
    for (; n < WEBHOOK_STEP_ROWS && io->failed > 0; n++) {
        Pb__WebhookDelivery *d;
        TRY(store_required(webhook_delivery_first(&ox->store, io->id, WEBHOOK_FAILED, ox->arena, &d)));
        TRY(delivery_restart(ox, io, d));
    }
    *out_n = n;
    return OK;
}

static enum err webhook_send_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpWebhookSend *req = request;
    const struct webhook_send_plan *p = plan;
    Pb__OpWebhookSendResult answer = PB__OP_WEBHOOK_SEND_RESULT__INIT;
    ox->changed = true;
    answer.events = 1;
    p->webhook->pause_end_ms = 0;
    if (req->test) {
        Pb__WebhookEvent event;
        TRY(webhook_event_init(ox, PB__WEBHOOK_EVENT__TYPE__TEST, &event));
        TRY(webhook_event_queue(ox, &event, p->webhook));
        answer.event = event.id;
    } else if (p->named != NULL) {
        TRY(delivery_restart(ox, p->webhook, p->named));
    } else {
        TRY(failed_restart(ox, p->webhook, &answer.events));
    }
    TRY(webhook_put(&ox->store, p->webhook));
    return pb_pack(&answer.base, result);
}

STORAGE_OP(webhook_send) = {
    .method = METHOD_WEBHOOK_SEND,
    .grows = true,
    .level = LEVEL_WEBHOOKS,
    .plan_bytes = sizeof(struct webhook_send_plan),
    .prepare = webhook_send_prepare,
    .commit = webhook_send_commit,
};

/* OpWebhookAdd: the directory takes the events of account shards. ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/context/webhook_event.h"
#include "storage/outbox/outbox.h"

static enum err webhook_add_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpWebhookAdd *req = request;
    (void)plan;
    ox->unrecorded = true; /* an event that comes again is skipped */
    if (ox->head.shard.v != 0) {
        return ERR_INVAL;
    }
    if (req->n_events > OUTBOX_BATCH_ROWS_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_events; i++) {
        if (!webhook_event_is_of_account(req->events[i])) {
            return ERR_INVAL;
        }
    }
    return OK;
}

static enum err webhook_add_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpWebhookAdd *req = request;
    (void)plan;
    (void)result;
    for (size_t i = 0; i < req->n_events; i++) {
        TRY(webhook_event_arrive(ox, req->events[i]));
    }
    return OK;
}

STORAGE_OP(webhook_add) = {
    .method = METHOD_WEBHOOK_ADD,
    .level = LEVEL_WEBHOOKS,
    .prepare = webhook_add_prepare,
    .commit = webhook_add_commit,
};

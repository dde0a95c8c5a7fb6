/* OpWebhookReport: a sender's lease, the results of its attempts, or its view of the cluster's health. ERR_INVAL,
 * ERR_LIMIT, ERR_NOTFOUND, ERR_LOCKED. */
#include "proto/base/minmax.h"
#include "storage/apply/context/webhook_event.h"
#include "storage/webhooks/status.h"

struct webhook_report_plan {
    Pb__Webhook *webhook;
};

/* --- health --- */

static enum err health_check(const struct op_context *ox, const Pb__WebhookHealthReport *seen)
{
    if (ox->head.shard.v != 0 || (unsigned)seen->status > PB__WEBHOOK_STATUS__STATUS_CRITICAL) {
        return ERR_INVAL;
    }
    if (pb__webhook_health_report__get_packed_size(seen) > WEBHOOK_EVENT_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

/* Any report of the old status begins the wait anew. So neither a short change nor two senders who disagree give an
 * event. */
static enum err health_commit(struct op_context *ox, const Pb__WebhookHealthReport *seen)
{
    Pb__WebhookHealth *told;
    TRY(webhook_health_get(&ox->store, ox->arena, &told));
    if (seen->status == told->status) {
        told->differs_ms = 0;
    } else if (told->differs_ms == 0 || told->differs_ms > ox->head.entry_ms) {
        told->differs_ms = ox->head.entry_ms;
    } else if (ox->head.entry_ms - told->differs_ms >= seen->delay_ms) {
        Pb__WebhookEvent event;
        TRY(webhook_event_init(ox, PB__WEBHOOK_EVENT__TYPE__HEALTH_CHANGED, &event));
        event.status = seen->status;
        event.previous_status = told->status;
        event.findings = seen->findings;
        event.n_findings = seen->n_findings;
        TRY(webhook_event_publish(ox, &event));
        told->status = seen->status;
        told->differs_ms = 0;
    }
    return webhook_health_put(&ox->store, told);
}

/* --- attempts --- */

/* A test that fails raises no alarm. */
static void outcome_note(const Pb__WebhookDelivery *d, Pb__Webhook *io)
{
    if (d->state == WEBHOOK_DELIVERED) {
        io->failing_ms = 0;
        io->pauses = 0;
    } else if (d->state == WEBHOOK_WAITING && io->failing_ms == 0) {
        io->failing_ms = d->attempt_ms;
    } else if (d->state == WEBHOOK_FAILED && d->event->type != PB__WEBHOOK_EVENT__TYPE__TEST) {
        io->failed_ms = d->attempt_ms;
    }
}

/* ERR_NOTFOUND: the delivery has been dropped. */
static enum err attempt_commit(struct op_context *ox, const Pb__WebhookAttempt *attempt, Pb__Webhook *io)
{
    Pb__WebhookDelivery *before;
    TRY(webhook_delivery_get(&ox->store, io->id, pb_slice(attempt->event), ox->arena, &before));
    if (before->version != attempt->version || before->state != WEBHOOK_WAITING) {
        return OK;
    }
    Pb__WebhookDelivery d = *before;
    d.version = ox->pos.index;
    d.attempts++;
    d.attempt_ms = ox->head.entry_ms;
    d.http_status = attempt->http_status;
    d.error = attempt->error;
    d.error_phrase = (ProtobufCBinaryData){0, NULL};
    if (ox->head.level >= LEVEL_PHRASES && attempt->error_phrase.len <= 3 * WEBHOOK_ERROR_BYTES_MAX) {
        d.error_phrase = attempt->error_phrase;
    }
    d.due_ms = 0;
    if (attempt->http_status / 100 == 2) {
        d.state = WEBHOOK_DELIVERED;
    } else if (attempt->retry_ms == 0) {
        d.state = WEBHOOK_FAILED;
    } else {
        d.due_ms = ox->head.entry_ms + attempt->retry_ms;
    }
    outcome_note(&d, io);
    return webhook_delivery_replace(&ox->store, io, before, &d);
}

static enum err lease_check(struct op_context *ox, const Pb__Webhook *w, uint64_t sender)
{
    bool stopped;
    TRY(webhooks_are_stopped(&ox->store, ox->arena, &stopped));
    if (stopped || webhook_is_paused(w, ox->head.entry_ms) ||
        (w->sender != sender && webhook_is_leased(w, ox->head.entry_ms))) {
        return ERR_LOCKED;
    }
    return OK;
}

static enum err webhook_report_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpWebhookReport *req = request;
    struct webhook_report_plan *p = plan;
    if (req->health != NULL) {
        return health_check(ox, req->health);
    }
    for (size_t i = 0; i < req->n_attempts; i++) {
        if (i == WEBHOOK_ATTEMPTS_MAX || strlen(req->attempts[i]->error) > WEBHOOK_ERROR_BYTES_MAX) {
            return ERR_LIMIT;
        }
    }
    TRY(webhook_get(&ox->store, req->webhook, ox->arena, &p->webhook));
    if (req->lease_ms == 0) {
        return OK;
    }
    return lease_check(ox, p->webhook, req->sender);
}

static enum err webhook_report_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpWebhookReport *req = request;
    Pb__Webhook *w = ((struct webhook_report_plan *)plan)->webhook;
    (void)result;
    ox->changed = true;
    if (req->health != NULL) {
        return health_commit(ox, req->health);
    }
    for (size_t i = 0; i < req->n_attempts; i++) {
        TRY(store_optional(attempt_commit(ox, req->attempts[i], w)));
    }
    if (w->waiting == 0) {
        w->failing_ms = 0;
    }
    if (req->pause_ms != 0 && ox->head.level >= LEVEL_WEBHOOK_PAUSE) {
        w->pause_end_ms = ox->head.entry_ms + u64_min(req->pause_ms, WEBHOOK_PAUSE_MS_MAX);
        w->pauses++;
    }
    if (req->lease_ms != 0) {
        w->sender = req->sender;
        w->lease_end_ms = ox->head.entry_ms + u64_min(req->lease_ms, WEBHOOK_LEASE_MS_MAX);
    } else if (w->sender == req->sender) {
        w->lease_end_ms = 0;
    }
    return webhook_put(&ox->store, w);
}

STORAGE_OP(webhook_report) = {
    .method = METHOD_WEBHOOK_REPORT, /* not `grows`: a full disk is a change of health */
    .level = LEVEL_WEBHOOKS,
    .plan_bytes = sizeof(struct webhook_report_plan),
    .prepare = webhook_report_prepare,
    .commit = webhook_report_commit,
};

#include "deploy/admin/webhooks/batch.h"

#include "deploy/admin/verbs/webhooks/webhook.h"
#include "deploy/admin/webhooks/policy.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/rng.h"
#include "proto/base/scope.h"

#define BATCH_MS 2000    /* no attempt begins later */
#define LEASE_TIMEOUTS 3 /* for the batch, and for its last attempt's handshake and answer */

#define ATTEMPTS_METRIC(var, result)                                                                                   \
    METRIC_COUNTER_L(var, "pillarbox_webhook_attempts_total",                                                          \
                     "Number of attempts to post an event to a webhook, by result.", "result=\"" result "\"")
ATTEMPTS_METRIC(metric_delivered, "delivered");
ATTEMPTS_METRIC(metric_deferred, "deferred");
ATTEMPTS_METRIC(metric_given_up, "given_up");

struct batch {
    struct verb *verb;
    const struct webhook_client *client;
    const Pb__Webhook *webhook;
    struct dial *dial;
    Pb__OpWebhookReport report;
    Pb__WebhookAttempt *attempts[WEBHOOK_ATTEMPTS_MAX];
    size_t delivered;
    size_t deferred;
    uint32_t pauses; /* As Webhook.pauses, with this batch's successes applied. */
};

/* A receiver that stays down gets one line, and then one for each event that is given up. */
static void attempt_count(struct batch *b, const Pb__WebhookAttempt *a)
{
    char id[WEBHOOK_ID_TEXT_BYTES];
    if (a->http_status / 100 == 2) {
        b->delivered++;
        b->pauses = 0;
        metric_inc(&metric_delivered);
        return;
    }
    metric_inc(a->retry_ms == 0 ? &metric_given_up : &metric_deferred);
    if (a->retry_ms == 0) {
        log_warn("webhook.given_up", "the delivery of a webhook event was abandoned",
                 LOG_STR("webhook", b->webhook->name), LOG_STR("id", webhook_id_text(a->event.data, id)),
                 LOG_U64("status", a->http_status), LOG_STR("why", a->error));
    } else if (b->deferred++ == 0 && b->webhook->failing_ms == 0) {
        log_warn("webhook.deferred", "a webhook's receiver did not accept an event; the delivery will be retried",
                 LOG_STR("webhook", b->webhook->name), LOG_U64("status", a->http_status), LOG_STR("why", a->error));
    }
}

/* Adds the attempt to the report. An error means that there was no answer, or that the receiver is overloaded. */
static enum err attempt_make(struct batch *b, const Pb__WebhookDelivery *d)
{
    struct phrase_buf why = {};
    struct webhook_answer answer = {.status = 0};
    Pb__WebhookAttempt *a = arena_alloc(&b->verb->arena, sizeof(*a));
    TRY_ALLOC(a);
    pb__webhook_attempt__init(a);
    a->event = d->event->id;
    a->version = d->version;
    if (d->event->type != PB__WEBHOOK_EVENT__TYPE__TEST) {
        a->retry_ms = webhook_jitter_ms(webhook_retry_ms(d->attempts + 1, b->client->retry_ms), rng_u64(rng_system()));
    }
    enum err e = webhook_post(b->client, b->webhook, d->event, &b->dial, &answer, &why);
    if (e != OK && __atomic_load_n(b->client->stopped, __ATOMIC_RELAXED)) {
        return ERR_SHUTDOWN;
    }
    if (e != OK) {
        const struct phrase *reason = phrase_of_error(e);
        if (!phrase_buf_is_empty(&why)) {
            reason = phrase_new(&b->verb->arena, "%p", NESTED(phrase_in(&why)));
        }
        a->error_phrase = (ProtobufCBinaryData){phrase_bytes(reason).n, (uint8_t *)(uintptr_t)reason};
        a->error =
            arena_slice_str(&b->verb->arena, slice_sub(slice_str(phrase_text(reason)), 0, WEBHOOK_ERROR_BYTES_MAX));
        TRY_ALLOC(a->error);
    }
    a->http_status = answer.status;
    b->attempts[b->report.n_attempts++] = a;
    attempt_count(b, a);
    if (webhook_is_overloaded(answer.status)) {
        b->report.pause_ms =
            webhook_jitter_ms(webhook_pause_ms(b->pauses, answer.retry_after_ms), rng_u64(rng_system()));
        return ERR_THROTTLED;
    }
    return e;
}

/* The first error ends the batch, so a dead or overloaded receiver is not called for each event that waits. */
static void attempts_make(struct batch *b, const Pb__ReadWebhookDeliveriesResult *due)
{
    const uint64_t end_ms = clock_mono_ms(clock_system()) + u64_min(BATCH_MS, b->client->timeout_ms);
    for (size_t i = 0; i < due->n_deliveries; i++) {
        if (attempt_make(b, due->deliveries[i]) != OK || clock_mono_ms(clock_system()) >= end_ms ||
            __atomic_load_n(b->client->stopped, __ATOMIC_RELAXED)) {
            break;
        }
    }
    dial_free(b->dial);
}

static enum err batch_report(struct batch *b, uint64_t lease_ms)
{
    b->report.lease_ms = (uint32_t)lease_ms;
    return verb_directory_call(b->verb, rpc_webhook_report(&b->report));
}

enum err webhook_batch_run(struct verb *v, const struct webhook_client *c, uint64_t webhook, bool *out_more)
{
    struct batch b = {.verb = v, .client = c, .report = PB__OP_WEBHOOK_REPORT__INIT};
    Pb__ReadWebhookDeliveries read = PB__READ_WEBHOOK_DELIVERIES__INIT;
    const Pb__ReadWebhookDeliveriesResult *due;
    b.report.webhook = webhook;
    b.report.sender = c->sender;
    b.report.attempts = b.attempts;
    TRY(batch_report(&b, LEASE_TIMEOUTS * c->timeout_ms));
    read.webhook = webhook;
    read.due = true;
    read.limit = WEBHOOK_ATTEMPTS_MAX;
    TRY(verb_webhook_deliveries_read(v, &read, &due));
    b.webhook = due->webhook;
    b.pauses = due->webhook->pauses;
    attempts_make(&b, due);
    TRY(batch_report(&b, 0));
    *out_more = b.delivered > 0 && b.report.pause_ms == 0 && b.webhook->waiting > b.report.n_attempts;
    return OK;
}

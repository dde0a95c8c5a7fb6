#include "frontend/relay/sending/relay_result.h"

#include "frontend/mail/submit.h"
#include "frontend/relay/sending/relay_backoff.h"
#include "frontend/relay/state/relay_metrics.h"
#include "frontend/relay/state/relay_top.h"
#include "proto/base/log.h"

/* --- the mail log --- */

static const struct {
    const char *event, *text;
} results[] = {
    [RELAY_DEFERRED] = {.event = "relay.deferred", .text = "message waits for another attempt"},
    [RELAY_DELIVERED] = {.event = "relay.delivered", .text = "message sent"},
    [RELAY_FAILED] = {.event = "relay.failed", .text = "message cannot be delivered"},
};

void relay_result_log(const struct relay_parcel *p)
{
    const Pb__QueueWork *w = p->work;
    const struct relay_message message = relay_parcel_message(p);
    uint64_t delay_ms = u64_minus(relay_wall_ms(p->relay), w->first_due_ms);
    uint32_t counts[RELAY_TOP_RESULTS] = {0};
    for (size_t i = 0; i < w->parcel->n_rcpts; i++) {
        const struct relay_rcpt_status *rcpt = &p->statuses.rcpts[i];
        if (rcpt->reply == NULL) {
            continue;
        }
        counts[rcpt->result]++;
        relay_metrics_count_recipient(rcpt->result);
        log_info(results[rcpt->result].event, results[rcpt->result].text, LOG_STR("id", w->message->id),
                 LOG_STR("from", w->message->reverse_path), LOG_STR("to", w->parcel->rcpts[i]->address),
                 LOG_STR("user", w->message->originator), LOG_U64("size", relay_message_bytes(&message)),
                 LOG_STR("site", p->route.site_name), LOG_STR("host", rcpt->reply->host), LOG_STR("tls", p->result.tls),
                 LOG_STR("status", rcpt->reply->status), LOG_STR("result", rcpt->reply->text), LOG_U64("ms", delay_ms));
    }
    if (p->statuses.delivered) {
        relay_metrics_observe_delay(delay_ms);
    }
    relay_top_count(p->route.site, p->route.site_name, counts);
}

/* --- the result --- */

static bool outcome_fits(const Pb__QueueOutcome *o, const struct relay_rcpt_status *status)
{
    return o->result == status->result && o->passed_dsn == status->passed_dsn && o->own_block == status->own_block &&
           strcmp(o->reply->text, status->reply->text) == 0 && strcmp(o->reply->host, status->reply->host) == 0;
}

/* Neighbours with the same status share an outcome. */
static void gather_outcomes(struct relay_parcel *p)
{
    Pb__QueueOutcome *o = NULL;
    for (size_t i = 0; i < p->work->parcel->n_rcpts; i++) {
        const struct relay_rcpt_status *status = &p->statuses.rcpts[i];
        if (status->reply == NULL) { /* it was not tried, and is due again at once */
            p->result.retry_ms = 0;
            continue;
        }
        if (o == NULL || !outcome_fits(o, status)) {
            o = &p->outcomes[i];
            pb__queue_outcome__init(o);
            o->rcpts = &p->outcome_rcpts[i];
            o->result = status->result;
            o->reply = status->reply;
            o->passed_dsn = status->passed_dsn;
            o->own_block = status->own_block;
            p->result.outcomes[p->result.n_outcomes++] = o;
        }
        o->rcpts[o->n_rcpts++] = p->work->parcel->rcpts[i]->n;
        p->n_failed += status->result == RELAY_FAILED && !status->own_block && !relay_is_notice(p->work) &&
                       !relay_is_source_mail(p->work);
    }
}

/* The mail stays for its whole lifetime, in which an operator can fix the server that refuses it. */
static void defer_failures(struct relay_parcel *p)
{
    for (size_t i = 0; i < p->work->parcel->n_rcpts; i++) {
        if (p->statuses.rcpts[i].result == RELAY_FAILED) {
            p->statuses.rcpts[i].result = RELAY_DEFERRED;
        }
    }
}

/* Local delivery mostly fails for a few seconds only, as during an election. So does an attempt that we gave up with
 * 4.3.0 ourselves, as when storage restarts. */
static uint64_t first_retry_ms(const struct relay_parcel *p)
{
    const Pb__QueueReply *reply = p->statuses.rcpts[0].reply;
    if (relay_is_local(p->work) || (reply != NULL && !reply->remote && strcmp(reply->status, "4.3.0") == 0)) {
        return u64_min(p->relay->config.retry_first_ms, RELAY_TROUBLE_RETRY_MS);
    }
    return p->relay->config.retry_first_ms;
}

void relay_result_set_tried(struct relay_parcel *p)
{
    struct relay *r = p->relay;
    uint64_t age_ms = u64_minus(relay_wall_ms(r), p->work->first_due_ms);
    p->result.what = PB__QUEUE_RESULT__WHAT__TRIED;
    p->result.retry_ms =
        (uint32_t)relay_backoff_ms(age_ms, p->work->ref->attempt, first_retry_ms(p), r->config.retry_max_ms, &r->rng);
    if (p->retry_ms != 0) {
        p->result.retry_ms = (uint32_t)p->retry_ms;
    }
    if (relay_is_source_mail(p->work)) {
        p->result.lifetime_ms = r->config.submit->lifetime_ms;
        p->result.warn_ms = r->config.submit->warn_ms;
    }
    if ((p->work->message->flags & QUEUE_FLAG_KEEP) != 0) {
        defer_failures(p);
    }
    gather_outcomes(p);
    if (!relay_is_notice(p->work)) {
        relay_result_log(p);
    }
}

void relay_result_set_released(struct relay_parcel *p, uint64_t retry_ms)
{
    p->result.what = PB__QUEUE_RESULT__WHAT__RELEASE;
    p->result.retry_ms = (uint32_t)retry_ms;
}

/* The mail log, and the relays' metrics. */
#include "frontend/relay/relay_envelope.h"
#include "frontend/relay/relay_internal.h"
#include "frontend/relay/relay_top.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"

#define RECIPIENTS "pillarbox_relay_recipients_total"
#define RECIPIENTS_HELP "Attempts to deliver queued mail to a recipient, by their result"
#define SESSIONS "pillarbox_relay_sessions_total"
#define SESSIONS_HELP "Connections to other mail servers, by whether they came as far as MAIL"

METRIC_COUNTER_L(metric_deferred, RECIPIENTS, RECIPIENTS_HELP, "result=\"deferred\"");
METRIC_COUNTER_L(metric_delivered, RECIPIENTS, RECIPIENTS_HELP, "result=\"delivered\"");
METRIC_COUNTER_L(metric_failed, RECIPIENTS, RECIPIENTS_HELP, "result=\"failed\"");
METRIC_COUNTER_L(metric_opened, SESSIONS, SESSIONS_HELP, "result=\"opened\"");
METRIC_COUNTER_L(metric_not_opened, SESSIONS, SESSIONS_HELP, "result=\"failed\"");
METRIC_COUNTER(metric_pauses, "pillarbox_relay_pauses_total", "Pauses that began since a server asked us to slow down");
METRIC_GAUGE(metric_connections, "pillarbox_relay_connections", "Connections to other mail servers");
METRIC_GAUGE(metric_nodes, "pillarbox_relay_nodes",
             "Storage nodes that answer calls for work, counted for each relay thread");
METRIC_GAUGE(metric_parcels, "pillarbox_relay_parcels", "Parcels that this process has taken from the queue");
METRIC_HISTOGRAM(metric_delay, "pillarbox_relay_delay_seconds", "Time from a message's acceptance to its delivery");

static const struct {
    const char *event, *text;
    struct metric *metric;
} results[] = {
    [RELAY_DEFERRED] = {.event = "relay.deferred",
                        .text = "message waits for another attempt",
                        .metric = &metric_deferred},
    [RELAY_DELIVERED] = {.event = "relay.delivered", .text = "message sent", .metric = &metric_delivered},
    [RELAY_FAILED] = {.event = "relay.failed", .text = "message cannot be delivered", .metric = &metric_failed},
};

void relay_metrics_register(void)
{
    struct metric *const all[] = {&metric_deferred,   &metric_delivered,   &metric_failed, &metric_opened,
                                  &metric_not_opened, &metric_connections, &metric_nodes,  &metric_parcels,
                                  &metric_delay,      &metric_pauses};
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        metric_register(all[i]);
    }
}

void relay_log_attempt(const struct relay_parcel *p)
{
    const Pb__QueueWork *w = p->work;
    uint64_t delay_ms = u64_minus(relay_wall_ms(p->relay), w->first_due_ms);
    uint32_t counts[RELAY_TOP_RESULTS] = {0};
    for (size_t i = 0; i < w->parcel->n_rcpts; i++) {
        const struct relay_fate *fate = &p->fates[i];
        if (fate->reply == NULL) {
            continue;
        }
        counts[fate->result]++;
        metric_inc(results[fate->result].metric);
        log_info(results[fate->result].event, results[fate->result].text, LOG_STR("id", w->message->id),
                 LOG_STR("from", w->message->reverse_path), LOG_STR("to", w->parcel->rcpts[i]->address),
                 LOG_STR("user", w->message->tenant), LOG_U64("size", relay_message_bytes(w)),
                 LOG_STR("site", p->route.site_name), LOG_STR("host", fate->reply->host), LOG_STR("tls", p->result.tls),
                 LOG_STR("status", fate->reply->status), LOG_STR("result", fate->reply->text), LOG_U64("ms", delay_ms));
    }
    if (p->delivered) {
        metric_observe_us(&metric_delay, delay_ms * 1000);
    }
    relay_top_count(p->route.site, p->route.site_name, counts);
}

void relay_count_nodes(int change)
{
    metric_add(&metric_nodes, change);
}

void relay_count_parcels(int change)
{
    metric_add(&metric_parcels, change);
}

void relay_count_connections(int change)
{
    metric_add(&metric_connections, change);
}

void relay_count_pause(void)
{
    metric_inc(&metric_pauses);
}

void relay_count_opening(bool succeeded)
{
    metric_inc(succeeded ? &metric_opened : &metric_not_opened);
}

#include "frontend/relay/state/relay_metrics.h"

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

void relay_metrics_register(void)
{
    struct metric *const all[] = {&metric_deferred,   &metric_delivered,   &metric_failed, &metric_opened,
                                  &metric_not_opened, &metric_connections, &metric_nodes,  &metric_parcels,
                                  &metric_delay,      &metric_pauses};
    for (size_t i = 0; i < sizeof(all) / sizeof(all[0]); i++) {
        metric_register(all[i]);
    }
}

void relay_metrics_count_nodes(int change)
{
    metric_add(&metric_nodes, change);
}

void relay_metrics_count_parcels(int change)
{
    metric_add(&metric_parcels, change);
}

void relay_metrics_count_connections(int change)
{
    metric_add(&metric_connections, change);
}

void relay_metrics_count_pause(void)
{
    metric_inc(&metric_pauses);
}

void relay_metrics_count_opening(bool succeeded)
{
    metric_inc(succeeded ? &metric_opened : &metric_not_opened);
}

void relay_metrics_count_recipient(Pb__QueueOutcome__Result result)
{
    static struct metric *const by_result[] = {
        [RELAY_DEFERRED] = &metric_deferred, [RELAY_DELIVERED] = &metric_delivered, [RELAY_FAILED] = &metric_failed};
    metric_inc(by_result[result]);
}

void relay_metrics_observe_delay(uint64_t delay_ms)
{
    metric_observe_us(&metric_delay, delay_ms * 1000);
}

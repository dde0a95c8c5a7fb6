#include "frontend/relay/state/relay_metrics.h"

#include "proto/base/metrics.h"

#define RECIPIENTS "pillarbox_relay_recipients_total"
#define RECIPIENTS_HELP "Number of attempts to deliver queued mail to a recipient, by result."
#define SESSIONS "pillarbox_relay_sessions_total"
#define SESSIONS_HELP "Number of connections to other mail servers, by whether they got as far as the MAIL command."

METRIC_COUNTER_L(metric_deferred, RECIPIENTS, RECIPIENTS_HELP, "result=\"deferred\"");
METRIC_COUNTER_L(metric_delivered, RECIPIENTS, RECIPIENTS_HELP, "result=\"delivered\"");
METRIC_COUNTER_L(metric_failed, RECIPIENTS, RECIPIENTS_HELP, "result=\"failed\"");
METRIC_COUNTER_L(metric_opened, SESSIONS, SESSIONS_HELP, "result=\"opened\"");
METRIC_COUNTER_L(metric_not_opened, SESSIONS, SESSIONS_HELP, "result=\"failed\"");
METRIC_COUNTER(metric_pauses, "pillarbox_relay_pauses_total",
               "Number of delivery pauses started because a receiving server asked for slower delivery.");
METRIC_GAUGE(metric_connections, "pillarbox_relay_connections", "Number of open connections to other mail servers.");
METRIC_GAUGE(metric_nodes, "pillarbox_relay_nodes",
             "Number of storage nodes that respond to requests for queued mail, counted once for each relay thread.");
METRIC_GAUGE(metric_parcels, "pillarbox_relay_parcels",
             "Number of queue entries that this process is currently delivering.");
METRIC_HISTOGRAM(metric_delay, "pillarbox_relay_delay_seconds",
                 "Time from a message's acceptance to its delivery by the relay.");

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

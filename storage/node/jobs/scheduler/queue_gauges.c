#include "storage/node/jobs/scheduler/queue_gauges.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/metrics_top.h"
#include "proto/base/minmax.h"

#define RECIPIENTS(var, state)                                                                                         \
    METRIC_GAUGE_L(var, "pillarbox_queue_recipients", "Number of recipients in the outgoing queue, by state.",         \
                   "state=\"" state "\"")

RECIPIENTS(metric_ready, "ready");
RECIPIENTS(metric_waiting, "waiting");
RECIPIENTS(metric_leased, "leased");
RECIPIENTS(metric_held, "held");
METRIC_GAUGE(metric_messages, "pillarbox_queue_messages", "Number of messages in the outgoing queue.");
METRIC_GAUGE(metric_bytes, "pillarbox_queue_bytes", "Total size of the messages in the outgoing queue.");
METRIC_GAUGE(metric_notices, "pillarbox_queue_notices",
             "Number of delivery results for which a DSN is still to be sent.");
METRIC_GAUGE(
    metric_undeliverable, "pillarbox_queue_undeliverable",
    "Number of failed queue entries that are held in the queue because nobody can be notified of the failure.");
METRIC_GAUGE(metric_held_parcels, "pillarbox_queue_held_parcels",
             "Number of queue entries for other servers that are held until an operator releases them.");
METRIC_GAUGE(metric_oldest, "pillarbox_queue_oldest_seconds", "Age of the oldest message in the outgoing queue.");
METRIC_GAUGE(metric_stopped, "pillarbox_queue_stopped_shards",
             "Number of shards led by this node whose queue is stopped.");
METRIC_GAUGE(
    metric_relays, "pillarbox_queue_relays",
    "Number of relays (outgoing SMTP clients) that fetch queued mail from this node. While it is 0, no mail is sent.");
METRIC_GAUGE(
    metric_unserved, "pillarbox_queue_unserved_parcels",
    "Number of queue entries that are waiting because no relay (outgoing SMTP client) is available to send them.");
METRIC_TOP(metric_sites, "pillarbox_queue_site_parcels",
           "Number of ready and waiting queue entries for each of the ten destinations (smarthosts or sets of MX "
           "hosts) with the most entries.",
           "site");

static void totals_set(const struct queue_totals *totals)
{
    metric_set(&metric_ready, (int64_t)totals->recipients[PARCEL_READY]);
    metric_set(&metric_waiting, (int64_t)totals->recipients[PARCEL_WAITING]);
    metric_set(&metric_leased, (int64_t)totals->recipients[PARCEL_LEASED]);
    metric_set(&metric_held, (int64_t)totals->recipients[PARCEL_HELD]);
    metric_set(&metric_messages, (int64_t)totals->messages);
    metric_set(&metric_bytes, (int64_t)totals->bytes);
    metric_set(&metric_notices, (int64_t)totals->notices);
}

static void sites_set(const struct queue_stats *c)
{
    struct metric_top_value values[QUEUE_STATS_SITES] = {{0}};
    size_t n = 0;
    for (; n < QUEUE_STATS_SITES && c->sites[n].parcels > 0; n++) {
        values[n] = (struct metric_top_value){c->sites[n].name, c->sites[n].parcels};
    }
    metric_top_set(&metric_sites, values, n);
}

void queue_gauges_set(const struct queue_stats *c, uint64_t wall_ms, bool *io_stopped)
{
    totals_set(&c->totals);
    sites_set(c);
    metric_set(&metric_oldest, (int64_t)(u64_minus(wall_ms, c->oldest_ms) / 1000));
    metric_set(&metric_undeliverable, (int64_t)c->undeliverable);
    metric_set(&metric_held_parcels, (int64_t)c->held);
    metric_set(&metric_stopped, c->stopped_shards);
    metric_set(&metric_relays, c->relays);
    metric_set(&metric_unserved, (int64_t)c->unserved);
    if (c->stopped_shards > 0 && !*io_stopped) {
        log_warn("queue.stopped", "the queue is stopped: no mail leaves until `pillarbox ctl queue start` is run",
                 LOG_U64("shards", c->stopped_shards));
    }
    *io_stopped = c->stopped_shards > 0;
}

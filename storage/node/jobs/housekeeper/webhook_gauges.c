#include "storage/node/jobs/housekeeper/webhook_gauges.h"

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/webhooks/status.h"

#define EVENTS_HELP "Number of undelivered events of all webhooks, by state. Reported by the directory shard's leader."
METRIC_GAUGE_L(metric_waiting, "pillarbox_webhook_events", EVENTS_HELP, "state=\"waiting\"");
METRIC_GAUGE_L(metric_failed, "pillarbox_webhook_events", EVENTS_HELP, "state=\"failed\"");
METRIC_GAUGE(metric_failing, "pillarbox_webhooks_failing",
             "Number of webhooks whose events have been waiting for an hour, or that have abandoned an event within "
             "the last day.");

/* Leaves *out alone if another node leads the directory. */
static enum err webhooks_read(const struct worker *by, struct arena *arena, struct webhooks *out)
{
    struct store s;
    SCOPED_TXN(t);
    if (worker_led_prefix(by, (struct shard_id){0}, s.prefix) != OK) {
        return OK;
    }
    TRY(kv_begin(by->node->kv, false, &t));
    s.t = t;
    return webhooks_status(&s, clock_wall_ms(by->node->clock), arena, out);
}

void webhook_gauges_tick(const struct worker *by, uint64_t *io_logged_ms)
{
    const uint64_t logged_ms = *io_logged_ms;
    struct webhooks all = {.n = 0};
    int64_t waiting = 0;
    int64_t failed = 0;
    int64_t failing = 0;
    SCOPED_ARENA(arena, WEBHOOKS_ARENA_BYTES);
    if (webhooks_read(by, &arena, &all) != OK) {
        return; /* the gauges keep their values until the next tick */
    }
    for (size_t i = 0; i < all.n; i++) {
        const Pb__Webhook *w = all.at[i];
        waiting += (int64_t)w->waiting;
        failed += (int64_t)w->failed;
        failing += w->failing;
        if (w->dropped_ms > logged_ms) {
            log_warn("webhook.dropped", "webhook events were deleted before they could be delivered",
                     LOG_STR("webhook", w->name), LOG_U64("total", w->dropped));
        }
        *io_logged_ms = u64_max(*io_logged_ms, w->dropped_ms);
    }
    metric_set(&metric_waiting, waiting);
    metric_set(&metric_failed, failed);
    metric_set(&metric_failing, failing);
}

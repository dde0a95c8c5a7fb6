#include "storage/webhooks/status.h"

#include "proto/base/minmax.h"
#include "storage/directory/cluster.h"
#include "storage/webhooks/deliveries.h"

#define LATE_MS (60 * 60 * 1000)

enum err webhooks_are_stopped(const struct store *s, struct arena *arena, bool *out)
{
    struct dir_cluster cluster;
    TRY(dir_cluster_get(s, arena, &cluster));
    *out = cluster.failover == PB__FAILOVER_STATE__FAILOVER_DRILL;
    return OK;
}

static enum err status_fill(const struct store *s, uint64_t now_ms, struct arena *arena, Pb__Webhook *io)
{
    Pb__WebhookDelivery *next = NULL;
    const uint64_t given_up_ms = u64_max(io->failed_ms, io->dropped_ms);
    TRY(store_optional(webhook_delivery_first(s, io->id, WEBHOOK_WAITING, arena, &next)));
    io->failing = given_up_ms != 0 && u64_minus(now_ms, given_up_ms) < WEBHOOK_DAY_MS;
    if (next != NULL) {
        uint64_t stuck_ms = io->failing_ms != 0 ? u64_min(io->failing_ms, next->due_ms) : next->due_ms;
        if (next->attempts > 0) { /* the receiver may take all other events */
            stuck_ms = u64_min(stuck_ms, webhook_event_ms(next->event));
        }
        io->failing = io->failing || u64_minus(now_ms, stuck_ms) > LATE_MS;
        io->due = next->due_ms <= now_ms && !webhook_is_leased(io, now_ms) && io->pause_end_ms == 0;
    }
    return OK;
}

enum err webhooks_status(const struct store *s, uint64_t now_ms, struct arena *arena, struct webhooks *out)
{
    struct webhooks all;
    bool stopped = false;
    TRY(webhooks_get(s, arena, &all));
    if (all.n > 0) {
        TRY(webhooks_are_stopped(s, arena, &stopped));
    }
    out->n = 0;
    for (size_t i = 0; i < all.n; i++) {
        Pb__Webhook *w = all.at[i];
        if (w->removed) {
            continue;
        }
        if (!webhook_is_paused(w, now_ms)) {
            w->pause_end_ms = 0;
        }
        if (!stopped) {
            TRY(status_fill(s, now_ms, arena, w));
        }
        w->secret.len = 0;
        w->previous_secret.len = 0;
        out->at[out->n++] = w;
    }
    return OK;
}

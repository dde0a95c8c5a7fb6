#include "storage/node/requests/log_holds.h"

#include "proto/base/minmax.h"
#include "storage/node/local/node_dir.h"

void log_holds_init(struct log_holds *h, const struct node_common *n)
{
    h->node = n;
    h->n = 0;
    pthread_mutex_init(&h->lock, NULL);
    if (node_dir_hold_get(n->data_dir)) {
        volume_logs_hold(n->volume, clock_mono_ms(n->clock) + LOG_HOLD_MS_MAX);
    }
}

void log_holds_fini(struct log_holds *h)
{
    pthread_mutex_destroy(&h->lock);
}

static enum err set_locked(struct log_holds *h, uint64_t run, uint32_t hold_ms)
{
    const uint64_t now_ms = clock_mono_ms(h->node->clock);
    uint64_t until_ms = 0;
    size_t kept = 0;
    for (size_t i = 0; i < h->n; i++) {
        if (h->holds[i].run != run && h->holds[i].until_ms > now_ms) {
            until_ms = u64_max(until_ms, h->holds[i].until_ms);
            h->holds[kept++] = h->holds[i];
        }
    }
    h->n = kept;
    if (hold_ms > 0) {
        if (h->n == LOG_HOLDS_MAX) {
            return ERR_LIMIT;
        }
        h->holds[h->n++] = (struct log_hold){.run = run, .until_ms = now_ms + hold_ms};
        until_ms = u64_max(until_ms, now_ms + hold_ms);
    }
    volume_logs_hold(h->node->volume, until_ms);
    node_dir_hold_put(h->node->data_dir, h->n > 0);
    return OK;
}

enum err log_holds_set(struct log_holds *h, uint64_t run, uint32_t hold_ms)
{
    if (hold_ms > LOG_HOLD_MS_MAX) {
        return ERR_INVAL;
    }
    pthread_mutex_lock(&h->lock);
    enum err e = set_locked(h, run, hold_ms);
    pthread_mutex_unlock(&h->lock);
    return e;
}

#include "storage/node/requests/log_pins.h"

#include "proto/base/minmax.h"
#include "storage/node/local/node_dir.h"

void log_pins_init(struct log_pins *h, const struct node_common *n)
{
    h->node = n;
    h->n = 0;
    pthread_mutex_init(&h->lock, NULL);
    if (node_dir_log_pin_get(n->data_dir)) {
        volume_logs_pin(n->volume, clock_mono_ms(n->clock) + LOG_PIN_MS_MAX);
    }
}

void log_pins_fini(struct log_pins *h)
{
    pthread_mutex_destroy(&h->lock);
}

static enum err set_locked(struct log_pins *h, uint64_t run, uint32_t pin_ms)
{
    const uint64_t now_ms = clock_mono_ms(h->node->clock);
    uint64_t until_ms = 0;
    size_t kept = 0;
    for (size_t i = 0; i < h->n; i++) {
        if (h->pins[i].run != run && h->pins[i].until_ms > now_ms) {
            until_ms = u64_max(until_ms, h->pins[i].until_ms);
            h->pins[kept++] = h->pins[i];
        }
    }
    h->n = kept;
    if (pin_ms > 0) {
        if (h->n == LOG_PINS_MAX) {
            return ERR_LIMIT;
        }
        h->pins[h->n++] = (struct log_pin){.run = run, .until_ms = now_ms + pin_ms};
        until_ms = u64_max(until_ms, now_ms + pin_ms);
    }
    volume_logs_pin(h->node->volume, until_ms);
    node_dir_log_pin_put(h->node->data_dir, h->n > 0);
    return OK;
}

enum err log_pins_set(struct log_pins *h, uint64_t run, uint32_t pin_ms)
{
    if (pin_ms > LOG_PIN_MS_MAX) {
        return ERR_INVAL;
    }
    pthread_mutex_lock(&h->lock);
    enum err e = set_locked(h, run, pin_ms);
    pthread_mutex_unlock(&h->lock);
    return e;
}

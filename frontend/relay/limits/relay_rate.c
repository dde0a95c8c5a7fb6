#include "frontend/relay/limits/relay_rate.h"

#include "proto/base/minmax.h"

#define MINUTE_US 60000000
#define TIMER_LATE_US 30000 /* a rate makes up for timers that are this late */

static struct relay_throughput throughput_at(const struct relay_throughput *p, uint64_t now_ms)
{
    struct relay_throughput now = {.last_ms = now_ms};
    uint64_t periods = now_ms / RELAY_THROUGHPUT_MS - p->last_ms / RELAY_THROUGHPUT_MS;
    if (periods == 0) {
        now.present = p->present;
        now.previous = p->previous;
    } else if (periods == 1) {
        now.previous = p->present;
    }
    return now;
}

void relay_throughput_count(struct relay_throughput *p, uint64_t now_ms)
{
    *p = throughput_at(p, now_ms);
    p->present++;
}

uint32_t relay_throughput_get(const struct relay_throughput *p, uint64_t now_ms)
{
    struct relay_throughput now = throughput_at(p, now_ms);
    return u32_max(now.present, now.previous);
}

uint64_t relay_rate_wait_ms(const struct relay_rate *r, uint64_t now_ms)
{
    return (u64_minus(r->next_us, now_ms * 1000) + 999) / 1000;
}

void relay_rate_spend(struct relay_rate *r, uint32_t messages_minute, uint64_t now_ms)
{
    if (messages_minute == 0) {
        return;
    }
    if (r->next_us + TIMER_LATE_US < now_ms * 1000) {
        r->next_us = now_ms * 1000;
    }
    r->next_us += (MINUTE_US - 1) / messages_minute + 1;
}

#include "frontend/relay/relay_pace.h"

#include "proto/base/minmax.h"

#define MINUTE_US 60000000
#define TIMER_LATE_US 30000 /* a rate makes up for timers that are this late */
#define CALM_MS 1000
#define DEAD_FIRST_MS 1000
#define WINDOW_UNUSED_MAX 2 /* success says nothing about connections that were not opened */

static struct relay_pace pace_at(const struct relay_pace *p, uint64_t now_ms)
{
    struct relay_pace now = {.last_ms = now_ms};
    uint64_t periods = now_ms / RELAY_PACE_MS - p->last_ms / RELAY_PACE_MS;
    if (periods == 0) {
        now.present = p->present;
        now.previous = p->previous;
    } else if (periods == 1) {
        now.previous = p->present;
    }
    return now;
}

void relay_pace_count(struct relay_pace *p, uint64_t now_ms)
{
    *p = pace_at(p, now_ms);
    p->present++;
}

uint32_t relay_pace_get(const struct relay_pace *p, uint64_t now_ms)
{
    struct relay_pace now = pace_at(p, now_ms);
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

void relay_window_init(struct relay_window *w)
{
    *w = (struct relay_window){.size = RELAY_WINDOW_FIRST};
}

bool relay_window_allows(const struct relay_window *w, uint32_t open, uint64_t now_ms)
{
    if (now_ms < w->calm_until_ms || w->failures >= RELAY_WINDOW_DEAD_FAILURES) {
        return open == 0;
    }
    return open < (uint32_t)w->size;
}

void relay_window_answered(struct relay_window *w)
{
    w->failures = 0;
    w->dead_ms = w->dead_until_ms = 0;
}

void relay_window_succeeded(struct relay_window *w, uint32_t open, uint64_t now_ms)
{
    if (now_ms >= u64_max(w->calm_until_ms, w->halved_until_ms) && w->size < open + WINDOW_UNUSED_MAX) {
        w->size += 1 / w->size;
    }
}

void relay_window_failed(struct relay_window *w, uint32_t open, uint64_t dead_ms_max, uint64_t now_ms)
{
    w->size -= 1 / w->size;
    if (w->size < 1) {
        w->size = 1;
    }
    w->calm_until_ms = now_ms + CALM_MS;
    w->failures = u32_min(w->failures + 1, RELAY_WINDOW_DEAD_FAILURES);
    if (w->failures == RELAY_WINDOW_DEAD_FAILURES && open == 1) {
        w->dead_ms = u64_min(u64_max(2 * w->dead_ms, DEAD_FIRST_MS), dead_ms_max);
        w->dead_until_ms = now_ms + w->dead_ms;
    }
}

void relay_window_halve(struct relay_window *w, uint64_t now_ms)
{
    w->size = w->size < 2 ? 1 : w->size / 2;
    w->halved_until_ms = now_ms + CALM_MS;
}

bool relay_window_is_dead(const struct relay_window *w, uint64_t now_ms)
{
    return now_ms < w->dead_until_ms;
}

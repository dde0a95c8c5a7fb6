#include "frontend/relay/limits/relay_concurrency.h"

#include "proto/base/minmax.h"

#define HOLD_OFF_MS 1000
#define DEAD_FIRST_MS 1000
#define UNUSED_MAX 2 /* success says nothing about connections that were not opened */

void relay_concurrency_init(struct relay_concurrency *c)
{
    *c = (struct relay_concurrency){.limit = RELAY_CONCURRENCY_FIRST};
}

bool relay_concurrency_allows(const struct relay_concurrency *c, uint32_t open, uint64_t now_ms)
{
    if (now_ms < c->hold_off_until_ms || c->failures >= RELAY_CONCURRENCY_DEAD_FAILURES) {
        return open == 0;
    }
    return open < (uint32_t)c->limit;
}

void relay_concurrency_answered(struct relay_concurrency *c)
{
    c->failures = 0;
    c->dead_ms = c->dead_until_ms = 0;
}

void relay_concurrency_succeeded(struct relay_concurrency *c, uint32_t open, uint64_t now_ms)
{
    if (now_ms >= u64_max(c->hold_off_until_ms, c->halved_until_ms) && c->limit < open + UNUSED_MAX) {
        c->limit += 1 / c->limit;
    }
}

void relay_concurrency_failed(struct relay_concurrency *c, uint32_t open, uint64_t dead_ms_max, uint64_t now_ms)
{
    c->limit -= 1 / c->limit;
    if (c->limit < 1) {
        c->limit = 1;
    }
    c->hold_off_until_ms = now_ms + HOLD_OFF_MS;
    c->failures = u32_min(c->failures + 1, RELAY_CONCURRENCY_DEAD_FAILURES);
    if (c->failures == RELAY_CONCURRENCY_DEAD_FAILURES && open == 1) {
        c->dead_ms = u64_min(u64_max(2 * c->dead_ms, DEAD_FIRST_MS), dead_ms_max);
        c->dead_until_ms = now_ms + c->dead_ms;
    }
}

void relay_concurrency_halve(struct relay_concurrency *c, uint64_t now_ms)
{
    c->limit = c->limit < 2 ? 1 : c->limit / 2;
    c->halved_until_ms = now_ms + HOLD_OFF_MS;
}

bool relay_concurrency_is_dead(const struct relay_concurrency *c, uint64_t now_ms)
{
    return now_ms < c->dead_until_ms;
}

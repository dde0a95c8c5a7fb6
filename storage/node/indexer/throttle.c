#include "storage/node/indexer/throttle.h"

#include "proto/base/minmax.h"

#define CHECK_MS 200 /* a rate over less time says little */
#define STEP_MS 250
#define BUSY_STEP_MS 40

void throttle_update(struct throttle *p, struct throttle_load load, uint64_t now_ms)
{
    uint64_t ms = now_ms - p->checked_ms;
    if (ms < CHECK_MS) {
        return;
    }
    bool busy = u64_minus(load.entries, p->load.entries) * 1000 >= THROTTLE_BUSY_ENTRIES_PER_S * ms ||
                u64_minus(load.cpu_ms, p->load.cpu_ms) * 1000 >= THROTTLE_BUSY_CPU_MS_PER_S * ms;
    if (busy) {
        p->busy_until_ms = now_ms + THROTTLE_QUIET_MS;
    }
    p->load = load;
    p->checked_ms = now_ms;
}

bool throttle_rests(const struct throttle *p, uint64_t now_ms)
{
    return now_ms < p->busy_until_ms && now_ms < p->rest_until_ms;
}

uint64_t throttle_step_ms(const struct throttle *p, uint64_t now_ms)
{
    return now_ms < p->busy_until_ms ? BUSY_STEP_MS : STEP_MS;
}

/* The rest is noted on a quiet node too: clients may have come during the step. */
void throttle_worked(struct throttle *p, uint64_t took_ms, uint64_t now_ms)
{
    uint64_t rest_ms = u64_max(took_ms, 1) * (100 - THROTTLE_BUSY_PERCENT) / THROTTLE_BUSY_PERCENT;
    p->rest_until_ms = now_ms + u64_min(rest_ms, THROTTLE_REST_MS_MAX);
}

#include "storage/node/writer/gather.h"

#include "proto/base/minmax.h"

#define BATCH_MAX 8 /* a larger batch keeps the cores busy during its flush */
#define WAIT_FLUSHES 2
#define WAIT_US_MAX 1000
#define PENALTY_MAX 256

static uint32_t arrived(const struct gather *g)
{
    return __atomic_load_n(&g->arrived, __ATOMIC_ACQUIRE);
}

bool gather_add(struct gather *g)
{
    return __atomic_add_fetch(&g->arrived, 1, __ATOMIC_ACQ_REL) == __atomic_load_n(&g->expected, __ATOMIC_RELAXED);
}

bool gather_is_complete(const struct gather *g)
{
    return arrived(g) >= g->expected;
}

uint64_t gather_begin(struct gather *g, uint64_t now_us)
{
    if (arrived(g) == 0 || gather_is_complete(g) || now_us >= g->until_us || g->expected > BATCH_MAX) {
        return 0;
    }
    if (g->skips > 0) {
        g->skips--;
        return 0;
    }
    return g->until_us;
}

void gather_end(struct gather *g, bool has_waited)
{
    if (has_waited && gather_is_complete(g)) {
        g->penalty /= 2;
    } else if (has_waited) {
        g->skips = g->penalty;
        g->penalty = u32_min(2 * g->penalty + 1, PENALTY_MAX);
    }
    g->taken = __atomic_exchange_n(&g->arrived, 0, __ATOMIC_ACQ_REL);
}

/* One slow flush moves the usual time only a little. */
void gather_turned(struct gather *g, uint64_t commit_us_total, uint64_t now_us)
{
    const uint64_t us = commit_us_total - g->commit_us_total;
    g->commit_us_total = commit_us_total;
    if (us == 0) {
        return;
    }
    g->flush_us = (7 * g->flush_us + u64_min(us, WAIT_US_MAX)) / 8;
    g->until_us = now_us + u64_min(WAIT_FLUSHES * g->flush_us, WAIT_US_MAX);
    __atomic_store_n(&g->expected, g->taken + arrived(g), __ATOMIC_RELAXED);
}

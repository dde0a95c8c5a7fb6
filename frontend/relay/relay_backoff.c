#include "frontend/relay/relay_backoff.h"

#include "proto/base/minmax.h"

uint64_t relay_backoff_ms(uint64_t age_ms, uint64_t first_ms, uint64_t max_ms, struct rng *rng)
{
    uint64_t wait_ms = u64_min(u64_min(age_ms, max_ms) + first_ms, max_ms);
    return wait_ms - rng_below(rng, wait_ms / 10 + 1);
}

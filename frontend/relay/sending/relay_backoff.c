#include "frontend/relay/sending/relay_backoff.h"

#include "proto/base/minmax.h"

uint64_t relay_backoff_ms(uint64_t age_ms, uint32_t attempt, uint64_t first_ms, uint64_t max_ms, struct rng *rng)
{
    uint64_t by_attempt_ms = first_ms;
    for (uint32_t i = 1; i < attempt && by_attempt_ms < max_ms; i++) {
        by_attempt_ms *= 2;
    }
    uint64_t by_age_ms = u64_min(age_ms, max_ms) + first_ms;
    uint64_t wait_ms = u64_min(u64_min(by_age_ms, by_attempt_ms), max_ms);
    return wait_ms - rng_below(rng, wait_ms / 10 + 1);
}

#include <gtest/gtest.h>

#include "frontend/relay/relay_backoff.h"

namespace
{

TEST(RelayBackoff, TheWaitDoublesUpToItsBound)
{
    struct rng rng;
    rng_seeded_init(&rng, 1);
    uint64_t age = 0;
    for (uint64_t seconds : {450u, 900u, 1800u, 3600u, 7200u, 14400u, 14400u}) {
        uint64_t wait = relay_backoff_ms(age, 450'000, 14'400'000, &rng);
        EXPECT_LE(wait, seconds * 1000);
        EXPECT_GE(wait, seconds * 900);
        age += seconds * 1000;
    }
    EXPECT_GE(relay_backoff_ms(UINT64_MAX, 10, 1000, &rng), 900u);
}

} // namespace

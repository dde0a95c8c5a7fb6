#include <gtest/gtest.h>

#include "../env.hh"
#include "expiry.h"

/* PB_SIM_SEEDS=n runs up to that seed. */
TEST(AutoexpungeSim, OnlyOldMailUnderARuleIsRemovedAndAllOfItInTheEnd)
{
    expiry::Happened happened;
    for (uint64_t seed = sim::env("PB_SIM_FROM", 1); seed <= sim::env("PB_SIM_SEEDS", 12) && !HasFailure(); seed++) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        expiry::run(seed, &happened);
    }
    for (const char *what : {"messages expunged", "imported messages expunged", "folders renamed", "restores",
                             "clock jumps", "account moves", "stale requests", "visits skipped during a rename"}) {
        std::cout << what << ": " << happened[what] << "\n";
        EXPECT_GT(happened[what], 0u) << what;
    }
}

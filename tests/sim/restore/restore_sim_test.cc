#include "../mail/swarm.h"
#include "restoring.h"
#include "tests/support/thorough.hh"

namespace
{

#ifdef PB_SANITIZE_address
constexpr uint64_t SEEDS = 2;
#else
constexpr uint64_t SEEDS = 20;
#endif

void counts_print(const restoring::Happened &happened)
{
    for (const auto &[what, n] : happened) {
        if (post::env("PB_SIM_COUNTS", 0) != 0) {
            printf("%10llu %s\n", static_cast<unsigned long long>(n), what.c_str());
        }
    }
}

/* The variables are those of sim_mail. */
restoring::Happened seeds_run(void (*run)(uint64_t, restoring::Happened *), uint64_t usual_seeds, const char *wanted)
{
    const uint64_t only = post::env("PB_SIM_SEED", 0);
    const uint64_t seeds = only != 0 ? only : post::env("PB_SIM_SEEDS", usual_seeds);
    restoring::Happened happened;
    for (uint64_t seed = only != 0 ? only : post::env("PB_SIM_FROM", 1); seed <= seeds && !testing::Test::HasFailure();
         seed++) {
        SCOPED_TRACE("PB_SIM_SEED=" + std::to_string(seed));
        run(seed, &happened);
    }
    EXPECT_GT(happened["moves begun"], 0u);
    EXPECT_TRUE(only != 0 || happened[wanted] > 0) << wanted;
    EXPECT_GT(happened["requests turned away"], 0u);
    counts_print(happened);
    return happened;
}

TEST(RestoreSim, BringsEveryAccountBackOnceUnderFaults)
{
    seeds_run([](uint64_t seed, restoring::Happened *h) { restoring::run(seed, h); },
              short_or_thorough<uint64_t>(1, SEEDS), "restores to a time");
}

TEST(RestoreSim, DoesSoFromABucketThatFailsStallsFlipsBitsAndForgets)
{
    const auto in_bucket = [](uint64_t seed, restoring::Happened *h) { restoring::run(seed, h, true); };
    EXPECT_GT(seeds_run(in_bucket, SEEDS / 2, "restores to a time")["uploads forgotten"], 0u);
}

TEST(RestoreSim, ReadsFromFollowersWhatLeadersLack)
{
    restoring::Happened happened;
    for (uint64_t seed = 1; seed <= short_or_thorough<uint64_t>(1, SEEDS) && !testing::Test::HasFailure(); seed++) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        restoring::followers_run(seed, &happened);
    }
    EXPECT_GT(happened["log reads from followers"], 0u);
}

TEST(RestoreSim, AStandbySiteFollowsIsPromotedAndTakesTheLateMailOnce)
{
    seeds_run(restoring::failover_run, SEEDS / 2, "late messages");
}

/* In this seed, a shard that has no row of its own yet inherits the digest of a handoff. */
TEST(RestoreSim, AShardThatInheritsAHandoffPassesItsCheck)
{
    restoring::Happened happened;
    restoring::failover_run(35, &happened);
}

TEST(RestoreSim, RollingChainsRestoreAfterEveryManifestWhileShardsLag)
{
    restoring::Happened happened;
    const uint64_t only = post::env("PB_SIM_SEED", 0);
    const uint64_t seeds = only != 0 ? only : post::env("PB_SIM_SEEDS", short_or_thorough<uint64_t>(1, SEEDS / 2));
    for (uint64_t seed = std::max<uint64_t>(only, 1); seed <= seeds && !testing::Test::HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_SEED=" + std::to_string(seed));
        restoring::rolling_run(seed, &happened);
    }
    counts_print(happened);
    for (const char *what : {"manifests with a lagging shard", "manifests of an incomplete chain", "transfers by nodes",
                             "increments beside a base", "restores to a time"}) {
        EXPECT_GT(happened[what], 0u) << what;
    }
}

TEST(RestoreSim, AStandbySiteFollowsRollingChainsWithoutReloading)
{
    seeds_run(restoring::rolling_failover_run, short_or_thorough<uint64_t>(1, SEEDS / 2), "transfers by nodes");
}

TEST(RestoreSim, APromotedSiteContinuesTheChainThatItHasFollowed)
{
    seeds_run(restoring::joined_run, short_or_thorough<uint64_t>(2, SEEDS), "chains across two promotions");
}

TEST(RestoreSim, AStandbySiteIsPromotedWithoutTheBucketWhileItReloadsAShard)
{
    seeds_run(restoring::bucket_loss_run, short_or_thorough<uint64_t>(1, SEEDS / 2), "loads from a download");
}

} // namespace

/* PB_SIM_SEED=n runs that seed alone; PB_SIM_SEEDS=n runs up to that one, from PB_SIM_FROM; PB_SIM_MS: with faults;
 * PB_SIM_COUNTS=1 says what happened, PB_SIM_TRACE=1 when. */
#include "scripted.h"

namespace
{

using post::env;
using Happened = std::map<std::string, uint64_t>;

#ifdef PB_SANITIZE_address
constexpr uint64_t SEEDS = 2;
constexpr uint64_t STORY_SEEDS = 1;
#else
constexpr uint64_t SEEDS = 24;
constexpr uint64_t STORY_SEEDS = 4;
#endif

Happened run(uint64_t seeds, const std::function<scripted::Options(uint64_t)> &options)
{
    Happened sum;
    uint64_t last = env("PB_SIM_SEED", env("PB_SIM_SEEDS", seeds));
    for (uint64_t seed = env("PB_SIM_SEED", env("PB_SIM_FROM", 1)); seed <= last && !testing::Test::HasFailure();
         seed++) {
        SCOPED_TRACE("PB_SIM_SEED=" + std::to_string(seed));
        scripted::Scripted w(seed, options(seed));
        w.run();
        for (const auto &[what, n] : w.happened) {
            sum[what] += n;
        }
    }
    for (const auto &[what, n] : sum) {
        if (env("PB_SIM_COUNTS", 0) != 0) {
            printf("%10llu %s\n", static_cast<unsigned long long>(n), what.c_str());
        }
    }
    EXPECT_GT(sum["messages taken"], 0u);
    return sum;
}

TEST(OutcomeSim, EachIsDoneExactlyOnceUnderRandomFaults)
{
    run(SEEDS, [](uint64_t seed) {
        scripted::Options o = scripted::on_cluster(post::swarm(seed));
        o.move_per_min = 30 * static_cast<int>(seed % 3);
        o.quota_per_min = 60 * static_cast<int>(seed % 2);
        return o;
    });
}

TEST(OutcomeSim, EachIsDoneExactlyOnceWhileAccountsMoveAndMailboxesFillUp)
{
    Happened happened = run(STORY_SEEDS, [](uint64_t seed) {
        scripted::Options o = scripted::on_cluster(post::fierce(seed));
        o.accounts = 1;
        o.move_per_min = 60;
        o.quota_per_min = 120;
        o.crash_per_min = o.transfer_per_min = 10;
        o.call_loss_percent = 3;
        o.discard_percent = 30;
        return o;
    });
    for (const char *what :
         {"moves begun", "outcomes that waited for room", "duplicates seen", "messages beyond the count",
          "messages abandoned after their parts", "recipients who discard", "recipients whose owner is told",
          "recipients held as undeliverable"}) {
        EXPECT_GT(happened[what], 0u) << what;
    }
}

} // namespace

/* PB_SIM_SEED=n runs that seed alone; PB_SIM_SEEDS=n runs up to that one, from PB_SIM_FROM; PB_SIM_OUTAGES: of a seed;
 * PB_SIM_COUNTS=1 says what happened, PB_SIM_TRACE=1 when. */
extern "C" {
#include "proto/base/log.h"
}

#include "combined.h"
#include "tests/support/thorough.hh"

namespace
{

using post::env;
using sending::Happened;

#ifdef PB_SANITIZE_address
constexpr uint64_t SEEDS = 2;
constexpr uint64_t SINGLE_SEEDS = 1;
#else
constexpr uint64_t SEEDS = 60;
constexpr uint64_t SINGLE_SEEDS = 10;
#endif

/* Each of `wanted` must happen, unless only some of the seeds run. */
void run(uint64_t seeds, const std::function<Happened(uint64_t)> &simulate, std::vector<std::string> wanted)
{
    Happened sum;
    log_set_level(LOG_LEVEL_ERROR);
    const uint64_t first = env("PB_SIM_SEED", env("PB_SIM_FROM", 1));
    const uint64_t last = env("PB_SIM_SEED", env("PB_SIM_SEEDS", short_or_thorough<uint64_t>(1, seeds)));
    for (uint64_t seed = first; seed <= last && !testing::Test::HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_SEED=" + std::to_string(seed));
        for (const auto &[what, n] : simulate(seed)) {
            sum[what] += n;
        }
    }
    for (const auto &[what, n] : sum) {
        if (env("PB_SIM_COUNTS", 0) != 0) {
            printf("%10llu %s\n", static_cast<unsigned long long>(n), what.c_str());
        }
    }
    if (first != 1 || last < seeds || testing::Test::HasFailure()) {
        return;
    }
    for (const char *extent : {"a node", "a shard's majority", "the cluster"}) {
        for (const char *duration : {"minutes", "days", "weeks"}) {
            wanted.push_back(std::string("outages of ") + extent + " for " + duration);
        }
    }
    for (const std::string &what : wanted) {
        EXPECT_GT(sum[what], 0u) << what;
    }
}

TEST(LongTimeSim, MonthsWithOutagesNeitherLoseNorDoubleMail)
{
    auto simulate = [](uint64_t seed) {
        long_time::Combined w(seed, long_time::swarm(seed));
        w.run_with_restore();
        return w.happened;
    };
    run(SEEDS, simulate,
        {"jumps of all clocks", "jumps of one clock", "outages before handoff_done", "moves begun",
         "moves begun by splits", "cross MOVE OK", "cross COPY OK", "recipients of scheduled mail stored",
         "recipients of scheduled mail delivered", "recipients whose mail has expired", "queued messages restored",
         "receipts of handoffs released", "replicas replaced by a copy"});
}

/* Its ledger also checks UIDs, flags, folders and uploads, and that reads are linearizable. */
TEST(LongTimeSim, TheWorkloadOfSimMailKeepsItsPromises)
{
    auto simulate = [](uint64_t seed) {
        post::PostOptions o = seed % 2 == 0 ? post::swarm(seed) : post::fierce(seed);
        post::long_time(&o);
        o.accounts = 1;
        o.devices = 2;
        o.pause_ms = 800;
        o.move_per_min = 30;
        post::Post w(seed, o);
        w.run();
        return w.happened;
    };
    run(SINGLE_SEEDS, simulate, {"mail acknowledged", "accounts that ended elsewhere"});
}

} // namespace

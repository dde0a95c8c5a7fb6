/* PB_SIM_SEED=n runs that seed alone; PB_SIM_SEEDS=n runs up to that one, from PB_SIM_FROM; PB_SIM_MS: with faults;
 * PB_SIM_COUNTS=1 says what happened, PB_SIM_TRACE=1 when. */
#include "sharing.h"

namespace
{

using post::env;

#ifdef PB_SANITIZE_address
constexpr uint64_t SEEDS = 2;
#else
constexpr uint64_t SEEDS = 40;
#endif

/* The first seed has a high load and few faults, so that it shows all that the workload does. */
sharing::Options options_of(uint64_t seed)
{
    sharing::Options o = sharing::on_cluster(seed % 8 == 1 ? post::fierce(seed) : post::swarm(seed));
    o.move_per_min = seed % 2 == 1 ? 60 : 0;
    o.ms = env("PB_SIM_MS", 12000);
    if (seed % 8 == 1) {
        o.crash_per_min = o.transfer_per_min = 10;
    }
    return o;
}

TEST(SharesSim, NothingIsLostOrDoubledAndRevocationsHold)
{
    std::map<std::string, uint64_t> happened;
    const uint64_t last = env("PB_SIM_SEED", env("PB_SIM_SEEDS", SEEDS));
    const uint64_t first = env("PB_SIM_SEED", env("PB_SIM_FROM", 1));
    for (uint64_t seed = first; seed <= last && !HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_SEED=" + std::to_string(seed));
        sharing::Sharing w(seed, options_of(seed));
        w.run();
        for (const auto &[what, n] : w.happened) {
            happened[what] += n;
        }
    }
    for (const auto &[what, n] : happened) {
        if (env("PB_SIM_COUNTS", 0) != 0) {
            printf("%10llu %s\n", static_cast<unsigned long long>(n), what.c_str());
        }
    }
    for (const char *what : {"cross MOVE OK", "cross COPY OK", "requests refused after a revocation"}) {
        EXPECT_TRUE(first != 1 || happened[what] > 0) << what;
    }
}

} // namespace

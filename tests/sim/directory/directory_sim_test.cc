#include "names.h"

/* PB_SIM_SEEDS=n runs up to that seed. */
TEST(DirectorySim, ReplicasNeverDenyANameAndAreAtMostAsOldAsTheLeadersIndex)
{
    const char *asked = getenv("PB_SIM_SEEDS");
    const uint64_t seeds = asked != nullptr ? std::stoull(asked) : 3;
    uint64_t changes = 0, by_leader = 0, by_replica = 0, declined = 0;
    for (uint64_t seed = 1; seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        names::Names w(seed, names::faults(seed));
        w.run();
        changes += w.changes;
        by_leader += w.by_leader;
        by_replica += w.by_replica;
        declined += w.declined;
    }
    std::cout << changes << " changes; answers: " << by_leader << " by leaders, " << by_replica << " by replicas, "
              << declined << " declined\n";
    EXPECT_GT(changes, 10 * seeds);
    EXPECT_GT(by_replica, 20 * seeds);
}

#include "swarm.h"

namespace
{

/* PB_SIM_SEED=n runs that seed alone; PB_SIM_SEEDS=n runs up to that one, from PB_SIM_FROM; PB_SIM_MS: with faults;
 * PB_SIM_COUNTS=1 says what happened, PB_SIM_TRACE=1 when. PB_SIM_GROWTH=1: every seed adds shards, not each seventh.
 */
#ifdef PB_SANITIZE_address
constexpr uint64_t SEEDS = 6; /* five times as slow */
#else
constexpr uint64_t SEEDS = 30;
#endif

/* Runs with moves search for handoffs anyway, so they give mail up too. None of the first seeds has moves. One of them
 * has handoffs, and is shorter for it. */
post::PostOptions options_of(uint64_t seed)
{
    post::PostOptions o = post::swarm(seed);
    o.closing_percent = 70;
    o.flap_per_min = static_cast<int>(seed % 3) * 10;
    o.prefetch_ms = post::env("PB_SIM_PREFETCH_MS", seed % 3 == 2 ? 20 : 0);
    if (seed == 5) {
        o.ms /= 5;
        o.packed_from_ms = 0;
    }
    if (seed % 7 == 6 || post::env("PB_SIM_GROWTH", 0) != 0) {
        post::growth(&o);
        o.ms = post::env("PB_SIM_MS", 10000);
    } else if (seed == 5 || o.move_per_min > 0) {
        post::refusals(&o);
        o.srs_percent = 10;
    }
    return o;
}

/* The short run with handoffs gives up so few recipients that any change of timing can leave it with none. This repeats
 * it with other seeds until one is given up, and returns their number. */
uint64_t give_up_with_further_seeds()
{
    for (uint64_t seed = 1001; seed <= 1010; seed++) {
        SCOPED_TRACE("further seed " + std::to_string(seed));
        post::Post w(seed, options_of(5));
        w.run();
        if (w.happened["recipients given up"] > 0) {
            return w.happened["recipients given up"];
        }
    }
    return 0;
}

TEST(MailSim, KeepsItsPromisesUnderRandomLoadAndFaults)
{
    uint64_t only = post::env("PB_SIM_SEED", 0);
    uint64_t seeds = only != 0 ? only : post::env("PB_SIM_SEEDS", SEEDS);
    uint64_t acks = 0;
    std::map<std::string, uint64_t> happened;
    for (uint64_t seed = only != 0 ? only : post::env("PB_SIM_FROM", 1); seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_SEED=" + std::to_string(seed));
        post::PostOptions o = options_of(seed);
        o.confirm_checks = post::env("PB_SIM_CONFIRM_CHECKS", 1) != 0;
        post::Post w(seed, o);
        w.run();
        acks += w.counts.acks;
        w.happened["elections"] += w.counts.elections;
        w.happened["reads under a lease"] += w.counts.reads_leased;
        w.happened["crashes"] += w.counts.crashes;
        w.happened["changes of a configuration"] += w.counts.changes;
        w.happened["backups restored"] += w.counts.backups;
        w.happened["replicas thrown away"] += w.counts.emptied;
        w.happened["dry runs"] += w.counts.dry_runs;
        w.happened["commits"] += w.counts.commits;
        for (const auto &[what, n] : w.happened) {
            happened[what] += n;
        }
    }
    EXPECT_GT(acks, only != 0 ? 0u : 100u);
    if (only == 0 && post::env("PB_SIM_SEEDS", 0) == 0) {
        EXPECT_TRUE(happened["recipients given up"] > 0 || give_up_with_further_seeds() > 0);
        EXPECT_GT(happened["SRS senders kept"], 0u);
        EXPECT_GT(happened["shards added"], 0u);
    }
    for (const auto &[what, n] : happened) {
        if (post::env("PB_SIM_COUNTS", 0) != 0) {
            printf("%10llu %s\n", static_cast<unsigned long long>(n), what.c_str());
        }
    }
}

/* Only damage that a read notices: the checkers of mail have no model of a replica that has lost a write. */
TEST(MailSim, DamagedDisksLoseNoMail)
{
    uint64_t found = 0;
    const uint64_t seeds = post::env("PB_SIM_DAMAGE_SEEDS", SEEDS / 3);
    for (uint64_t seed = post::env("PB_SIM_DAMAGE_FROM", 1); seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_DAMAGE_FROM=" + std::to_string(seed));
        post::PostOptions o = post::swarm(seed);
        o.voters = o.nodes;
        o.change_per_min = o.table_per_min = o.move_per_min = 0;
        o.damage_per_min = 120;
        o.damage = cluster::DAMAGE_SEEN_BY_READS;
        o.scrub_ms = 100;
        post::Post w(seed, o);
        w.run();
        found += w.counts.found;
    }
    EXPECT_GT(found, 0u);
}

/* Every fence times out while the faults last. A small account is left behind after twelve timeouts. */
TEST(MailSim, ASplitEndsWithoutTheAccountsThatCannotMove)
{
    const uint64_t seeds = post::env("PB_SIM_FENCE_SEEDS", SEEDS / 6);
    for (uint64_t seed = 1; seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        post::PostOptions o;
        post::growth(&o);
        o.nodes = o.voters = 3;
        o.crash_per_min = 1;
        o.transfer_per_min = 4; /* A new leader retries without the split's growing pause. */
        o.move_per_min = 0;
        o.ms = 600000;
        o.added_max = 1;
        o.only_splits = true;
        o.remove_percent = o.folder_percent = 0; /* An account that loses mail may get new attempts. */
        o.devices = 1;
        o.pause_ms = 10000;
        o.look_ms = 100;
        o.fence_loss_percent = 100;
        post::Post w(seed, o);
        w.run();
        EXPECT_GT(w.happened["accounts left behind by splits"], 0u) << w.happened["moves begun by splits"] << " moves";
    }
}

/* PB_SIM_FOLLOWER_SEEDS=n runs up to that seed. Accounts move in every second one. */
TEST(MailSim, AClientThatResyncsEndsEqualToTheServer)
{
    std::map<std::string, uint64_t> happened;
    const uint64_t seeds = post::env("PB_SIM_FOLLOWER_SEEDS", SEEDS / 3);
    for (uint64_t seed = 1; seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("seed " + std::to_string(seed));
        post::PostOptions o = post::swarm(seed);
        post::followers(&o);
        o.ms /= 2;
        o.pause_ms = 100;
        o.shards = 3;
        o.move_per_min = seed % 2 == 0 ? 60 : 0;
        o.converge_ms = 180000;
        post::Post w(seed, o);
        w.run();
        for (const auto &[what, n] : w.happened) {
            happened[what] += n;
        }
    }
    EXPECT_GT(happened["folder events followed"], 0u);
    EXPECT_GT(happened["messages that vanished from a cache"], 0u);
    EXPECT_GT(happened["calls that followed an account"], 0u);
}

} // namespace

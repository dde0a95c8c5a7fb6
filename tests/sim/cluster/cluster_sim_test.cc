#include <iostream>

#include "../env.hh"
#include "toy.h"
#include "tests/support/thorough.hh"

namespace
{

/* PB_SIM_SEED=n runs that seed alone; PB_SIM_SEEDS=n runs more of them, from PB_SIM_FROM; PB_SIM_COUNTS=1
 * says what happened, PB_SIM_TRACE=1 when. */
using sim::env;

#ifdef PB_SANITIZE_address
constexpr uint64_t SEEDS = 8; /* five times as slow */
#else
constexpr uint64_t SEEDS = 40;
#endif

/* Clocks that are as bad as the lease allows. */
void lease(cluster::Options *o, int drift_percent)
{
    o->drift_percent = drift_percent;
    o->drift_most = true;
    o->slow_permille = -10 * drift_percent;
    o->lease_percent = drift_percent == 5 ? 11 : 50; /* 1.05 / 0.95, 1.2 / 0.8 */
}

cluster::Options with_closing_links(cluster::Options o, uint64_t seed)
{
    o.closing_percent = 70;
    o.flap_per_min = static_cast<int>((seed + 1) % 3) * 10;
    return o;
}

/* A swarm: each seed has its own mix. */
cluster::Options options_of(uint64_t seed)
{
    cluster::Options o;
    o.ms = env("PB_SIM_MS", 60000);
    o.nodes = seed % 3 == 0 ? 5 : 3;
    o.voters = seed % 7 == 0 ? 1 : o.nodes;
    o.shards = 1 + seed % 3;
    o.log_entries_max = seed % 3 == 1 ? 40 : 100000; /* a short log: nodes that were away catch up by a copy */
    o.log_bytes_max = 1 << 30;
    o.log_age_ms = seed % 3 == 2 ? 10000 : 0;
    o.crash_per_min = static_cast<int>(seed % 5) * 4;
    o.cut_per_min = static_cast<int>(seed % 4) * 10;
    o.partition_per_min = static_cast<int>(seed % 6);
    o.full_per_min = seed % 4 == 1 ? 10 : 0;
    o.squeeze_per_min = seed % 5 == 4 ? 4 : 0;
    o.stall_per_min = seed % 5 == 3 ? 4 : 0;
    o.change_per_min = seed % 2 == 0 ? 40 : 0;
    o.table_per_min = seed % 4 == 2 ? 20 : 0;
    if (o.table_per_min > 0) {
        o.change_per_min = 0;
        o.nodes = seed % 3 == 0 ? 7 : 5;
    }
    o.quiet_ms = seed % 8 == 0 ? 15000 : env("PB_SIM_QUIET_MS", 3000);
    o.transfer_per_min = static_cast<int>(seed % 3) * 4;
    o.loss_percent = static_cast<int>(seed % 4);
    o.delay_ms = seed % 5 == 2 ? 60 : 5;
    o.commit_ms = seed % 4 == 2 ? 40 : 3;
    o.ops_per_s = 10 + static_cast<int>(seed % 8) * 10;
    o.prefetch_ms = env("PB_SIM_PREFETCH_MS", seed % 5 % 2 == 0 ? 0 : 40);
    o.lag_per_min = seed % 4 == 3 ? 4 : 0;
    o.body_max = seed % 9 == 4 ? 60000 : 9000;
    o.copy_bytes_per_s = seed % 2 == 1 ? 120 * o.body_max : 0; /* copies wait for their turn */
    o.trace = env("PB_SIM_TRACE", 0) != 0;
    o.jump_per_min = seed % 6 == 5 ? 6 : 0;
    if (env("PB_SIM_LEASE", seed / 4 % 2 == 0)) {
        lease(&o, seed % 2 == 0 ? 5 : 20);
        o.hand_over_and_stall_percent = seed % 7 < 3 ? 30 : 0;
    }
    return with_closing_links(o, seed);
}

TEST(ClusterSim, KeepsItsPromisesUnderRandomLoadAndFaults)
{
    uint64_t only = env("PB_SIM_SEED", 0);
    uint64_t seeds = only != 0 ? only : env("PB_SIM_SEEDS", SEEDS);
    cluster::Counts all = {};
    for (uint64_t seed = only != 0 ? only : env("PB_SIM_FROM", 1); seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_SEED=" + std::to_string(seed));
        cluster::Toy w(seed, options_of(seed));
        w.run();
        all.acks += w.counts.acks;
        all.elections += w.counts.elections;
        all.crashes += w.counts.crashes;
        all.changes += w.counts.changes;
        all.emptied += w.counts.emptied;
        all.messages += w.counts.messages;
        all.unknown += w.counts.unknown;
        all.commits += w.counts.commits;
        EXPECT_EQ(w.counts.dry_runs > 0, w.options.prefetch_ms > 0);
        all.reads += w.counts.reads;
        all.reads_refused += w.counts.reads_refused;
        all.reads_late += w.counts.reads_late;
        all.reads_leased += w.counts.reads_leased;
    }
    EXPECT_GT(all.acks, 100u);
    EXPECT_GT(all.elections, only == 0 && seeds > 3 ? 10u : 0u);
    EXPECT_GT(all.reads, only != 0 ? 0 : all.acks / 2);
    EXPECT_GE(all.reads_leased, only != 0 ? 0 : all.reads / 20);
    if (env("PB_SIM_COUNTS", 0) != 0) {
        printf("%llu reads, %llu under a lease, %llu refused, %llu in vain\n",
               static_cast<unsigned long long>(all.reads), static_cast<unsigned long long>(all.reads_leased),
               static_cast<unsigned long long>(all.reads_refused), static_cast<unsigned long long>(all.reads_late));
        printf("%llu acks, %llu tried again, %llu elections, %llu crashes, %llu changes, %llu left, %llu messages, "
               "%llu commits\n",
               static_cast<unsigned long long>(all.acks), static_cast<unsigned long long>(all.unknown),
               static_cast<unsigned long long>(all.elections), static_cast<unsigned long long>(all.crashes),
               static_cast<unsigned long long>(all.changes), static_cast<unsigned long long>(all.emptied),
               static_cast<unsigned long long>(all.messages), static_cast<unsigned long long>(all.commits));
    }
}

TEST(ClusterSim, FollowersThatAreAlwaysBehindGoOnConfirming)
{
    cluster::Options o;
    o.shards = 1;
    o.crash_per_min = o.cut_per_min = o.partition_per_min = o.full_per_min = o.transfer_per_min = o.loss_percent = 0;
    o.ops_per_s = 400;
    o.body_max = 100;
    o.prefetch_ms = 160;
    o.delay_ms = 1;
    cluster::Toy w(1, o);
    for (auto &n : w.nodes) {
        n->checksums = true;
    }
    w.begin();
    w.step_ms(1000);
    for (int i = 0; i < short_or_thorough(12, 32); i++) {
        w.step_ms(250);
        EXPECT_LT(w.nodes[0]->unanswered(), 100u) << "after " << i * 250 << " ms";
    }
    w.end();
}

TEST(ClusterSim, CopiesThatAreBrokenOffGoOnAndEndEqual)
{
    uint64_t resumed = 0;
    for (uint64_t seed = env("PB_SIM_FROM", 1); seed <= env("PB_SIM_SEEDS", SEEDS) && !HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_FROM=" + std::to_string(seed));
        cluster::Toy w(seed, with_closing_links(cluster::broken_copies(seed), seed));
        w.run();
        resumed += w.counts.resumed;
    }
    printf("%llu copies were resumed\n", static_cast<unsigned long long>(resumed));
    EXPECT_GT(resumed, 0u);
}

TEST(ClusterSim, ThePlannerComesToRestWithTheNodesEquallyFull)
{
    for (uint64_t seed = env("PB_SIM_FROM", 1); seed <= env("PB_SIM_SEEDS", SEEDS) && !HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_FROM=" + std::to_string(seed));
        cluster::Options o = cluster::uneven(seed);
        o.trace = env("PB_SIM_TRACE", 0) != 0;
        cluster::Toy w(seed, o);
        w.run();
        EXPECT_GE(w.counts.plans, w.options.shards);
    }
}

TEST(ClusterSim, VotersMoveIntoZonesThatAppearLaterAndAreNeverFewer)
{
    const std::vector<std::vector<uint64_t>> layouts = {
        {1, 1, 2, 2, 3}, {1, 1, 1, 2, 2}, {1, 1, 1, 0, 0}, {1, 1, 2, 3}, {1, 1, 1, 1, 2, 3}};
    for (uint64_t seed = env("PB_SIM_FROM", 1); seed <= (env("PB_SIM_SEEDS", SEEDS) + 3) / 4 && !HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_FROM=" + std::to_string(seed));
        cluster::Options o = cluster::uneven(seed);
        o.zones = layouts[(seed - 1) % layouts.size()];
        o.nodes = static_cast<unsigned>(o.zones.size());
        o.table_per_min = 12;
        cluster::Toy w(seed, o);
        w.run();
        EXPECT_GT(w.counts.plans, w.options.shards);
    }
}

TEST(ClusterSim, DamagedDisksLoseNothingAndAreHealed)
{
    const uint64_t seeds = env("PB_SIM_SEEDS", SEEDS);
    cluster::Counts all = {};
    for (uint64_t seed = env("PB_SIM_FROM", 1); seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_FROM=" + std::to_string(seed));
        cluster::Options o = with_closing_links(cluster::bad_disks(seed), seed);
        o.trace = env("PB_SIM_TRACE", 0) != 0;
        cluster::Toy w(seed, o);
        w.run();
        all.acks += w.counts.acks;
        all.damaged += w.counts.damaged;
        all.healed += w.counts.healed;
        all.repaired += w.counts.repaired;
        all.rebuilt += w.counts.rebuilt;
    }
    std::cout << all.acks << " writes; " << all.damaged << " rows damaged on " << all.healed << " disks, "
              << all.repaired << " repaired, " << all.rebuilt << " replicas rebuilt\n";
    if (env("PB_SIM_FROM", 1) == 1) {
        EXPECT_GT(all.repaired, 0u);
        EXPECT_GT(all.rebuilt, 0u);
    }
}

TEST(ClusterSim, NodesOnOlderCopiesOfTheirDisksLoseNothing)
{
    const uint64_t seeds = env("PB_SIM_SEEDS", SEEDS);
    uint64_t rollbacks = 0;
    for (uint64_t seed = env("PB_SIM_FROM", 1); seed <= seeds && !HasFailure(); seed++) {
        SCOPED_TRACE("PB_SIM_FROM=" + std::to_string(seed));
        cluster::Options o = with_closing_links(cluster::rollbacks(seed), seed);
        o.trace = env("PB_SIM_TRACE", 0) != 0;
        cluster::Toy w(seed, o);
        w.run();
        rollbacks += w.counts.rollbacks;
    }
    std::cout << rollbacks << " rollbacks\n";
    EXPECT_GT(rollbacks, 0u);
}

/* Three replicas of each shard. PB_SIM_NODES=300 PB_SIM_SHARDS=7000 is the size of ten million mailboxes. */
TEST(ClusterSim, ManyNodesKeepThePromises)
{
    cluster::Options o;
    o.spread = true;
    o.nodes = static_cast<unsigned>(env("PB_SIM_NODES", 24));
    o.shards = static_cast<uint32_t>(env("PB_SIM_SHARDS", 48));
    o.ms = env("PB_SIM_MS", 20000);
    o.converge_ms = env("PB_SIM_CONVERGE_MS", 300000);
    o.log_entries_max = 8;
    o.crash_per_min = o.cut_per_min = o.partition_per_min = o.full_per_min = 1;
    o.long_dead_percent = 10;
    o.closing_percent = 70;
    o.flap_per_min = 20;
    o.table_per_min = 30;
    o.planner_from_ms = 0;
    o.transfer_per_min = static_cast<int>(o.nodes);
    o.ops_per_s = o.reads_per_s = static_cast<int>(o.shards);
    o.body_max = 300;
    o.staged_percent = 2;
    cluster::Toy w(env("PB_SIM_SEED", 1), o);
    w.run();
    const cluster::Counts &c = w.counts;
    std::cout << o.nodes << " nodes, " << o.shards << " shards, " << w.now() / 1000 << " s: " << c.acks << " writes, "
              << c.reads << " reads, " << c.crashes << " crashes, " << c.elections << " leaderships, " << c.changes
              << " changes of the table, " << c.plans << " plans, " << c.emptied << " replicas left, " << c.messages
              << " messages\n";
    EXPECT_GT(c.acks, o.ms * o.shards / 2000);
    EXPECT_GT(c.crashes, 0u);
    EXPECT_GT(c.changes, 0u);
    EXPECT_GT(c.elections, o.shards);
}

/* Leaders are cut off and replaced, and do not hear of it. */
cluster::Options restless(cluster::Reads reads)
{
    cluster::Options o;
    o.ms = env("PB_SIM_MS", 30000);
    o.shards = 1;
    o.crash_per_min = 0;
    o.full_per_min = 0;
    o.partition_per_min = 1;
    o.transfer_per_min = 2;
    o.lag_per_min = 8;
    o.delay_ms = 40;
    o.ops_per_s = 60;
    o.reads_per_s = 300;
    o.reads = reads;
    o.complain = reads == cluster::Reads::ASKED;
    o.trace = env("PB_SIM_TRACE", 0) != 0;
    return o;
}

uint64_t stale_reads(const cluster::Options &o)
{
    uint64_t stale = 0;
    uint64_t reads = 0; /* of all seeds: in one, leaders may be busy with long uncommitted logs most of the time */
    for (uint64_t seed = 2; seed <= (o.complain ? env("PB_SIM_SEEDS", 3) : 12) && stale == 0; seed++) {
        cluster::Toy w(seed, o);
        w.run();
        stale += w.counts.reads_stale;
        reads += w.counts.reads;
        EXPECT_EQ(w.counts.reads_leased > w.counts.reads / 2, o.lease_percent != 0);
    }
    EXPECT_GT(reads, 1000u);
    return stale;
}

TEST(ClusterSim, TheCheckerFindsReadsThatAreNotLinearizable)
{
    EXPECT_GT(stale_reads(restless(cluster::Reads::UNASKED)), 0u);
    EXPECT_GT(stale_reads(restless(cluster::Reads::ANY_ANSWER)), 0u);
    EXPECT_EQ(stale_reads(restless(cluster::Reads::ASKED)), 0u);
}

/* A leader is cut off, and its clock is as slow as the lease allows, or slower. */
TEST(ClusterSim, TheCheckerFindsALeaseWhoseClockDriftsTooFar)
{
    cluster::Options o = restless(cluster::Reads::ASKED);
    lease(&o, 20);
    o.flap_per_min = 20;
    EXPECT_EQ(stale_reads(o), 0u);
    o.flap_per_min = 0;
    o.slow_permille = -900;
    o.complain = false;
    EXPECT_GT(stale_reads(o), 0u);
}

} // namespace

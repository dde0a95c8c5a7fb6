/* PB_SIM_SEED=n runs that seed alone; PB_SIM_SEEDS=n runs up to that one, from PB_SIM_FROM; PB_SIM_MS: with faults;
 * PB_SIM_COUNTS=1 says what happened, PB_SIM_TRACE=1 when. */
#include "swarm.h"
#include "tests/support/thorough.hh"

namespace
{

using post::env;
using sending::Happened;
using sending::Options;
using sending::Sending;

#ifdef PB_SANITIZE_address
constexpr uint64_t SEEDS = 2;
constexpr uint64_t STORY_SEEDS = 1;
constexpr uint64_t MANY_MESSAGES = 1000;
#else
constexpr uint64_t SEEDS = 24;
constexpr uint64_t STORY_SEEDS = 4;
constexpr uint64_t MANY_MESSAGES = 20000;
#endif

void print(const Happened &happened)
{
    for (const auto &[what, n] : happened) {
        if (env("PB_SIM_COUNTS", 0) != 0 || what.find("duplicates") == 0 || what == "recipients delivered" ||
            what.find(" killed") != what.npos) {
            printf("%10llu %s\n", static_cast<unsigned long long>(n), what.c_str());
        }
    }
}

Happened run(uint64_t seeds, const std::function<Options(uint64_t)> &options)
{
    Happened sum;
    uint64_t last = env("PB_SIM_SEED", env("PB_SIM_SEEDS", seeds));
    for (uint64_t seed = env("PB_SIM_SEED", env("PB_SIM_FROM", 1)); seed <= last && !testing::Test::HasFailure();
         seed++) {
        SCOPED_TRACE("PB_SIM_SEED=" + std::to_string(seed));
        Sending w(seed, options(seed));
        w.run();
        for (const auto &[what, n] : w.happened) {
            sum[what] += n;
        }
    }
    print(sum);
    EXPECT_GT(sum["recipients delivered"], 0u);
    return sum;
}

/* Relays are healthy and slow remote servers keep leases open, while storage has these faults. */
Happened nothing_is_doubled(const std::function<void(Options *)> &faults)
{
    Happened happened = run(STORY_SEEDS, [&](uint64_t seed) {
        Options o = sending::calm(seed);
        o.accounts = 1;
        o.slow_percent = 20;
        o.voters = seed % 2 == 0 ? 1 : 3; /* a sole voter keeps its term through anything */
        faults(&o);
        return o;
    });
    EXPECT_EQ(happened["duplicates"], 0u);
    return happened;
}

TEST(QueueSim, KeepsItsPromisesUnderRandomLoadAndFaults)
{
    run(short_or_thorough<uint64_t>(1, SEEDS), sending::swarm);
}

TEST(QueueSim, EachMemberOfALargeListGetsTheMessageOnce)
{
    Happened happened = run(SEEDS, [](uint64_t seed) {
        Options o = sending::swarm(seed);
        o.ms /= 2;
        o.list_percent = 50;
        o.packed_from_ms = 0; /* Large lists need the present level. */
        o.relay_death_per_min = 6;
        o.command_per_min = 0; /* A dropped list would excuse the loss of all its members. */
        o.messages_hour = 0;
        return o;
    });
    EXPECT_GT(happened["lists changed"], 0u);
    EXPECT_GT(happened["expansions resumed"], 0u);
    EXPECT_GT(happened["list steps refused as stale"], 0u);
}

TEST(QueueSim, AccountsThatMoveWithOpenLeasesDoubleNothing)
{
    Happened happened = nothing_is_doubled([](Options *o) {
        o->ms /= short_or_thorough(2, 1);
        o->move_per_min = 60;
        o->fence_loss_percent = 30;
    });
    EXPECT_GT(happened["result LATER"], 0u);
    EXPECT_GT(happened["result MOVED"], 0u);
}

TEST(QueueSim, DisksThatHangForSeveralLeasesDoubleNothing)
{
    nothing_is_doubled([](Options *o) {
        o->ms = 120000;
        o->hang_per_min = 20;
    });
}

TEST(QueueSim, LeadersThatDieAndClocksThatStepDoubleNothing)
{
    nothing_is_doubled([](Options *o) {
        o->ms /= short_or_thorough(2, 1);
        o->crash_per_min = o->drain_per_min = o->jump_per_min = 3;
        o->skew_ms = 60000;
    });
}

TEST(QueueSim, TheMailOfARelayThatIsProvenDeadLeavesWithinSeconds)
{
    size_t taken_over = 0;
    uint64_t longest_ms = 0;
    for (uint64_t seed = 1; seed <= env("PB_SIM_SEEDS", STORY_SEEDS) && !HasFailure(); seed++) {
        Options o = sending::calm(seed);
        o.ms = 20000;
        o.lease_ms = 60000;
        o.accounts = 1;
        o.pause_ms = 200;
        o.relay_death_per_min = 15;
        o.proof_percent = 100;
        o.transfer_per_min = o.move_per_min = 20;
        Sending w(seed, o);
        w.run();
        for (const auto &[address, f] : w.checker.recipients) {
            if (f.relay_died_at != 0 && f.first_copy_at > f.relay_died_at && f.last_attempt < 3) { /* else a suspect */
                ASSERT_LT(f.first_copy_at - f.relay_died_at, 10000u) << address << ", seed " << seed;
                longest_ms = std::max(longest_ms, f.first_copy_at - f.relay_died_at);
                taken_over++;
            }
        }
    }
    printf("%zu recipients were taken over, within %llu ms\n", taken_over, static_cast<unsigned long long>(longest_ms));
    EXPECT_GT(taken_over, 0u);
}

/* The checker excuses no final dot that a relay sends after its lease has ended. */
TEST(QueueSim, PodsThatAreHeldForDeadAndRunOnSendNothingLate)
{
    Happened happened = run(1, [](uint64_t seed) {
        Options o = sending::calm(seed);
        o.ms = 90000;
        o.lease_ms = 90000;
        o.pods = true;
        o.accounts = 1;
        o.pause_ms = 3000;
        o.slow_percent = 50;
        o.relay_cut_per_min = 2;
        o.transfer_per_min = 1;
        return o;
    });
    EXPECT_GT(happened["pods held for dead"], 0u);
    EXPECT_GT(happened["renewal STALE"], 0u);
}

TEST(QueueSim, LeasesThatAFallenLeaderHasNotHandedOverEndWithinSeconds)
{
    Happened happened = run(STORY_SEEDS, [](uint64_t seed) {
        Options o = sending::calm(seed);
        o.ms = 10000;
        o.lease_ms = 120000;
        o.accounts = 1;
        o.pause_ms = 150;
        o.crash_per_min = 20;
        o.transfer_per_min = 120;
        return o;
    });
    EXPECT_EQ(happened["first copies half a lease late"], 0u);
    EXPECT_EQ(happened["duplicates"], 0u);
}

TEST(QueueSim, AnOrphanedLeaseThatArrivesAfterAllDoublesNothing)
{
    Happened happened = run(STORY_SEEDS, [](uint64_t seed) {
        Options o = sending::calm(seed);
        o.ms = 15000;
        o.lease_ms = 60000;
        o.accounts = 1;
        o.pause_ms = 100;
        o.slow_percent = 2;
        o.call_loss_percent = 10;
        o.transfer_per_min = 120;
        return o;
    });
    EXPECT_GT(happened["questioned leases held"], 0u);
    EXPECT_GT(happened["orphaned leases that came after all"], 0u);
    EXPECT_EQ(happened["duplicates"], 0u);
}

TEST(QueueSim, TheProofOfDeathOvertakesNoResultThatIsLate)
{
    Happened happened = run(STORY_SEEDS + short_or_thorough(0, 4), [](uint64_t seed) {
        Options o = sending::calm(seed);
        o.ms = 15000;
        o.lease_ms = 60000;
        o.accounts = 1;
        o.pause_ms = 200;
        o.call_late_percent = 40;
        o.relay_death_per_min = o.move_per_min = 20;
        o.proof_percent = 100;
        return o;
    });
    EXPECT_GT(happened["deliveries in lock files"], 0u);
}

TEST(QueueSim, ARelayThatIsNamedAsDeadByMistakeGoesOn)
{
    Happened happened = run(STORY_SEEDS, [](uint64_t seed) {
        Options o = sending::calm(seed);
        o.ms = 15000;
        o.accounts = 1;
        o.slow_percent = 20;
        o.relay_misnamed_per_min = 20;
        return o;
    });
    EXPECT_GT(happened["ids changed"], 0u);
}

TEST(QueueSim, WhatIsGivenUpIsToldOrHeld)
{
    Happened happened = run(STORY_SEEDS, [](uint64_t seed) {
        Options o = sending::calm(seed);
        o.ms = 15000;
        o.accounts = 1;
        o.delivery_percent = o.forward_percent = o.unproven_percent = o.refuse_percent = 50;
        o.short_lived_percent = o.defer_percent = 20;
        o.crash_per_min = o.relay_death_per_min = 4;
        o.move_per_min = 20;
        return o;
    });
    for (const char *end : {"stored", "with a DSN of failure", "whose owner is told", "held as undeliverable"}) {
        EXPECT_GT(happened[std::string("recipients ") + end], 0u) << end;
    }
}

TEST(QueueSim, ABlockedSiteDelaysNoNewMessage)
{
    Options o = sending::calm(1);
    o.ms = short_or_thorough(5000, 15000);
    o.newsletter_percent = 20;
    o.recipients_max = 1;
    Sending w(1, o);
    w.run();
    size_t blocked = 0;
    for (const auto &[address, f] : w.checker.recipients) {
        if (address.find(sending::BLOCKED_DOMAIN) != address.npos) {
            blocked++;
        } else {
            ASSERT_LT(f.first_copy_at - f.submission->sent_at, 2000u) << address;
        }
    }
    EXPECT_GT(blocked, short_or_thorough(600u, 2000u));
}

TEST(QueueSim, ManyMessagesLeaveWhileRelaysAndNodesAreKilled)
{
    uint64_t seed = env("PB_SIM_SEED", 1);
    Options o = sending::calm(seed);
    o.messages_max = MANY_MESSAGES;
    o.parcels_max = o.recipients_max = 1;
    o.devices = 4;
    o.pause_ms = 1500000 / MANY_MESSAGES; /* they take about a minute */
    o.relay_death_per_min = o.crash_per_min = 3;
    Sending w(seed, o);
    w.begin();
    for (int second = 0; second < 600 && w.checker.submissions.size() < MANY_MESSAGES; second++) {
        w.step_ms(1000);
    }
    w.end();
    print(w.happened);
    EXPECT_EQ(w.happened["recipients delivered"], MANY_MESSAGES);
    EXPECT_GT(w.happened["relays killed"], 0u);
    EXPECT_GT(w.happened["nodes killed"], 0u);
    EXPECT_EQ(w.happened["duplicates"], w.happened["duplicates: the relay died before its report"]);
}

} // namespace

/* PB_SIM_SEEDS: how many seeds each mix of faults gets. */
#include <gtest/gtest.h>

extern "C" {
#include "proto/base/plant.h"
}

#include "world.h"

enum plant plant_active = PLANT_NONE;

namespace
{

using joining::Faults;
using joining::World;

constexpr uint64_t SEEDS_TO_FIND = 400;

uint64_t seeds()
{
    const char *text = getenv("PB_SIM_SEEDS");
    return text != nullptr ? strtoull(text, nullptr, 10) : 20;
}

Faults everything()
{
    Faults f;
    f.crash = f.cut = f.stale = f.stall = 5;
    f.lose = f.api = f.scale = 2;
    f.lose_young = 20;
    return f;
}

/* Clusters are lost as soon as they are founded, while others join them. */
Faults young_clusters()
{
    Faults f;
    f.lose_young = 30;
    f.lose_at_claim = 500;
    f.lose = f.stall = 5;
    return f;
}

/* The cluster moves to a pod that has answered, and the others lose their volumes before they answer. */
Faults slow_surveys()
{
    Faults f;
    f.late = true;
    f.lose_asked = 1000;
    f.replicas = 5;
    return f;
}

Faults lost_volumes()
{
    Faults f;
    f.lose = 8;
    f.crash = f.cut = f.stale = f.api = 10;
    f.replicas = 5;
    return f;
}

Faults zombies()
{
    Faults f;
    f.zombie = 2;
    f.replicas = 5;
    return f;
}

Faults scaling()
{
    Faults f;
    f.scale = f.crash = 4;
    return f;
}

/* Runs the seeds. A mix of faults that never leads to one of the outcomes tests too little. */
void must_hold(const Faults &f, std::initializer_list<const char *> outcomes)
{
    std::map<std::string, int> counts;
    for (uint64_t seed = 1; seed <= seeds(); seed++) {
        World w(seed, f);
        ASSERT_EQ(w.run(), "") << "seed " << seed;
        for (const auto &[what, n] : w.counts) {
            counts[what] += n;
        }
    }
    for (const char *what : outcomes) {
        EXPECT_GT(counts[what], 0) << what;
    }
}

void must_be_found(enum plant plant, const Faults &f, const std::string &rule)
{
    for (uint64_t seed = 1; seed <= SEEDS_TO_FIND; seed++) {
        plant_active = plant;
        const std::string broken = World(seed, f).run();
        plant_active = PLANT_NONE;
        if (broken.rfind(rule, 0) == 0) {
            printf("found by seed %llu\n", static_cast<unsigned long long>(seed));
            EXPECT_EQ(World(seed, f).run(), "");
            return;
        }
    }
    FAIL() << "not found";
}

TEST(Join, ThereIsOneClusterUnderAllFaults)
{
    must_hold(everything(), {"founded", "replaced", "set aside", "whole at the end", "no majority at the end"});
}

TEST(Join, AFounderMayLoseItsVolumeWhileOthersJoin)
{
    must_hold(young_clusters(), {"founded", "joined"});
}

TEST(Join, AClusterMayMoveBehindASurvey)
{
    must_hold(slow_surveys(), {"founded", "volume lost"});
}

TEST(Join, LostVolumesAreReplacedWhileThereIsAMajority)
{
    must_hold(lost_volumes(), {"replaced", "no majority at the end"});
}

TEST(Join, ANodeThatIsOnlyCutOffIsNotReplaced)
{
    must_hold(zombies(), {"lives on unseen", "replaced"});
}

TEST(Join, PodsThatWereScaledAwayComeBackWithTheirOldVolumes)
{
    must_hold(scaling(), {"scaled to 0", "scaled to 1", "drained", "set aside", "whole at the end"});
}

TEST(Join, ARestoreFoundsNothing)
{
    Faults f = everything();
    f.restore = true;
    must_hold(f, {"restored", "joined", "whole at the end"});
}

/* A survey by node 1 of cluster 1. The other seeds are members of these clusters; 0 is silent. */
struct join_step member_sees(struct join_plan *p, std::initializer_list<uint64_t> clusters)
{
    struct join_survey s = {};
    s.disk = JOIN_DISK_MEMBER;
    s.cluster = joining::id_of(1);
    s.node.v = 1;
    s.answers[s.n++].listed = true;
    for (uint64_t cluster : clusters) {
        struct join_answer &a = s.answers[s.n++];
        a.listed = true;
        a.state = cluster == 0 ? JOIN_SILENT : JOIN_MEMBER;
        a.cluster = joining::id_of(cluster);
        a.node.v = s.n;
    }
    return join_surveyed(p, &s);
}

TEST(Join, AForeignNodeServesNothingUntilTheOtherClusterIsGone)
{
    struct join_plan p = {};
    EXPECT_EQ(member_sees(&p, {2, 0}).act, JOIN_SERVE);
    EXPECT_EQ(member_sees(&p, {2, 3}).act, JOIN_SERVE);
    EXPECT_EQ(member_sees(&p, {2, 2}).reason, JOIN_REASON_FOREIGN);
    EXPECT_EQ(member_sees(&p, {0, 0}).reason, JOIN_REASON_FOREIGN);
    EXPECT_EQ(member_sees(&p, {1, 2}).act, JOIN_SERVE);
}

TEST(JoinPlanted, SilenceThatCountsAsNoClusterIsFound)
{
    must_be_found(PLANT_JOIN_SILENCE, everything(), "a second cluster");
}

TEST(JoinPlanted, AnAnswerFromAnotherPodThatCountsIsFound)
{
    Faults f = young_clusters();
    f.stale = 200;
    must_be_found(PLANT_JOIN_UNNAMED, f, "a second cluster");
}

TEST(JoinPlanted, FoundingAfterOneSurveyIsFound)
{
    must_be_found(PLANT_JOIN_ONE_SURVEY, slow_surveys(), "a second cluster");
}

TEST(JoinPlanted, AJoiningNodeThatSaysItHasNoClusterIsFound)
{
    must_be_found(PLANT_JOIN_UNTOLD, young_clusters(), "a second cluster");
}

TEST(JoinPlanted, FoundingWithoutTheNumberOfPodsIsFound)
{
    Faults f = slow_surveys();
    f.late = false;
    f.lose = 10;
    f.api = f.cut = 50;
    must_be_found(PLANT_JOIN_PODS_UNKNOWN, f, "a second cluster");
}

TEST(JoinPlanted, AReplacementWithoutALookAtTheShardsIsFound)
{
    must_be_found(PLANT_JOIN_NO_MAJORITY, lost_volumes(), "a node was replaced without");
}

TEST(JoinPlanted, AReplacementOfANodeThatIsOnlyCutOffIsFound)
{
    must_be_found(PLANT_JOIN_ALIVE, zombies(), "a node was replaced that is alive");
}

TEST(JoinPlanted, APodThatJoinsAnewWhileItIsScaledAwayIsFound)
{
    must_be_found(PLANT_JOIN_SCALED_AWAY, scaling(), "a pod that is scaled away");
}

} // namespace

/* PB_SIM_SEEDS: how many seeds the faults get. PB_SIM_NODES, PB_SIM_SHARDS: the size of the large cluster. */
#include <gtest/gtest.h>

extern "C" {
#include "proto/base/plant.h"
}

#include "../env.hh"
#include "world.h"

enum plant plant_active = PLANT_NONE;

namespace
{

using exchanging::Faults;
using exchanging::Node;
using exchanging::World;

constexpr uint64_t SETTLE_MS = 30000;

const Faults EVERYTHING = {.loss = 100, .crash = 60, .join = 20, .rows = 400, .elections = 300, .directory = 20};

/* The nodes that are down stay so, but for those with the directory. Returns what has gone wrong. */
std::string faults_then_calm(World &w, uint64_t ms)
{
    w.run(ms, EVERYTHING);
    for (Node &n : w.nodes) {
        if (n.x == nullptr && n.applied != 0) {
            w.start(n);
        }
    }
    w.settle(SETTLE_MS);
    return w.violation + w.disagreement();
}

/* Small pages, so that tables and changes come in several. */
std::string small_run(uint64_t seed)
{
    World w(seed, 4 + seed * 7 % 30, 20, 400);
    return faults_then_calm(w, 20000);
}

/* Bytes a second of the busiest node. */
uint64_t idle_bytes(World &w)
{
    uint64_t most = 0;
    w.run(6000);
    for (Node &n : w.nodes) {
        n.bytes = 0;
    }
    w.run(2000);
    for (const Node &n : w.nodes) {
        most = std::max(most, n.bytes / 2);
    }
    return most;
}

struct Sown {
    explicit Sown(enum plant p)
    {
        plant_active = p;
    }
    ~Sown()
    {
        plant_active = PLANT_NONE;
    }
};

bool is_found(enum plant p)
{
    const Sown sown(p);
    for (uint64_t seed = 1; seed <= 50; seed++) {
        if (!small_run(seed).empty()) {
            return true;
        }
    }
    return false;
}

} // namespace

TEST(Gossip, AllAgreeAfterFaultsAndNoTablesGoBack)
{
    for (uint64_t seed = 1; seed <= sim::env("PB_SIM_SEEDS", 6); seed++) {
        ASSERT_EQ("", small_run(seed)) << "seed " << seed;
    }
}

TEST(Gossip, ALargeClusterAgreesAndCostsANodeNoMoreThanASmallOne)
{
    World small(1, 6, 48);
    ASSERT_LE(small.settle(SETTLE_MS), SETTLE_MS) << small.disagreement();
    const uint64_t small_bytes = idle_bytes(small);
    World w(1, sim::env("PB_SIM_NODES", 120), static_cast<uint32_t>(sim::env("PB_SIM_SHARDS", 100)));
    ASSERT_LE(w.settle(SETTLE_MS), SETTLE_MS) << w.disagreement();
    const uint64_t bytes = idle_bytes(w);
    printf("idle bytes a second of the busiest node: %lu of 6, %lu of %zu\n", small_bytes, bytes, w.nodes.size());
    EXPECT_LE(bytes, small_bytes * 3 / 2);
    w.stop(w.node(17));
    const uint64_t ms = w.settle(SETTLE_MS);
    printf("all know of a dead node, and of its shards' new leaders, after %lu ms\n", ms);
    EXPECT_LE(ms, 12000u) << w.disagreement();
    EXPECT_EQ("", faults_then_calm(w, 3000));
}

TEST(Gossip, NobodyIsTakenForDownWhileNodesJoin)
{
    World w(2, 5, 10);
    w.run(3000);
    for (int second = 0; second < 20; second++) {
        for (int i = 0; i < (second == 0 ? 20 : second % 2); i++) {
            w.join();
        }
        w.run(1000);
        for (Node &n : w.nodes) {
            for (const Node &other : w.nodes) {
                ASSERT_FALSE(gossip_condition(n.x, {other.id}).down) << n.id << " of " << other.id;
            }
        }
    }
}

TEST(Gossip, EachSideOfAPartitionSeesTheOtherAsDown)
{
    World w(3, 30, 10);
    ASSERT_LE(w.settle(SETTLE_MS), SETTLE_MS) << w.disagreement();
    for (int side : {1, 0}) {
        for (uint64_t id = 2; id <= 30; id += 3) {
            w.node(id).side = side;
        }
        ASSERT_LE(w.settle(SETTLE_MS), SETTLE_MS) << w.disagreement();
    }
}

/* The disks of a machine share its clock, and may be most of a node's neighbours. */
TEST(Gossip, AllLearnOfFullDisksAndOfAMachineWhoseClockIsOff)
{
    World w(4, 30, 10);
    for (uint64_t id = 1; id <= 12; id++) {
        w.node(id).clock_ahead_ms = 600000;
    }
    w.node(20).full = true;
    w.node(21).damage = PB__REPLICA_HEALTH__REPLICA_REBUILDING;
    ASSERT_LE(w.settle(SETTLE_MS), SETTLE_MS) << w.disagreement();
    EXPECT_NEAR(600000, static_cast<double>(gossip_condition(w.node(30).x, {1}).clock_ms), 1000);
}

TEST(Gossip, NodesStartFromTheirFilesWhileTheDirectoryIsDown)
{
    World w(5, 20, 10);
    ASSERT_LE(w.settle(SETTLE_MS), SETTLE_MS) << w.disagreement();
    w.node(9).file = "";
    w.node(9).least_version = 0;
    for (Node &n : w.nodes) {
        w.stop(n);
        if (n.applied == 0) {
            w.start(n);
        }
    }
    EXPECT_LE(w.settle(SETTLE_MS), SETTLE_MS) << w.disagreement();
    EXPECT_EQ("", w.violation);
}

TEST(Planted, TablesThatAreTakenWithoutTheDigestAreFound)
{
    EXPECT_TRUE(is_found(PLANT_TABLES_UNCHECKED));
}

TEST(Planted, TrustInTheReportsOfDeadNodesIsFound)
{
    EXPECT_TRUE(is_found(PLANT_HEALTH_OF_DEAD));
}

#include <time.h>

extern "C" {
#include "proto/base/mem.h"
#include "storage/node/balance/load_stats.h"
}

#include "planned_cluster.hh"

namespace
{

uint64_t seeds(uint64_t otherwise)
{
    const char *v = getenv("PB_SIM_SEEDS");
    return v == nullptr ? otherwise : strtoull(v, nullptr, 10);
}

/* Sizes from a fifth of the mean to nearly twice the mean. */
void give_mail(PlannedCluster *c, uint64_t mean)
{
    for (size_t s = 1; s < c->groups.size(); s++) {
        c->groups[s].bytes = mean / 100 * (20 + c->rng() % 161);
    }
}

void must_stay(PlannedCluster *c, unsigned rounds)
{
    const uint64_t copies = c->copies;
    const uint64_t transfers = c->transfers;
    for (unsigned i = 0; i < rounds; i++) {
        c->step();
    }
    EXPECT_EQ(copies, c->copies);
    EXPECT_EQ(transfers, c->transfers);
}

size_t distinct(PlannedCluster *c, size_t shard, uint64_t placement_node::*what)
{
    std::set<uint64_t> seen;
    for (uint64_t id : c->groups[shard].members) {
        seen.insert(c->node(id).*what);
    }
    return seen.size();
}

TEST(Planner, EmptyShardsAreSpreadExactlyAndMailThatFollowsMovesNothing)
{
    PlannedCluster c(1, 1, 192, 70 * GIB);
    while (c.nodes.size() < 24) {
        c.add(70 * GIB - c.rng() % (2 * GIB));
        c.step(1000, 40);
    }
    EXPECT_LT(c.settle(40), 40u);
    EXPECT_EQ(0, spread_of(c.counts(false)));
    EXPECT_EQ(0, spread_of(c.counts(true)));
    EXPECT_EQ(16u, c.groups[0].members.size());
    for (int burst = 0; burst < 30; burst++) {
        for (Group &g : c.groups) {
            g.requests = c.rng() % 4 == 0 ? 100 : 0;
            g.bytes += g.requests * 640;
        }
        must_stay(&c, 1);
    }
}

TEST(Planner, WhereAllNodesHaveAllShardsTheyLeadInTurn)
{
    PlannedCluster c(1, 3, 64);
    c.settle();
    for (size_t s = 1; s <= 64; s++) {
        EXPECT_EQ(1 + s % 3, c.groups[s].leader);
    }
}

TEST(Planner, AShardOnTwoNodesGetsNoLeaderEvenByAPin)
{
    PlannedCluster c(1, 2, 4);
    c.pins[1].leader = 2;
    c.settle();
    EXPECT_EQ(2u, c.plans[1].n);
    EXPECT_EQ(0u, c.plans[1].leader);
}

TEST(Planner, TwoDoubleDisksEndAsFullAsTheOthersAndLeadAsMuch)
{
    for (uint64_t seed = 1; seed <= seeds(12) && !HasFailure(); seed++) {
        SCOPED_TRACE(seed);
        const uint64_t disk = seed % 2 == 0 ? 256 * MIB : 1024 * GIB;
        const uint32_t shards = 24 + 20 * static_cast<uint32_t>(seed % 3);
        PlannedCluster c(seed, 3, shards, disk);
        c.settle();
        give_mail(&c, disk / 10 * 8 / shards);
        c.add(disk);
        c.add(2 * disk);
        c.add(2 * disk);
        c.settle(50);
        EXPECT_LT(spread_of(c.fills()), 0.06);
        EXPECT_LE(spread_of(c.counts(true)), 1);
        EXPECT_EQ(0u, c.last->overview.n_obstacles);
        const std::vector<double> fills = c.fills();
        const double arrived = (fills[3] + 2 * fills[4] + 2 * fills[5]) * static_cast<double>(disk);
        EXPECT_LT(static_cast<double>(c.copied_bytes), 1.25 * arrived) << "little is copied twice";
    }
}

TEST(Planner, EmptyShardsFollowTheDisksSoThatMailNeedsNoMoves)
{
    PlannedCluster c(1, 4, 64, GIB);
    c.add(2 * GIB);
    c.add(2 * GIB);
    c.settle();
    EXPECT_EQ((std::vector<double>{24, 24, 24, 24, 48, 48}), c.counts(false));
    for (size_t s = 1; s <= 64; s++) {
        c.groups[s].bytes = 30 * MIB;
    }
    must_stay(&c, 5);
}

TEST(Planner, NeitherARollingRestartNorANewPlannerMovesAReplica)
{
    for (uint64_t seed = 1; seed <= seeds(10) && !HasFailure(); seed++) {
        SCOPED_TRACE(seed);
        const uint64_t disk = seed % 2 == 0 ? GIB : 1024 * GIB;
        PlannedCluster c(seed, 3, 60, disk);
        c.settle();
        give_mail(&c, disk / 80);
        while (c.nodes.size() < 5 + seed % 5) {
            c.add(disk * (1 + c.rng() % 2));
        }
        c.settle();
        const uint64_t copies = c.copies;
        const std::vector<double> leaders = c.counts(true);
        c.noise_percent = 1;
        for (placement_node &n : c.nodes) {
            n.up = false;
            c.step();
            c.fail_over();
            c.step(10000);
            c.step(10000);
            EXPECT_TRUE(c.tells(PB__OBSTACLE__OBSTACLE_NODE_SILENT));
            EXPECT_FALSE(c.last->overview.busy);
            n.up = true;
            c.settle();
        }
        EXPECT_EQ(copies, c.copies);
        EXPECT_EQ(leaders, c.counts(true));
    }
}

TEST(Planner, AnUpgradedClusterStartsFromWhereItsShardsAre)
{
    PlannedCluster c(1, 7, 21);
    for (uint64_t s = 0; s <= 21; s++) {
        c.groups[s] = {GIB, 0, {1 + s % 7, 1 + (s + 1) % 7, 1 + (s + 3) % 7}, 1 + s % 7, 1};
    }
    c.groups[0].bytes = 0;
    must_stay(&c, 20);
    EXPECT_EQ(3u, c.plans[21].n);
}

TEST(Planner, NodesThatLeaveAndNewNumbersOfReplicasCopyOnceAlsoWhileStopped)
{
    PlannedCluster c(1, 8, 64);
    c.settle();
    give_mail(&c, 3 * GIB);
    c.settle();
    c.stopped = true;
    c.add(1024 * GIB);
    must_stay(&c, 10);
    EXPECT_TRUE(c.tells(PB__OBSTACLE__OBSTACLE_STOPPED));
    for (uint64_t id : {2u, 3u, 4u}) {
        const uint64_t expected = c.copies + c.sum(false, [](const Group &) { return uint64_t{1}; })[id];
        c.node(id).draining = id == 2;
        c.node(id).away = id == 3;
        c.node(id).up = id == 2;
        if (id == 4) {
            c.remove(id);
        }
        c.settle(50);
        EXPECT_EQ(expected, c.copies) << id;
        EXPECT_EQ(0u, c.sum(false, [](const Group &) { return uint64_t{1}; })[id]);
    }
    const uint64_t copies = c.copies;
    c.replicas = 5;
    c.settle(50);
    c.replicas = 1;
    c.settle(50);
    EXPECT_EQ(copies + 2 * 64, c.copies);
    EXPECT_EQ(1u, c.groups[64].members.size());
}

TEST(Planner, AReplicaStaysOnADrainingNodeWhileNoOtherHasRoom)
{
    PlannedCluster c(1, 3, 10, 100 * GIB);
    c.settle();
    give_mail(&c, 5 * GIB);
    c.add(20 * GIB);
    c.node(3).draining = true;
    c.settle();
    EXPECT_TRUE(c.tells(PB__OBSTACLE__OBSTACLE_NO_ROOM));
    EXPECT_GT(c.sum(false, [](const Group &g) { return g.bytes; })[3], 0u);
    c.add(100 * GIB);
    c.settle();
    EXPECT_EQ(0u, c.sum(false, [](const Group &g) { return g.bytes; })[3]);
}

TEST(Planner, ACopyIsGivenUpWhenItsNodeFillsUp)
{
    PlannedCluster c(1, 3, 10, 100 * GIB);
    c.settle();
    give_mail(&c, 5 * GIB);
    const uint64_t copies = c.copies;
    c.add(100 * GIB);
    c.step(1000, 0);
    c.step(5000, 0);
    ASSERT_EQ(2u, c.last->n_begun - static_cast<size_t>(std::count_if(c.last->begun, c.last->begun + c.last->n_begun,
                                                                      [](auto *m) { return m->leader; })));
    EXPECT_TRUE(std::any_of(c.last->overview.moves, c.last->overview.moves + c.last->overview.n_moves,
                            [](auto *m) { return m->waits; }));
    c.disks[4].other = 100 * GIB;
    c.settle();
    EXPECT_EQ(copies, c.copies);
}

TEST(Planner, PinsHoldAndAnUnpinnedShardStays)
{
    PlannedCluster c(1, 3, 30);
    c.settle();
    give_mail(&c, 10 * GIB);
    for (size_t s = 1; s <= 4; s++) {
        c.pins[s] = {{1, 2, 3}, 3, 0};
        c.pins[s + 4].leader = 1;
    }
    for (int i = 0; i < 3; i++) {
        c.add(1024 * GIB);
    }
    c.settle();
    for (size_t s = 1; s <= 4; s++) {
        EXPECT_EQ((std::vector<uint64_t>{1, 2, 3}), c.groups[s].members);
        EXPECT_EQ(1u, c.groups[s + 4].leader);
    }
    EXPECT_LT(spread_of(c.fills()), 0.03);
    c.node(1).away = true;
    c.settle();
    EXPECT_FALSE(c.holds(1, 1) || c.holds(5, 1));
    c.node(1).away = false;
    c.settle();
    EXPECT_TRUE(c.holds(1, 1) && c.groups[5].leader == 1);
    std::fill(c.pins.begin(), c.pins.end(), node_table_pin{});
    const uint64_t copies = c.copies;
    c.settle();
    EXPECT_EQ(copies, c.copies);
}

TEST(Planner, TheDirectoryKeepsToSixteenNodesOfAllZonesAndHosts)
{
    PlannedCluster c(1, 0, 4);
    for (uint64_t i = 0; i < 60; i++) {
        c.add(GIB, 1 + i / 20, 1 + i / 2);
    }
    c.settle();
    const std::vector<uint64_t> holders = c.groups[0].members;
    ASSERT_EQ(16u, holders.size());
    EXPECT_EQ(16u, distinct(&c, 0, &placement_node::host));
    for (uint64_t zone = 1; zone <= 3; zone++) {
        EXPECT_GE(std::count_if(holders.begin(), holders.end(), [&](uint64_t id) { return c.node(id).zone == zone; }),
                  5);
        EXPECT_EQ(1, std::count_if(holders.begin(), holders.begin() + 3,
                                   [&](uint64_t id) { return c.node(id).zone == zone; }));
        c.add(GIB, zone, 100 + zone);
    }
    c.settle();
    EXPECT_EQ(holders, c.groups[0].members);
    c.node(holders[1]).draining = true;
    c.settle();
    EXPECT_EQ(15, std::count_if(holders.begin(), holders.end(), [&](uint64_t id) { return c.holds(0, id); }));
    c.directory_replicas = 1;
    c.settle();
    EXPECT_EQ(3u, c.groups[0].members.size());
}

size_t overlap_of(PlannedCluster *c, const std::vector<uint64_t> &ids)
{
    size_t sum = 0;
    for (size_t i = 0; i < ids.size(); i++) {
        for (size_t k = 0; k < i; k++) {
            sum += placement_overlap(&c->node(ids[i]), &c->node(ids[k]));
        }
    }
    return sum;
}

/* Of all choices of as many nodes as a shard has replicas. */
size_t least_overlap_of(PlannedCluster *c)
{
    size_t least = SIZE_MAX;
    for (unsigned choice = 0; choice < 1u << c->nodes.size(); choice++) {
        std::vector<uint64_t> ids;
        for (size_t i = 0; i < c->nodes.size(); i++) {
            if (choice >> i & 1) {
                ids.push_back(c->nodes[i].id.v);
            }
        }
        least = ids.size() == c->replicas ? std::min(least, overlap_of(c, ids)) : least;
    }
    return least;
}

TEST(Planner, ZonesThatAppearLaterAreObeyedAsWellAsTheyCanBe)
{
    for (uint64_t seed = 1; seed <= seeds(40) && !HasFailure(); seed++) {
        SCOPED_TRACE(seed);
        PlannedCluster c(seed, 0, 12);
        c.replicas = seed % 3 == 0 ? 5 : 3;
        std::vector<uint64_t> zones; /* by host, from 1; 0: it has none */
        while (c.nodes.size() < 5 + seed % 4) {
            if (zones.empty() || seed % 2 == 0 || c.rng() % 2 == 0) {
                zones.push_back(c.rng() % 4);
            }
            c.add(1024 * GIB, 0, zones.size());
        }
        give_mail(&c, seed % 5 == 0 ? 0 : GIB);
        c.settle();
        c.stopped = seed % 7 == 0;
        for (placement_node &n : c.nodes) {
            n.zone = zones[n.host - 1];
            c.step(1000, 50);
        }
        c.settle(50);
        const size_t least = least_overlap_of(&c);
        for (const node_table_plan &p : c.plans) {
            ASSERT_EQ(c.replicas, p.n);
            EXPECT_EQ(least, overlap_of(&c, {p.nodes, p.nodes + p.n})) << "shard " << &p - c.plans.data();
        }
        must_stay(&c, 4);
    }
}

TEST(Planner, LeadersAreExchangedForLoadThatLastsAndStayWhenItIsGone)
{
    PlannedCluster c(1, 12, 96);
    c.settle();
    for (Group &g : c.groups) {
        g.requests = g.leader == 5 ? 100 : 10;
    }
    must_stay(&c, 60);
    const uint64_t copies = c.copies;
    for (int i = 0; i < 20; i++) {
        c.step();
    }
    const std::vector<double> loads = c.loads();
    EXPECT_LE(*std::max_element(loads.begin(), loads.end()), 170);
    EXPECT_EQ(0, spread_of(c.counts(true)));
    EXPECT_EQ(copies, c.copies);
    for (Group &g : c.groups) {
        g.requests = 0;
    }
    must_stay(&c, 100);
}

TEST(Planner, OneVeryBusyShardIsNotPassedAround)
{
    PlannedCluster c(1, 6, 48);
    c.settle();
    for (Group &g : c.groups) {
        g.requests = 10;
    }
    c.groups[7].requests = 5000;
    must_stay(&c, 150);
    EXPECT_TRUE(c.tells(PB__OBSTACLE__OBSTACLE_LOAD));
}

TEST(Planner, LoadThatGoesToAndFroComesToRest)
{
    PlannedCluster c(1, 6, 48);
    c.settle();
    const std::vector<Group> first = c.groups;
    uint64_t transfers = 0;
    for (unsigned phase = 0; phase < 90; phase++) { /* three hours */
        for (size_t s = 1; s <= 48; s++) {
            c.groups[s].requests = (first[s].leader == 1 + phase % 2 ? 100u : 5u) + static_cast<uint32_t>(c.rng() % 5);
        }
        for (int i = 0; i < 6; i++) {
            c.step(20000);
        }
        if (phase % 20 == 19) {
            c.fail_over();
        }
        transfers = phase == 45 ? c.transfers : transfers;
    }
    EXPECT_EQ(transfers, c.transfers);
}

TEST(Planner, NewShardsGoWhereThereIsLeastAndIntoAllZones)
{
    PlannedCluster c(1, 0, 8);
    for (uint64_t i = 0; i < 6; i++) {
        c.add(GIB, 1 + i % 3);
    }
    c.settle();
    std::vector<node_table_plan> fresh(10);
    const model_input in = c.input();
    const dir_growth growth = {};
    ASSERT_EQ(OK, planner_place_new(c.own, &in, &growth, 4, fresh.data(), 0));
    ASSERT_EQ(OK, planner_place_new(c.own, &in, &growth, 6, fresh.data(), 4));
    for (const node_table_plan &p : fresh) {
        c.groups.push_back({0, 0, {p.nodes, p.nodes + p.n}, p.leader, 1});
        EXPECT_EQ(3u, distinct(&c, c.groups.size() - 1, &placement_node::zone));
    }
    EXPECT_EQ(0, spread_of(c.counts(false)));
    c.pins.resize(c.groups.size());
    c.plans.resize(c.groups.size());
    const uint64_t copies = c.copies;
    c.settle();
    EXPECT_EQ(copies, c.copies);
}

TEST(Planner, EmptyNodesDoNotReceiveAllSplitsAtOnce)
{
    PlannedCluster c(1, 12, 96);
    c.replicas = 3;
    for (size_t s = 1; s < c.groups.size(); s++) {
        c.groups[s].bytes = 10 * GIB;
    }
    c.settle();
    c.stopped = true;
    for (int i = 0; i < 3; i++) {
        c.add(1024 * GIB);
    }
    dir_growth growth = {};
    std::map<uint64_t, int> filling;
    for (uint32_t from = 1; from <= 24; from++) {
        node_table_plan p = {};
        growth.splits[growth.n_splits++] = {{from}, {96 + from}, 1, 9, 0};
        c.step();
        const model_input in = c.input();
        ASSERT_EQ(OK, planner_place_new(c.own, &in, &growth, 1, &p, 0));
        c.groups.push_back({0, 0, {p.nodes, p.nodes + p.n}, p.leader, 1});
        c.pins.resize(c.groups.size());
        c.plans.resize(c.groups.size());
        for (const uint64_t node : c.groups.back().members) {
            EXPECT_LE(++filling[node], 8) << "node " << node;
        }
    }
    EXPECT_EQ(8, filling[15]);
}

void change_something(PlannedCluster *c, uint64_t disk, uint64_t zones)
{
    placement_node &n = c->nodes[1 + c->rng() % (c->nodes.size() - 1)];
    const size_t s = 1 + c->rng() % (c->groups.size() - 1);
    const uint64_t host = 1 + c->rng() % 12;
    switch (c->rng() % 8) {
    case 0:
        n.draining = !n.draining;
        break;
    case 1:
        n.away = !n.away;
        break;
    case 2:
        c->replicas = 1 + 2 * (c->rng() % 3);
        break;
    case 3:
        c->groups[s].bytes = c->rng() % (disk / 20);
        break;
    case 4:
        c->pins[s].leader = n.id.v;
        break;
    case 5:
        c->fail_over();
        break;
    default:
        c->add(disk * (1 + c->rng() % 3), zones == 0 ? 0 : 1 + host % zones, host);
    }
}

TEST(Planner, AnyClusterComesToRestSpreadAndEvenOrSaysWhyNot)
{
    for (uint64_t seed = 1; seed <= seeds(25) && !HasFailure(); seed++) {
        SCOPED_TRACE(seed);
        const uint64_t disk = seed % 2 == 0 ? 512 * MIB : 512 * GIB;
        const uint64_t zones = seed % 5;
        PlannedCluster c(seed, 0, 5 + static_cast<uint32_t>(seed * 7 % 80));
        c.add(disk, zones == 0 ? 0 : 1, 12);
        c.add(disk, zones == 0 ? 0 : 1, 12);
        give_mail(&c, seed % 7 == 0 ? 0 : disk / 3 / c.groups.size());
        for (int i = 0; i < 40; i++) {
            change_something(&c, disk, zones);
            c.step(1000, 50);
        }
        for (placement_node &n : c.nodes) {
            n.away = false;
        }
        c.settle(50);
        std::set<uint64_t> hosts;
        for (const placement_node &n : c.nodes) {
            hosts.insert(n.draining ? 12 : n.host);
        }
        for (size_t s = 1; s < c.groups.size() && zones == 0 && !c.tells(PB__OBSTACLE__OBSTACLE_NO_ROOM); s++) {
            EXPECT_EQ(std::min(c.replicas, hosts.size()), distinct(&c, s, &placement_node::host)) << s;
        }
        EXPECT_TRUE(spread_of(c.fills()) <= 0.1 || c.tells(PB__OBSTACLE__OBSTACLE_FILL));
        c.fail_over();
        must_stay(&c, 8);
    }
}

double cpu_ms()
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return static_cast<double>(t.tv_sec) * 1e3 + static_cast<double>(t.tv_nsec) / 1e6;
}

#ifdef PB_SANITIZE_address
constexpr uint64_t NODES = 60; /* twenty times as slow */
#else
constexpr uint64_t NODES = 300;
#endif

TEST(Planner, HundredsOfNodesEvenOutThousandsOfShards)
{
    const uint32_t shards = NODES * 7000 / 300;
    PlannedCluster c(1, 0, shards);
    for (uint64_t i = 0; i < NODES; i++) {
        c.add((i % 10 == 0 ? 16 : 8) * 1024 * GIB, 1 + i % 3, 1 + i % (NODES / 4));
    }
    give_mail(&c, 60 * GIB);
    for (size_t s = 0; s <= shards; s++) { /* as by a hash */
        c.groups[s].members = {1 + c.rng() % (NODES / 3) * 3, 2 + c.rng() % (NODES / 3) * 3,
                               3 + c.rng() % (NODES / 3) * 3};
        c.groups[s].leader = c.groups[s].members[s % 3];
    }
    const unsigned rounds = c.settle();
    EXPECT_LT(spread_of(c.fills()), 0.05);
    EXPECT_LE(spread_of(c.counts(true)), 1);
    for (size_t s = 1; s <= shards; s++) {
        ASSERT_EQ(3u, distinct(&c, s, &placement_node::zone));
    }
    const model_input in = c.input();
    const double before = cpu_ms();
    ASSERT_EQ(OK, planner_run(c.own, &in, &c.last));
    printf("%u rounds, %llu copies; a round at rest takes %.1f ms\n", rounds, static_cast<unsigned long long>(c.copies),
           cpu_ms() - before);
    EXPECT_LT(c.copies, shards / 2);
}

TEST(Planner, ARoundWithoutMemoryFailsCleanly)
{
    PlannedCluster c(1, 6, 200);
    c.step();
    c.step(10000, 0);
    const model_input in = c.input();
    enum err e = ERR_NOMEM;
    for (uint64_t nth = 1; e != OK; nth++) {
        c.fail_over();
        mem_fail_nth(nth);
        e = planner_run(c.own, &in, &c.last);
        ASSERT_EQ(mem_fail_fired() ? ERR_NOMEM : OK, e);
        mem_fail_nth(0);
    }
    c.settle();
}

struct Reports : testing::Test {
    Reports()
    {
        shard.shard = 1;
        shard.term = 5;
        shard.bytes = GIB;
        shard.members = members;
        shard.n_members = shard.voters = 3;
        report.node = 1;
        report.free_bytes = 1024 * GIB;
        report.shards = shards;
        report.n_shards = 1;
    }
    uint64_t members[3] = {1, 2, 3};
    Pb__ShardLoad shard = PB__SHARD_LOAD__INIT;
    Pb__ShardLoad *shards[1] = {&shard};
    Pb__ReadLoadReport report = PB__READ_LOAD_REPORT__INIT;
};

TEST_F(Reports, AreSeldomUnlessAGroupOrMuchHasChanged)
{
    Pb__ShardLoad next = shard;
    Pb__ShardLoad *nexts[] = {&next};
    Pb__ReadLoadReport fresh = report;
    fresh.shards = nexts;
    fresh.free_bytes -= GIB;
    EXPECT_FALSE(load_stats_is_due(&report, &fresh, 119000));
    EXPECT_TRUE(load_stats_is_due(&report, &fresh, 120000));
    next.bytes += MIB;
    EXPECT_FALSE(load_stats_is_due(&report, &fresh, 19000));
    EXPECT_TRUE(load_stats_is_due(&report, &fresh, 20000));
    next.bytes *= 2;
    EXPECT_FALSE(load_stats_is_due(&report, &fresh, 1000));
    EXPECT_TRUE(load_stats_is_due(&report, &fresh, 2000));
    next.voters = 2;
    EXPECT_TRUE(load_stats_is_due(&report, &fresh, 0));
}

TEST_F(Reports, OfAnOldLeaderOrOfAReplicaThatIsBeingCountedMakeNoShardSmaller)
{
    PlannedCluster c(1, 3, 1);
    ASSERT_EQ(OK, planner_take_stats(c.own, &report));
    shard.bytes = 1;
    shard.term = 4;
    ASSERT_EQ(OK, planner_take_stats(c.own, &report));
    shard.term = 6;
    shard.counting = true;
    ASSERT_EQ(OK, planner_take_stats(c.own, &report));
    EXPECT_EQ(GIB, planner_shard(c.own, {1})->bytes);
    shard.counting = false;
    ASSERT_EQ(OK, planner_take_stats(c.own, &report));
    EXPECT_EQ(1u, planner_shard(c.own, {1})->bytes);
}

TEST_F(Reports, OfAnyNumbersAreRefusedOrLeadToValidRows)
{
    const uint64_t edges[] = {0,          1,         2, 3, 4, 5, 16, 17, SHARDS_MAX, SHARDS_MAX + 1, UINT64_C(1) << 56,
                              UINT32_MAX, UINT64_MAX};
    PlannedCluster c(1, 5, 4);
    uint64_t many[20];
    unsigned taken = 0;
    const auto any = [&] { return edges[c.rng() % (c.rng() % 4 == 0 ? std::size(edges) : 6)]; };
    for (int i = 0; i < 20000; i++) {
        std::generate(std::begin(many), std::end(many), any);
        shard = {shard.base, static_cast<uint32_t>(any()), any(),
                 any(),      static_cast<uint32_t>(any()), any() % 21,
                 many,       static_cast<uint32_t>(any()), static_cast<uint32_t>(any()),
                 any() == 0};
        report = {report.base, any(), any(), any(), any(), 1, shards, any()};
        if (planner_take_stats(c.own, &report) != OK) {
            continue;
        }
        model_input in = c.input();
        in.now_ms += 1000u * ++taken;
        ASSERT_EQ(OK, planner_run(c.own, &in, &c.last));
        for (size_t k = 0; k < c.last->change.n_plans; k++) {
            ASSERT_TRUE(dir_plan_valid(c.last->change.plans[k]));
        }
    }
    EXPECT_GT(taken, 100u);
}

} // namespace

extern "C" {
#include "storage/node/balance/shards_at_risk.h"
}

#include <gtest/gtest.h>

#include <deque>
#include <string>
#include <vector>

extern "C" {
#include "proto/base/mem.h"
}

namespace
{

struct ShardsAtRisk : testing::Test {
    ShardsAtRisk()
    {
        arena_init(&arena, 1 << 20);
    }
    ~ShardsAtRisk() override
    {
        arena_fini(&arena);
    }
    /* The ids begin at 1. */
    void add(const char *zone, const char *host)
    {
        static uint8_t claim[1];
        pb__node_location__init(&locations.emplace_back());
        locations.back().zone = const_cast<char *>(zone);
        locations.back().host = const_cast<char *>(host);
        pb__node_row__init(&rows.emplace_back());
        rows.back().node = rows.size();
        rows.back().claim = {sizeof(claim), claim};
        rows.back().location = &locations.back();
        table.push_back(&rows.back());
    }
    void add_five()
    {
        add("a", "h1");
        add("a", "h2");
        add("b", "h3");
        add("b", "h3");
        add("c", "h5");
    }
    enum err count(const std::vector<std::vector<uint64_t>> &groups)
    {
        std::vector<shard_voters> shards;
        shards.reserve(groups.size());
        for (const auto &g : groups) {
            shards.push_back({g.data(), g.size()});
        }
        const shards_at_risk_input in = {table.data(), table.size(), down, shards.data(), shards.size()};
        return shards_at_risk_count(&in, &arena, &risk);
    }
    static std::string text(const failure_domains &d)
    {
        std::string all;
        for (size_t i = 0; i < d.n; i++) {
            all += d.at[i].name + ("=" + std::to_string(d.at[i].shards)) + " ";
        }
        return all + (d.redundant ? "redundant" : "alone");
    }

    struct arena arena = {};
    std::deque<Pb__NodeLocation> locations;
    std::deque<Pb__NodeRow> rows;
    std::vector<Pb__NodeRow *> table;
    bool down[8] = {};
    shards_at_risk risk = {};
};

TEST_F(ShardsAtRisk, AreThoseWithHalfTheirVotersOrMoreInOnePlace)
{
    add_five();
    ASSERT_EQ(OK, count({{1, 3, 5}, {1, 2, 5}, {1, 3, 4}, {3, 4, 5}, {1, 2, 3, 4, 5}, {1, 2, 3, 4}}));
    EXPECT_EQ("b=3 a=2 c=0 redundant", text(risk.zones));
    EXPECT_EQ("h3=3 h1=0 h2=0 h5=0 redundant", text(risk.hosts));
    EXPECT_EQ(2u, risk.hosts.at[0].nodes);
}

TEST_F(ShardsAtRisk, NodesThatAreDownOrGoneHaveNoVoteAndAShardStopsOnlyOnce)
{
    add_five();
    down[4] = true;
    rows[1].removed = true;
    ASSERT_EQ(OK, count({{1, 3, 5}, {2, 3, 4}, {2, 3, 5}, {1, 3, 99}, {}}));
    EXPECT_EQ("b=3 a=2 c=0 redundant", text(risk.zones));
    EXPECT_EQ("h3=3 h1=2 h5=0 redundant", text(risk.hosts));
}

TEST_F(ShardsAtRisk, AnOperatorsZoneCountsAndNodesWithoutOneAreCountedTogether)
{
    add("a", "");
    add("", "");
    add("", "");
    ASSERT_EQ(OK, count({{1, 2, 3}}));
    EXPECT_EQ("=1 a=0 alone", text(risk.zones));
    EXPECT_EQ("=1 alone", text(risk.hosts));
    rows[1].zone = const_cast<char *>("b");
    ASSERT_EQ(OK, count({{1, 2, 3}}));
    EXPECT_EQ("=0 a=0 b=0 redundant", text(risk.zones));
}

TEST_F(ShardsAtRisk, ASingleServerAndSingleVotersAreAtRiskAndNotRedundant)
{
    ASSERT_EQ(OK, count({{1}, {1}, {1}}));
    EXPECT_EQ("=3 alone", text(risk.hosts));
    add_five();
    ASSERT_EQ(OK, count({{1}, {2}, {5}}));
    EXPECT_EQ("a=2 c=1 b=0 alone", text(risk.zones));
}

TEST_F(ShardsAtRisk, ACountWithoutMemoryFailsCleanly)
{
    add_five();
    mem_fail_nth(1);
    EXPECT_EQ(ERR_NOMEM, count({{1, 2, 3}}));
    mem_fail_nth(0);
    EXPECT_EQ(0u, risk.zones.n);
}

} // namespace

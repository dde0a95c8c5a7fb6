/* Tests which leader a node names when its own replica and the other nodes disagree. */
extern "C" {
#include "storage/node/cluster/leaders.h"
#include "storage/node/cluster/maps.h"
}

#include "tests/unit/replication/peers_fixture.h"

namespace
{

/* Node 1 leads a group of three. The tests ask node 3 for the leader. */
class KnownLeader : public Peers
{
  protected:
    using LeaderAndTerm = std::pair<uint64_t, uint64_t>;

    void SetUp() override
    {
        Peers::SetUp();
        start();
        third.self = {3};
        third.clock = &clock.base;
        third.rng = &nodes[3]->rng;
        third.volume = nodes[3]->volume;
        ASSERT_EQ(OK, maps_new(&third, nullptr, nullptr, nullptr, &third_maps));
        ASSERT_EQ(OK, leaders_new(&third, third_maps, &third_leaders));
    }

    void TearDown() override
    {
        leaders_free(third_leaders);
        maps_free(third_maps);
        Peers::TearDown();
    }

    void hear_from_gossip(uint64_t leader_id, uint64_t term)
    {
        gossip_see_leader(const_cast<struct gossip *>(maps_lock(third_maps)), SHARD, {leader_id}, term);
        maps_unlock(third_maps);
    }

    LeaderAndTerm named()
    {
        uint64_t term = 0;
        const uint64_t leader_id = leaders_get(third_leaders, SHARD, &term).v;
        return {leader_id, term};
    }

    struct node_common third = {};
    struct maps *third_maps = nullptr;
    struct leaders *third_leaders = nullptr;
};

TEST_F(KnownLeader, AReplicaThatHearsItsLeaderIgnoresGossip)
{
    hear_from_gossip(2, 1);
    EXPECT_EQ(LeaderAndTerm(1, status(1).term), named());
}

TEST_F(KnownLeader, ANodeThatWasRemovedDuringItsElectionLearnsTheLeaderOfALowerTerm)
{
    const uint64_t term = status(1).term;
    cut.insert({3, 1});
    cut.insert({3, 2});
    ASSERT_EQ(OK, volume_transfer(nodes[1]->volume, SHARD, {3}));
    run(5000);
    change({{{1}, VOTER}, {{2}, VOTER}});
    cut.clear();
    run(5000);
    ASSERT_TRUE(leads(1));
    ASSERT_EQ(term, status(1).term);
    ASSERT_GT(status(3).term, term);
    EXPECT_EQ(LeaderAndTerm(0, status(3).term), named());

    hear_from_gossip(1, term);
    EXPECT_EQ(LeaderAndTerm(1, term), named());

    ASSERT_EQ(OK, volume_replica_empty(third.volume, SHARD, term));
    run(1000);
    ASSERT_GT(status(3).term, term);
    EXPECT_EQ(LeaderAndTerm(1, term), named());
}

} // namespace

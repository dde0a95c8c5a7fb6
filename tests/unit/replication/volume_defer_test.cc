/* The voter that no commit waits for gets its entries in batches. */
#include "peers_fixture.h"

namespace
{

constexpr uint64_t BATCH_MS = 20;

class Defer : public Peers
{
  protected:
    using Peers::Peers;

    /* Returns the milliseconds until it was answered. */
    uint64_t write(const std::string &body = "")
    {
        const uint64_t began = clock.ms;
        Write w(SHARD.v, "w" + std::to_string(writes++), body);
        propose(1, &w);
        for (int i = 0; i < 5000 && w.answers == 0; i++) {
            clock.ms += i > 0;
            exchange();
        }
        EXPECT_EQ(w.status, OK);
        return clock.ms - began;
    }
    uint64_t flushes(uint64_t id)
    {
        struct volume_stats s;
        volume_stats(nodes[id]->volume, &s);
        return s.commits;
    }
    uint64_t lacks(uint64_t id)
    {
        return status(1).log_last - status(id).log_last;
    }
    void write_ten()
    {
        for (int i = 0; i < 10; i++) {
            EXPECT_EQ(write(), 0u);
        }
    }
    int writes = 0;
};

TEST_F(Defer, TheThirdVoterFlushesOnceForManyWritesAndNoWriteWaits)
{
    start();
    const uint64_t before = flushes(3);
    for (int i = 0; i < 200; i++, clock.ms++) {
        ASSERT_EQ(write(), 0u);
        ASSERT_EQ(lacks(2), 0u);
        ASSERT_LE(lacks(3), BATCH_MS);
    }
    EXPECT_LE(flushes(3) - before, 15u);
    run(1000);
    EXPECT_EQ(state(3), state(1));
}

TEST_F(Defer, AWriteAfterAPauseGoesToAllAtOnce)
{
    start();
    for (int i = 0; i < 10; i++, clock.ms += BATCH_MS) {
        write();
        EXPECT_EQ(lacks(3), 0u);
    }
}

TEST_F(Defer, TheLastBatchLeavesByATimer)
{
    start();
    write_ten();
    ASSERT_EQ(lacks(3), 9u);
    ASSERT_EQ(turn(1), BATCH_MS);
    clock.ms += BATCH_MS;
    exchange();
    EXPECT_EQ(lacks(3), 0u);
}

TEST_F(Defer, AVoterThatStallsDelaysOneWriteAndIsReplaced)
{
    start();
    write_ten();
    isolate(2);
    EXPECT_LE(write(), BATCH_MS);
    write_ten();
}

TEST_F(Defer, AFullBatchLeavesEarlyAndInOrder)
{
    start();
    for (int i = 0; i < 20; i++) {
        write(std::string(100000, 'b'));
        EXPECT_LE(lacks(3), 2u);
    }
}

TEST_F(Defer, ABatchThatIsLostWithItsLeaderLosesNoWrite)
{
    start();
    write_ten();
    ASSERT_GT(lacks(3), 0u);
    const std::string answered = state(1);
    stop(1);
    EXPECT_EQ(leader(), 2u);
    run(2000);
    EXPECT_EQ(state(3), answered);
}

class DeferOfFive : public Defer
{
  protected:
    DeferOfFive() : Defer(5)
    {
    }
};

TEST_F(DeferOfFive, TwoFollowersGetEachEntryAtOnce)
{
    start();
    std::vector<struct raft_server_info> servers = {
        {{1}, RAFT_ROLE_VOTER}, {{2}, RAFT_ROLE_VOTER}, {{3}, RAFT_ROLE_VOTER}};
    for (uint64_t id = 4; id <= 5; id++) {
        servers.push_back({{id}, RAFT_ROLE_STANDBY});
        change(servers);
        run(1000);
        servers.back().role = RAFT_ROLE_VOTER;
        change(servers);
    }
    run(1000);
    write_ten();
    EXPECT_EQ((std::multiset<uint64_t>{lacks(2), lacks(3), lacks(4), lacks(5)}), (std::multiset<uint64_t>{0, 0, 9, 9}));
}

} // namespace

/* Long logs and large copies: what they take of the store, the memory and the links, and what gives way. */
#include <list>

extern "C" {
#include "replication/log/key.h"
#include "replication/volume_counted.h"
}

#include "peers_fixture.h"

namespace
{

constexpr uint64_t MB = 1 << 20;
constexpr size_t BODY = 100000;

class Room : public Peers
{
  protected:
    Room()
    {
        log_entries_max = 100000000;
        log_bytes_max = UINT64_MAX;
    }
    void open(uint64_t id)
    {
        nodes[id]->machine.kill_next = "dead";
        Peers::open(id);
    }
    void start()
    {
        for (auto &n : nodes) {
            n.second->machine.kill_next = "dead";
        }
        Peers::start();
    }
    void write(int n, const std::string &data = "live", size_t body = BODY)
    {
        for (int i = 0; i < n; i++) {
            Write w(SHARD.v, data, std::string(body, 'b'));
            w.p.grows = true;
            propose(leader(), &w);
            for (int k = 0; k < 200 && w.answers == 0; k++) {
                run(50);
            }
            ASSERT_EQ(w.status, OK) << i;
        }
    }
    void write_small(int n)
    {
        std::list<Write> writes;
        for (int i = 0; i < n; i++) {
            nodes[1]->queued.push_back(&writes.emplace_back(SHARD.v, "entry"));
        }
        while (writes.back().answers == 0) {
            run(50);
        }
    }
    struct volume_stats stats(uint64_t id)
    {
        struct volume_stats s;
        volume_stats(nodes[id]->volume, &s);
        return s;
    }
    uint64_t bytes(uint64_t id)
    {
        return volume_replica_bytes(nodes[id]->volume, SHARD);
    }
    uint64_t used(uint64_t id)
    {
        struct kv_stat st;
        kv_stat(nodes[id]->kv, &st);
        return st.used_bytes;
    }
    uint64_t copied()
    {
        uint64_t n = 0;
        for (auto &node : nodes) {
            n += node.second->volume == nullptr ? 0 : stats(node.first).copy_bytes;
        }
        return n;
    }
    void wait_copied(uint64_t n)
    {
        for (int i = 0; i < 1000 && copied() < n; i++) {
            run(50);
        }
        ASSERT_GE(copied(), n);
    }
    /* Node 3 has missed 6 MB that no log has any more, and has got two thirds of them. */
    void copy_a_part()
    {
        log_entries_max = 8;
        copy_bytes_per_s = MB;
        start();
        stop(3);
        write(60);
        run(11000);
        open(3);
        wait_copied(4 * MB);
    }
    void expect_caught_up(uint64_t from)
    {
        run(15000);
        EXPECT_EQ(state(3), state(from));
        EXPECT_EQ(bytes(3), bytes(from));
        EXPECT_LT(used(3), bytes(3) + MB);
    }
    /* As an older program leaves it. */
    void forget_usage(uint64_t id)
    {
        struct repl_key k = key_beside_meta(get_be32(nodes[id]->machine.prefix), 'b');
        struct kv_txn *t;
        ASSERT_EQ(kv_begin(nodes[id]->kv, true, &t), OK);
        ASSERT_EQ(kv_del(t, repl_key_slice(&k)), OK);
        ASSERT_EQ(kv_commit(t), OK);
    }
};

/* --- the bytes of a replica --- */

TEST_F(Room, AReplicasBytesAreWithoutItsLogAndDeadBodies)
{
    open(1);
    write(20);
    write(30, "dead");
    run(1100);
    EXPECT_NEAR(static_cast<double>(bytes(1)), 20 * BODY, BODY);
    EXPECT_NEAR(static_cast<double>(stats(1).log_bytes), 30 * BODY, 2 * BODY);
    EXPECT_EQ(volume_replica_bytes(nodes[1]->volume, {7}), 0u);
}

TEST_F(Room, RowsAreCountedAgainWhileWritesGoOn)
{
    start();
    write_small(9000);
    write(3);
    run(500);
    stop(3);
    open(3);
    EXPECT_EQ(bytes(3), bytes(1)) << "at once, from its row";
    stop(3);
    forget_usage(3);
    open(3);
    EXPECT_FALSE(volume_replica_counted(nodes[3]->volume, SHARD));
    nodes[1]->machine.over = nodes[2]->machine.over = nodes[3]->machine.over = 10;
    write(2, "dead");
    write(2, "overwritten");
    run(1000);
    EXPECT_EQ(bytes(3), bytes(1));
    EXPECT_TRUE(volume_replica_counted(nodes[3]->volume, SHARD));
    EXPECT_EQ(stats(3).log_bytes, stats(1).log_bytes);
}

TEST_F(Room, RowsAreCountedAgainAfterARestoreHasDroppedLiveBodies)
{
    start();
    write(5);
    run(500);
    write(1, "wipe", 0);
    write(2);
    run(1000);
    for (uint64_t id = 1; id <= 3; id++) {
        EXPECT_TRUE(volume_replica_counted(nodes[id]->volume, SHARD));
        EXPECT_NEAR(static_cast<double>(bytes(id)), 2 * BODY, BODY / 2) << id;
    }
}

/* --- the log gives way --- */

TEST_F(Room, DeadBodiesOfTheLogNeverCauseARefusal)
{
    reserve_bytes = 2 * MB;
    kv_mem_limit(nodes[1]->kv, 16 * MB);
    open(1);
    write(40, "dead");
    EXPECT_EQ(status(1).log_first, 1u) << "there is room";
    write(300, "dead");
    EXPECT_GT(status(1).log_last - status(1).log_first, 30u) << "it keeps what fits";
    write(135);
    EXPECT_EQ(stats(1).full_refusals, 0u);
}

TEST_F(Room, ALogOfLiveBodiesStaysOnAFullerDisk)
{
    reserve_bytes = 2 * MB;
    kv_mem_limit(nodes[1]->kv, 16 * MB);
    open(1);
    write(105);
    run(3000);
    EXPECT_EQ(status(1).log_first, 1u);
    EXPECT_FALSE(stats(1).logs_cut);
}

TEST_F(Room, ASoleLogIsLongOnceABackupHasCopiedIt)
{
    sole_entries_max = 8;
    sole_until_backup = true;
    open(1);
    write(50, "entry", 0);
    const uint64_t first = status(1).log_first;
    EXPECT_GT(first, 30u);
    struct volume_pull pull = {};
    pull.copy = 1;
    pull.done = [](struct volume_pull *, enum err e, const struct volume_batch *) { EXPECT_EQ(e, OK); };
    volume_pull(nodes[1]->volume, &pull);
    run(100);
    stop(1);
    open(1);
    write(50, "entry", 0);
    EXPECT_EQ(status(1).log_first, first);
}

TEST_F(Room, ASoleLogIsLongIfItsNextBackupContinuesAnEarlierOne)
{
    sole_entries_max = 8;
    sole_until_backup = true;
    open(1);
    volume_restoring(nodes[1]->volume, VOLUME_RESTORE_CONTINUES);
    write(50, "entry", 0);
    EXPECT_EQ(status(1).log_first, 1u);
}

/* --- a backup's log pin --- */

TEST_F(Room, APinnedLogOutlastsItsLimitsUntilThePinEnds)
{
    sole_entries_max = 8;
    log_bytes_max = 1000;
    log_age_ms = 2400;
    sole_until_backup = true;
    open(1);
    volume_logs_pin(nodes[1]->volume, clock.ms + 20000);
    write(50, "entry", 100);
    run(10000);
    EXPECT_EQ(status(1).log_first, 1u);
    run(11000);
    EXPECT_EQ(status(1).log_first, status(1).log_last);
}

TEST_F(Room, APinnedLogGivesWayToMail)
{
    reserve_bytes = 2 * MB;
    kv_mem_limit(nodes[1]->kv, 16 * MB);
    open(1);
    volume_logs_pin(nodes[1]->volume, UINT64_MAX);
    write(200, "dead");
    EXPECT_EQ(stats(1).full_refusals, 0u);
    EXPECT_GT(status(1).log_first, 1u);
}

/* --- followers with less room than their leader --- */

class Floor : public Room
{
  protected:
    void start_with_small(const std::vector<uint64_t> &small)
    {
        reserve_bytes = 2 * MB;
        for (uint64_t id : small) {
            kv_mem_limit(nodes[id]->kv, 4 * MB);
        }
        start();
    }
    /* Until one is not taken. */
    enum err fill()
    {
        for (int i = 0; i < 50; i++) {
            Write &w = writes.emplace_back(SHARD.v, "live", std::string(BODY, 'b'));
            w.p.grows = true;
            propose(1, &w);
            run(100);
            if (w.answers == 0 || w.status != OK) {
                return w.answers == 0 ? ERR_TIMEOUT : w.status;
            }
        }
        return OK;
    }
    std::list<Write> writes;
};

TEST_F(Floor, AFullFollowerKeepsRoomAndVotes)
{
    start_with_small({3});
    ASSERT_EQ(fill(), OK);
    run(3000);
    EXPECT_LT(used(3), 3 * MB + 2 * BODY);
    EXPECT_EQ(elections(3), 0u);
    const uint64_t term = status(1).term;
    stop(1);
    run(5000);
    EXPECT_GT(status(2).term, term);
    EXPECT_EQ(status(2).leader.v, 2u);
    kv_mem_limit(nodes[3]->kv, UINT64_MAX);
    run(5000);
    EXPECT_EQ(one(leader(), "entry"), OK);
    run(500);
    EXPECT_EQ(state(3), state(2));
}

TEST_F(Floor, ALeaderThatNeedsFullFollowersRefusesMailAndTakesTheRest)
{
    start_with_small({2, 3});
    EXPECT_EQ(fill(), ERR_FULL);
    EXPECT_GT(used(2), 2 * MB - 2 * BODY);
    EXPECT_EQ(one(1, "entry"), OK);
    change({{{1}, RAFT_ROLE_VOTER}, {{2}, RAFT_ROLE_VOTER}});
    kv_mem_limit(nodes[2]->kv, UINT64_MAX);
    run(2000);
    EXPECT_EQ(fill(), OK);
}

TEST_F(Floor, FollowersAtTheirFloorTakeWhatALeaderHasBeforeItHeardOfThat)
{
    start_with_small({2, 3});
    for (int i = 0; i < 33; i++) {
        Write &w = writes.emplace_back(SHARD.v, "live", std::string(BODY, 'b'));
        w.p.grows = true;
        nodes[1]->queued.push_back(&w);
    }
    run(3000);
    EXPECT_EQ(writes.back().answers, 1);
    EXPECT_EQ(writes.back().status, OK);
    EXPECT_EQ(fill(), ERR_FULL);
    EXPECT_EQ(one(1, "entry"), OK);
}

TEST_F(Floor, ARestoreStopsBeforeItFillsOneFollower)
{
    start_with_small({3});
    volume_restoring(nodes[1]->volume, VOLUME_RESTORE_LOADS);
    EXPECT_EQ(fill(), ERR_FULL);
    run(500);
    EXPECT_EQ(state(3), state(1));
}

TEST_F(Floor, ACopyStopsAtTheFloor)
{
    log_entries_max = 8;
    start_with_small({3});
    stop(3);
    write(50);
    run(11000);
    open(3);
    run(4000);
    EXPECT_GT(used(3), 2 * MB);
    EXPECT_LT(used(3), 3 * MB + 3 * BODY);
    kv_mem_limit(nodes[3]->kv, UINT64_MAX);
    expect_caught_up(1);
}

/* --- a long log --- */

TEST_F(Room, AFollowerCatchesUpFromALongLogOfSeveralTermsAfterARestart)
{
    start();
    stop(3);
    for (int i = 0; i < 3; i++) {
        write(70, "entry", 0);
        stop(1);
        stop(2);
        open(1);
        open(2);
    }
    open(3);
    run(10000);
    EXPECT_EQ(state(3), state(1));
    EXPECT_EQ(copied(), 0u);
}

TEST_F(Room, AFollowerIsSentNothingWhileItIsDownAndAWindowAtATimeAfterwards)
{
    start();
    stop(3);
    write(100);
    run(3000);
    auto round = [&] {
        uint64_t n = 0;
        for (const Packet &l : wire) {
            n += l.to == 3 ? l.bytes.size() : 0;
        }
        deliver();
        clock.ms += 10;
        for (auto &node : nodes) {
            if (node.second->volume != nullptr) {
                turn(node.first);
            }
        }
        return n;
    };
    for (int i = 0; i < 100; i++) {
        ASSERT_LT(round(), 1000u);
    }
    open(3);
    uint64_t all = 0;
    for (int i = 0; i < 60; i++) {
        uint64_t n = round();
        ASSERT_LT(n, 2 * MB);
        all += n;
    }
    EXPECT_EQ(state(3), state(1));
    EXPECT_LT(all, 101 * BODY) << "something was sent twice";
}

TEST_F(Room, ANewReplicaGetsTheLogAtTheRateOfCopiesAndOvertakesFasterWrites)
{
    copy_bytes_per_s = MB / 4;
    open(1);
    write(20);
    open(3);
    const struct raft_server_info servers[] = {{{1}, RAFT_ROLE_VOTER}, {{3}, RAFT_ROLE_STANDBY}};
    const uint64_t began = clock.ms;
    ASSERT_EQ(volume_change(nodes[1]->volume, SHARD, servers, 2), OK);
    while (status(3).applied + 2 < status(1).applied) {
        ASSERT_LT(clock.ms - began, 6000u);
        write(1, "live", BODY / 2);
        run(50);
    }
    EXPECT_GT(clock.ms - began, 3000u);
    EXPECT_EQ(copied(), 0u);
}

TEST_F(Room, ADeposedLeaderWithALongerLogTakesOverAgainThoughNobodyWrites)
{
    start();
    isolate(1);
    Write lost(SHARD.v, "never committed");
    propose(1, &lost);
    for (int i = 0; i < 120 && !leads(2) && !leads(3); i++) { /* a longer silence would cause a barrier */
        run(50);
    }
    const uint64_t other = leads(2) ? 2 : 3;
    cut.clear();
    run(2000);
    ASSERT_GT(status(1).log_last, status(other).log_last);
    ASSERT_EQ(volume_transfer(nodes[other]->volume, SHARD, {1}), OK);
    run(500);
    EXPECT_TRUE(leads(1));
}

/* --- copies that go on --- */

TEST_F(Room, ACopyGoesOnAfterItsSourceHasRestarted)
{
    copy_a_part();
    stop(1);
    open(1);
    write(3);
    expect_caught_up(1);
    EXPECT_LT(copied(), 3 * MB);
}

TEST_F(Room, ACopyGoesOnFromAnotherLeader)
{
    copy_a_part();
    stop(1);
    expect_caught_up(2);
    EXPECT_LT(copied(), 3 * MB);
}

TEST_F(Room, ACopyGoesOnAfterItsReceiverHasRestarted)
{
    copy_a_part();
    stop(3);
    open(3);
    expect_caught_up(1);
    EXPECT_LT(copied(), 7 * MB);
}

TEST_F(Room, TheRowsOfACopyThatNeverGoesOnAreDeleted)
{
    copy_a_part();
    stop(1);
    stop(2);
    run(60000);
    EXPECT_GT(used(3), 3 * MB);
    clock.ms += 3600000;
    run(5000);
    EXPECT_LT(used(3), MB);
}

TEST_F(Room, ACopyLeavesDeadBodiesOut)
{
    log_entries_max = 40;
    start();
    stop(3);
    write(60, "entry", 0);
    write(30, "dead");
    write(2);
    run(11000);
    ASSERT_GT(used(1), 30 * BODY);
    open(3);
    expect_caught_up(1);
    EXPECT_GT(copied(), 2 * BODY);
    EXPECT_LT(copied(), 3 * BODY);
}

TEST_F(Room, AStaleReplicaGoesWhenItsCopyHasNoRoomBesideIt)
{
    log_entries_max = 8;
    copy_bytes_per_s = MB;
    kv_mem_limit(nodes[3]->kv, 8 * MB);
    start();
    write(50);
    stop(3);
    write(50, "entry", 0);
    run(11000);
    open(3);
    expect_caught_up(1);
}

TEST_F(Room, AStaleReplicaStaysWhileThereIsRoom)
{
    copy_a_part();
    EXPECT_GT(status(3).applied, 0u);
}

} // namespace

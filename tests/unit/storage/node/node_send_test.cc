/* What the node does for OpSend beside applying it: handoffs, and the disk watermark. */
#include "tests/unit/storage/node/node_fixture.hh"
#include "tests/unit/storage/queue/queue_requests.h"

using namespace queue_requests;

namespace
{

class NodeSendTest : public NodeTest
{
  protected:
    const Account shard_itself = {0, 1, ""};
    Account alice, bob;

    void SetUp() override
    {
        NodeTest::SetUp();
        up();
        make_domain();
        alice = make_account("alice", 1);
        bob = make_account("bob", 2);
        ASSERT_TRUE(eventually([&] { return write(1, METHOD_QUEUE_BEGIN, begin_op({})).e() == OK; })); /* the level */
    }

    Answer write(uint32_t shard, unsigned method, const std::string &op, const std::string &attach = "")
    {
        struct rpc_call c = call_of(shard, 0, method, op, attach);
        return run(&c);
    }

    enum err send(const Send &s, const std::string &msg = message("hello"))
    {
        return write(1, METHOD_SEND, send_op(s, msg, record_of(msg)), s.staged_index == 0 ? msg : "").e();
    }

    uint64_t stage_whole(const std::string &msg)
    {
        uint64_t index = stage(shard_itself, msg);
        for (size_t off = 0; off < msg.size(); off += STAGE_CHUNK_BYTES) {
            EXPECT_EQ(OK, stage_chunk(shard_itself, index, msg, off).e());
        }
        return index;
    }

    void set_quota(const Account &a, uint64_t bytes)
    {
        Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
        op.account = a.id;
        op.quota_bytes = bytes;
        ASSERT_EQ(OK, call(a.shard, a.id, METHOD_QUOTA_SET, &op.base).e());
    }

    /* The first parcel that the account has ever had. */
    bool lease_first(uint32_t shard, uint64_t account)
    {
        Answer a = write(shard, METHOD_QUEUE_BEGIN, begin_op({{account, 1, 1, 0}}));
        return a.e() == OK && a.meta.back() == 1;
    }
};

TEST_F(NodeSendTest, ALargeBodyReachesOtherShardsAlsoForANotice)
{
    std::string msg = message("large", 400000);
    Send s = {{TestMail{alice.id}}, {{bob.id, bob.name, 2}, {999, "gone@example.test", 3}}};
    s.staged_index = stage_whole(msg);
    ASSERT_EQ(OK, send(s, msg));
    ASSERT_TRUE(eventually([&] { return inbox(bob).messages == 1; }));
    EXPECT_TRUE(msg == body(bob, 1));
    EXPECT_TRUE(eventually([&] { return lease_first(3, 0); }));
}

TEST_F(NodeSendTest, TheTriesForAFullMailboxStageNothing)
{
    std::string msg = message("large", 200000);
    Account carol = make_account("carol", 1);
    ASSERT_EQ(OK, deliver(message("first"), alice).e());
    set_quota(alice, 1);
    uint64_t first = stage_whole(msg);
    ASSERT_EQ(OK, send({{{alice.id, {{"a@x"}}}}, {{alice.id, alice.name}}, {}, {0}, first}, msg));
    /* Carol's reservations show the log's index. A try comes each second, and staging would take four entries. */
    uint64_t before = stage(carol, msg);
    std::this_thread::sleep_for(std::chrono::milliseconds(2500));
    EXPECT_LE(stage(carol, msg), before + 4);
    set_quota(alice, 0);
    ASSERT_TRUE(eventually([&] { return inbox(alice).messages == 2; }));
    for (uint64_t index = stage(shard_itself, msg) - 1; index > first; index--) {
        EXPECT_EQ(ERR_NOTFOUND, stage_chunk(shard_itself, index, msg, 0).e()) << index;
    }
}

TEST_F(NodeSendTest, LocalRecipientsGetPostponedMailAtItsReleaseAlsoAfterARestart)
{
    TestMail l = {alice.id};
    l.release_ms = clock_wall_ms(clock_system()) + 2000;
    ASSERT_EQ(OK, send({{l}, {{alice.id, alice.name}, {bob.id, bob.name, 2}}}));
    down();
    up();
    ASSERT_TRUE(eventually([&] { return inbox(alice).messages + inbox(bob).messages > 0; }));
    EXPECT_GE(clock_wall_ms(clock_system()), l.release_ms);
    EXPECT_TRUE(eventually([&] { return inbox(alice).messages == 1 && inbox(bob).messages == 1; }));
}

TEST_F(NodeSendTest, ANearlyFullDiskTakesNoNewMailButLetsTheQueueDrain)
{
    TestMail l = {alice.id, {{"a@x"}}};
    ASSERT_EQ(OK, send({{l}}));
    down();
    reserve_bytes = UINT64_MAX;
    up();
    EXPECT_EQ(ERR_FULL, send({{l}}));
    EXPECT_TRUE(lease_first(1, alice.id));
    EXPECT_EQ(OK, write(1, METHOD_QUEUE_REPORT, report_op({{alice.id, 1, 1, 1}, {{kFailed, {0}}}})).e());
    EXPECT_EQ(OK, write(1, METHOD_QUEUE_BEGIN, begin_op({{alice.id, 1, 2, 0}})).e());
    EXPECT_EQ(OK, send({{}, {{alice.id, alice.name}}, {{alice.id, 1, 2, 1}}}));
    EXPECT_EQ(1u, inbox(alice).messages);
}

} // namespace

/* What the node does for outcomes and parts beside applying them: replies that wait, and handoffs with large bodies. */
#include "tests/unit/storage/apply/outcome_requests.h"
#include "tests/unit/storage/node/node_fixture.hh"

using namespace outcome_requests;

namespace
{

class NodeOutcomeTest : public NodeTest
{
  protected:
    Account alice, bob;

    void SetUp() override
    {
        NodeTest::SetUp();
        up();
        make_domain();
        alice = make_account("alice", 1);
        bob = make_account("bob", 2);
        ASSERT_TRUE(eventually([&] {
            return request({{{alice.id, ""}}}, message("discarded")).e() == OK;
        })); /* the level */
    }

    /* To Alice's shard. A large body is staged first. */
    Answer request(Delivery d, const std::string &msg)
    {
        d.staged_index = msg.size() > BODY_INLINE_MAX ? stage(alice, msg) : 0;
        for (size_t off = 0; d.staged_index != 0 && off < msg.size(); off += STAGE_CHUNK_BYTES) {
            EXPECT_EQ(OK, stage_chunk(alice, d.staged_index, msg, off).e());
        }
        struct rpc_call c = call_of(alice.shard, alice.id, d.method, delivery_op(d, msg.size(), record_of(msg)),
                                    d.staged_index == 0 ? msg : "");
        return run(&c);
    }

    uint64_t part(const std::vector<To> &to, const std::string &msg)
    {
        Answer a = request({to, METHOD_DELIVER, true}, msg);
        EXPECT_EQ(OK, a.e());
        Pb__OpDeliverResult *r = pb__op_deliver_result__unpack(nullptr, a.meta.size(), binary(a.meta).data);
        uint64_t number = r->pending_id;
        pb__op_deliver_result__free_unpacked(r, nullptr);
        return number;
    }

    void allow_messages(uint64_t messages)
    {
        Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
        op.account = alice.id;
        op.quota_messages = messages;
        ASSERT_EQ(OK, call(alice.shard, alice.id, METHOD_QUOTA_SET, &op.base).e());
    }
};

TEST_F(NodeOutcomeTest, TheCopiesOfPartsAreThereWhenTheWakingEntryIsAnswered)
{
    const std::string small = message("small");
    const std::string large = message("large", 300000);
    const std::vector<To> both = {{alice.id, {}, {}, alice.shard}, {bob.id, outcome({{{}}}), {}, bob.shard}};
    uint32_t copies = 0;
    for (enum method m : {METHOD_DELIVER, METHOD_SEND}) {
        std::vector<uint64_t> parts = {part(both, small), part(both, large)};
        ASSERT_EQ(OK, request({{{bob.id, "", {}, bob.shard}}}, small).e()); /* the leader's walk passes the parts */
        EXPECT_EQ(copies, inbox(alice).messages);
        ASSERT_EQ(OK, request({{{alice.id, "", parts}}, m}, small).e());
        copies += 2;
        EXPECT_EQ(copies, inbox(alice).messages);
        EXPECT_EQ(copies, inbox(bob).messages);
    }
    EXPECT_TRUE(small == body(alice, 1) && large == body(alice, 2) && large == body(bob, 4));
}

TEST_F(NodeOutcomeTest, TheTriesStageNothingWhileTheMailboxIsFull)
{
    const std::string msg = message("large", 200000);
    const Account carol = make_account("carol", 1);
    allow_messages(1);
    ASSERT_EQ(OK, request({{{alice.id, outcome({{{}}})}, {alice.id, outcome({{{}, {"Archive"}}})}}}, msg).e());
    /* Reservations show the log's index. A try comes each second, and staging would take four entries. */
    uint64_t before = stage(carol, msg);
    std::this_thread::sleep_for(std::chrono::milliseconds(2500));
    EXPECT_LE(stage(carol, msg), before + 3);
    EXPECT_EQ(1u, inbox(alice).messages);
    allow_messages(2);
    EXPECT_TRUE(eventually([&] { return inbox(alice).messages == 2; }));
}

} // namespace

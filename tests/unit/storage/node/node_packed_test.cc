/* What the node does for compressed mail beside applying it: the level, the leader's check, and handoffs. */
extern "C" {
#include "proto/cluster/level.h"
#include "storage/driver/handoff_driver.h"
}

#include "tests/support/packed_mail.hh"
#include "tests/unit/storage/node/node_fixture.hh"
#include "tests/unit/storage/queue/queue_requests.h"

using namespace queue_requests;
using packed_mail::blob;
using packed_mail::Form;

namespace
{

class NodePackedTest : public NodeTest
{
  protected:
    Account alice, bob;

    void start()
    {
        up();
        make_domain();
        alice = make_account("alice", 1);
        bob = make_account("bob", 2);
    }

    void wait_for_the_level()
    {
        const std::string msg = message("level");
        ASSERT_TRUE(eventually([&] {
            return deliver_form(msg, Form(msg, record_of(msg), PACKED_RECORD), {999, 1, "nobody"}, {}) == ERR_NOTFOUND;
        }));
    }

    enum err deliver_form(const std::string &msg, const Form &form, const Account &to,
                          const std::vector<Account> &others, uint64_t staged_index = 0)
    {
        const std::string plain = deliver_op(msg, to, others, staged_index);
        Pb__OpDeliver *op = pb__op_deliver__unpack(nullptr, plain.size(), packed_mail::view(plain).p);
        Pb__OpDeliver changed = *op;
        form.fill(&changed);
        const std::string meta = pack(&changed.base);
        pb__op_deliver__free_unpacked(op, nullptr);
        struct rpc_call c = call_of(to.shard, to.id, METHOD_DELIVER, meta, form.attachment);
        return run(&c).e();
    }

    enum err chunk(uint64_t index, size_t offset, const std::string &bytes, size_t raw_bytes)
    {
        Pb__OpStageChunk c = PB__OP_STAGE_CHUNK__INIT;
        c.account = alice.id;
        c.staged_index = index;
        c.offset = static_cast<uint32_t>(offset);
        c.raw_bytes = static_cast<uint32_t>(raw_bytes);
        return call(alice.shard, alice.id, METHOD_STAGE_CHUNK, &c.base, bytes).e();
    }

    /* In pieces of that size, of which the second is plain. */
    uint64_t stage_mixed(const std::string &msg, size_t piece_bytes)
    {
        uint64_t index = stage(alice, msg);
        for (size_t off = 0; off < msg.size(); off += piece_bytes) {
            const std::string octets = msg.substr(off, piece_bytes);
            EXPECT_EQ(OK, off == piece_bytes ? chunk(index, off, octets, 0)
                                             : chunk(index, off, blob(octets), octets.size()));
        }
        return index;
    }

    void expect_both_have(const std::string &msg, uint32_t uid)
    {
        ASSERT_TRUE(eventually([&] { return inbox(alice).messages == uid && inbox(bob).messages == uid; }));
        EXPECT_TRUE(msg == body(alice, uid));
        EXPECT_TRUE(msg == body(bob, uid));
    }
};

TEST_F(NodePackedTest, BelowItsLevelNothingCompressedIsTaken)
{
    level_max = LEVEL_PACKED - 1;
    start();
    const std::string msg = message("early");
    EXPECT_EQ(ERR_UNSUPPORTED, deliver_form(msg, Form(msg, record_of(msg), PACKED_ALL), alice, {}));
    EXPECT_EQ(ERR_UNSUPPORTED, chunk(stage(alice, msg), 0, blob(msg), msg.size()));
    EXPECT_EQ(OK, deliver_form(msg, Form(msg, record_of(msg), 0), alice, {}));
}

TEST_F(NodePackedTest, WhatTheBytesDecideIsRefusedWithoutAnEntry)
{
    start();
    wait_for_the_level();
    const std::string msg = message("bad");
    Form form(msg, record_of(msg), PACKED_ALL);
    form.record.back() ^= 1;
    uint64_t index = stage(alice, msg); /* reservations show the log's index */
    for (int i = 0; i < 10; i++) {
        EXPECT_EQ(ERR_INVAL, deliver_form(msg, form, alice, {}));
        EXPECT_EQ(ERR_INVAL, chunk(index, 0, blob(msg), msg.size() - 1));
    }
    EXPECT_LT(stage(alice, msg), index + 10);
}

TEST_F(NodePackedTest, HandoffsCarryEveryFormOfABody)
{
    start();
    wait_for_the_level();
    const std::string small = message("small", 9000);
    const std::string large = message("large", 500000);
    ASSERT_EQ(OK, deliver_form(small, Form(small, record_of(small), PACKED_ALL), alice, {bob}));
    expect_both_have(small, 1);
    ASSERT_EQ(OK, deliver_form(small, Form("", record_of(small), 0), alice, {bob}, stage_mixed(small, 3001)));
    expect_both_have(small, 2);
    ASSERT_EQ(OK, deliver_form(large, Form("", record_of(large), PACKED_RECORD), alice, {bob},
                               stage_mixed(large, PACK_BLOB_RAW_MAX)));
    expect_both_have(large, 3);
}

TEST_F(NodePackedTest, ABlobThatDoesNotFitBesideItsHandoffIsStagedAsOnePiece)
{
    start();
    wait_for_the_level();
    const std::string msg = message("tight", 100000);
    const Form form(msg, record_of(msg), PACKED_ALL);
    Account far = bob;
    size_t request_bytes = deliver_op(msg, alice, {bob}).size() - record_of(msg).size() + form.record.size() +
                           form.threading.size() + form.attachment.size();
    far.name.append(RPC_FRAME_BYTES_MAX - 600 - request_bytes, 'x');
    uint64_t before = stage(bob, msg); /* reservations show the log's index */
    ASSERT_EQ(OK, deliver_form(msg, form, alice, {far}));
    expect_both_have(msg, 1);
    EXPECT_GE(stage(bob, msg), before + 4) << "a reservation, a chunk and the delivery";
}

TEST_F(NodePackedTest, ACopyOfSentMailWaitsForRoomAsABlob)
{
    start();
    wait_for_the_level();
    Pb__OpQuotaSet quota = PB__OP_QUOTA_SET__INIT;
    quota.account = bob.id;
    quota.quota_messages = 1;
    ASSERT_EQ(OK, deliver(message("first"), bob).e());
    ASSERT_EQ(OK, deliver(message("first"), alice).e());
    ASSERT_EQ(OK, call(bob.shard, bob.id, METHOD_QUOTA_SET, &quota.base).e());
    const std::string msg = message("sent") + std::string(20000, 'x');
    const Form form(msg, record_of(msg), PACKED_ALL);
    Pb__OpSend fields = PB__OP_SEND__INIT;
    form.fill(&fields);
    const std::string meta =
        send_op({{TestMail{alice.id}}, {{alice.id, alice.name}, {bob.id, bob.name, 2}}}, msg, record_of(msg)) +
        pack(&fields.base);
    struct rpc_call c = call_of(1, 0, METHOD_SEND, meta, form.attachment);
    ASSERT_EQ(OK, run(&c).e());
    EXPECT_EQ(1u, inbox(bob).messages);
    quota.quota_messages = 0;
    ASSERT_EQ(OK, call(bob.shard, bob.id, METHOD_QUOTA_SET, &quota.base).e());
    expect_both_have(msg, 2);
}

TEST(Handoff, IsNotDroppedWhenItsTargetHasNotHeardOfTheLevelYet)
{
    struct handoff_due due = {};
    due.method = METHOD_DELIVER;
    EXPECT_TRUE(handoff_driver_may_retry(&due, ERR_UNSUPPORTED, 0, LEVEL_NOW));
    EXPECT_FALSE(handoff_driver_may_retry(&due, ERR_NOTFOUND, 0, LEVEL_NOW));
}

} // namespace

#include "tests/unit/storage/apply/outcome_rig.h"

namespace
{

using namespace outcome_rig;

class DeliveryParts : public OutcomeRig
{
  protected:
    Mail edited = simple_mail(2, "Edited.\r\n");

    /* Commits a pending delivery, and returns its number. */
    uint64_t part(const std::vector<To> &to)
    {
        Result r = request({to, METHOD_DELIVER, true}, edited);
        EXPECT_EQ(OK, r.status);
        return UNPACK(Pb__OpDeliverResult, pb__op_deliver_result, r)->pending_id;
    }

    /* A pending delivery with a copy for a user of the first shard. */
    uint64_t part(uint64_t account = kAlice, const std::string &mailbox = "Archive")
    {
        return part({{account, outcome({{{mailbox, true}}}), {}, 1}});
    }
};

class DeliveryPartsOf : public DeliveryParts, public testing::WithParamInterface<enum method>
{
};
INSTANTIATE_TEST_SUITE_P(Both, DeliveryPartsOf, testing::Values(METHOD_DELIVER, METHOD_SEND));

TEST_P(DeliveryPartsOf, APartSleepsUntilItsRecipientTakesTheMessage)
{
    uint64_t both = part({{kAlice, {}, {}, 1}, {kCarol, outcome({{}, {"sender@far.test"}}), {}, 2}});
    uint64_t second = part();
    EXPECT_TRUE(handoffs().empty());
    const Delivery d = {{{kAlice, "", {both, second}}, {kCarol, {}, {both}, 2}}, GetParam()};
    ASSERT_EQ(OK, deliver(d, {"0123456789abcdef"}));
    ASSERT_EQ(OK, deliver(d, {"0123456789abcdef"}));
    EXPECT_EQ(4u, handoffs().size());
    ASSERT_EQ(OK, carry_all());
    EXPECT_EQ("Archive:1 INBOX:1", filled());
    EXPECT_EQ(edited.raw, one.body(kAlice, one.mailbox_id(kAlice, "INBOX"), 1));
    EXPECT_EQ(0u, rows_in(SHARD_PENDING) + rows_in(SHARD_HANDOFFS));
    at = &two;
    EXPECT_EQ("INBOX:1ready sender@far.test", filled(kCarol) + queue());
}

TEST_P(DeliveryPartsOf, TheAnswerSaysThatAPartIsHandedOff)
{
    Result r = request({{{kAlice, "", {part()}}}, GetParam()}, mail);
    EXPECT_TRUE(UNPACK(Pb__OpDeliverResult, pb__op_deliver_result, r)->handed_off);
    EXPECT_FALSE(handoff_due_waits(&handoffs().at(0).due, one.shard));
}

TEST_P(DeliveryPartsOf, ARefusedRecipientWakesNoneButOneThatWaitsDoes)
{
    Delivery d = {{{kBob}, {kNobody, {}, {part(kAlice, "nobody")}}, {kFull, {}, {part(kAlice, "full")}}}, GetParam()};
    d.wait = false;
    ASSERT_EQ(OK, deliver(d));
    EXPECT_TRUE(handoffs().empty());
    d.wait = true;
    ASSERT_EQ(OK, deliver(d));
    ASSERT_EQ(2u, handoffs().size());
    ASSERT_EQ(OK, carry(handoffs()[1]));
    EXPECT_EQ("full:1", filled());
}

TEST_P(DeliveryPartsOf, AMissingPartRefusesTheWholeEntry)
{
    uint64_t used = part();
    ASSERT_EQ(OK, deliver({{{kAlice, "", {used}}}}));
    uint64_t there = part();
    auto before = content();
    for (uint64_t missing : {used, uint64_t{0}, there + 1 /* the same entry of another shard */}) {
        EXPECT_EQ(ERR_EXPIRED, deliver({{{kBob, {}, {there}}, {kAlice, {}, {missing}}}, GetParam()}));
        EXPECT_EQ(ERR_EXPIRED, deliver({{{kBob, {}, {there}}, {kCarol, {}, {missing}, 2}}, GetParam()}));
    }
    EXPECT_EQ(ERR_LIMIT, deliver({{{kBob, {}, std::vector(OUTCOME_REQUEST_PENDING_MAX + 1, there)}}, GetParam()}));
    EXPECT_EQ(before, content());
}

TEST_F(DeliveryParts, TheyAreDeliveredInTheOrderOfTheEntriesThatWakeThem)
{
    uint64_t older = part();
    uint64_t newer = part(kBob);
    std::vector<uint64_t> indexes;
    for (const To &to : {To{kBob, "", {newer}}, To{kCarol, {}, {}, 2}, To{kAlice, "", {older}}}) {
        indexes.push_back(one.index);
        ASSERT_EQ(OK, deliver({{to}}));
    }
    for (size_t i = 0; i < indexes.size(); i++) {
        EXPECT_EQ(indexes[i], handoffs().at(i).due.index);
    }
    ASSERT_EQ(OK, carry(handoffs()[0]));
    EXPECT_EQ("Archive:1", filled(kBob) + filled());
}

TEST_F(DeliveryParts, AWokenPartWaitsForRoom)
{
    set_quota(kAlice, 1);
    ASSERT_EQ(OK, deliver({{{kAlice, {}, {part()}}}}));
    ASSERT_EQ(OK, carry_all());
    EXPECT_TRUE(handoff_due_waits(&handoffs().at(0).due, one.shard));
    EXPECT_EQ(ERR_QUOTA, carry_all());
    set_quota(kAlice, 2);
    ASSERT_EQ(OK, carry_all());
    EXPECT_EQ("Archive:1 INBOX:1", filled());
}

TEST_F(DeliveryParts, TheyArePostponedWithTheirMessage)
{
    Delivery d = {{{kAlice, outcome({{{"Trash"}}}), {part()}}}, METHOD_SEND};
    d.release_ms = one.now_ms + kDayMs;
    ASSERT_EQ(OK, deliver(d));
    ASSERT_EQ(2u, handoffs().size());
    for (const Handed &h : handoffs()) {
        EXPECT_TRUE(h.due.postponed);
        EXPECT_EQ(d.release_ms, h.due.entry_ms);
    }
    one.now_ms = d.release_ms;
    one.purge_all();
    ASSERT_EQ(OK, carry_all());
    EXPECT_EQ("Archive:1 Trash:1", filled());
}

TEST_F(DeliveryParts, ASleepingPartHoldsUpNoMoveAndFollowsTheAccount)
{
    uint64_t number = part();
    ASSERT_EQ(OK, start());
    ASSERT_TRUE(run());
    ASSERT_EQ(OK, deliver({{{kAlice, {}, {number}}}}));
    ASSERT_EQ(OK, carry_all());
    ASSERT_EQ(OK, carry_all());
    at = &two;
    EXPECT_EQ("Archive:1 INBOX:1", filled());
}

TEST_F(DeliveryParts, OnesThatNobodyWakesAreDroppedEachAsAWhole)
{
    std::vector<To> wide;
    for (uint32_t shard = 1; shard <= 150; shard++) {
        wide.push_back({kAlice, {}, {}, shard});
    }
    uint64_t body = one.index;
    uint64_t first = part(wide);
    part(wide);
    part(wide);
    one.now_ms += OUTCOME_PENDING_LIFETIME_MS - 1;
    EXPECT_EQ(0, one.purge_all());
    uint64_t young = part();
    one.now_ms += 1;
    ASSERT_EQ(OK, one.purge(0, 0).status);
    EXPECT_EQ(151u, rows_in(SHARD_PENDING));
    EXPECT_EQ(1, one.purge_all());
    EXPECT_TRUE(one.body_dead(body));
    EXPECT_EQ(ERR_EXPIRED, deliver({{{kAlice, {}, {first}}}}));
    EXPECT_EQ(OK, deliver({{{kAlice, {}, {young}}}}));
}

TEST_F(DeliveryParts, ABadPartIsRefused)
{
    auto before = content();
    EXPECT_EQ(ERR_INVAL, deliver({{{kAlice}}, METHOD_DELIVER, true}));
    EXPECT_EQ(ERR_INVAL, deliver({{{kAlice, "\xff", {}, 1}}, METHOD_DELIVER, true}));
    EXPECT_EQ(ERR_INVAL, deliver({{{kAlice, {}, {}, 0x10001}}, METHOD_DELIVER, true}));
    EXPECT_EQ(ERR_INVAL, deliver({{{kAlice, {}, {}, 1}}})); /* only a pending delivery may name its own shard */
    EXPECT_EQ(before, content());
}

} // namespace

extern "C" {
#include "storage/apply/delivery/handoff_receipt.h"
}

#include "tests/unit/storage/apply/outcome_rig.h"

namespace
{

using namespace outcome_rig;

constexpr auto kHold = PB__OP_QUEUE_CHANGE__HOW__HOLD;
constexpr auto kRelease = PB__OP_QUEUE_CHANGE__HOW__RELEASE;
constexpr auto kDrop = PB__OP_QUEUE_CHANGE__HOW__DROP;

class HandoffChange : public OutcomeRig
{
  protected:
    HandoffChange()
    {
        one.level = two.level = LEVEL_HANDOFF_CHANGE;
    }

    /* Returns the index of its entry. */
    uint64_t schedule(const std::vector<To> &to)
    {
        Delivery d = {to, METHOD_SEND};
        d.release_ms = one.now_ms + kHourMs;
        EXPECT_EQ(OK, deliver(d));
        return handoffs().back().due.index;
    }

    /* Returns the number of recipients that were changed. */
    uint32_t change(Pb__OpQueueChange__How how, uint64_t entry, const std::string &script_owner = "")
    {
        Result r = apply(METHOD_QUEUE_CHANGE, handoffs_change_op(how, entry, script_owner));
        EXPECT_EQ(OK, r.status);
        return UNPACK(Pb__OpQueueChangeResult, pb__op_queue_change_result, r)->recipients;
    }

    std::string holds()
    {
        std::string text;
        for (const Handed &h : handoffs()) {
            text += h.due.held ? 'H' : '-';
        }
        return text;
    }
};

TEST_F(HandoffChange, the_handoffs_of_a_message_are_held_and_released_together)
{
    Delivery edited = {{{kAlice, outcome({{{"Edited", true}}}), {}, one.shard.v}}};
    edited.pending = true;
    const uint64_t part = UNPACK(Pb__OpDeliverResult, pb__op_deliver_result, request(edited, mail))->pending_id;
    schedule({{kBob}});
    const uint64_t entry = schedule({{kAlice, outcome({}), {part}}, {kCarol, {}, {}, two.shard.v}});
    schedule({{kBob}});
    EXPECT_EQ(0u, change(kRelease, entry));
    EXPECT_EQ(2u, change(kHold, entry));
    EXPECT_EQ(0u, change(kHold, entry));
    EXPECT_EQ("-HHH-", holds());
    one.now_ms += 40 * uint64_t{kDayMs};
    EXPECT_EQ(2u, change(kRelease, entry));
    EXPECT_EQ("-----", holds());
    EXPECT_GT(handoffs()[1].due.entry_ms, one.now_ms - kHourMs) << "it would count as stuck for weeks";
    ASSERT_EQ(OK, carry_all());
    EXPECT_EQ("Edited:1", filled());
    at = &two;
    EXPECT_EQ("INBOX:1", filled(kCarol));
}

TEST_F(HandoffChange, a_drop_is_an_end_and_frees_the_body)
{
    const uint64_t entry = schedule({{kAlice}, {kCarol, {}, {}, two.shard.v}});
    EXPECT_EQ(2u, change(kDrop, entry));
    EXPECT_EQ("", holds());
    EXPECT_EQ("", one.check());
    uint64_t last_end = 0;
    ASSERT_EQ(OK, with(one.shard.v, [&](const struct store *s) { return handoff_last_end_get(s, &last_end); }));
    EXPECT_GT(last_end, entry);
}

TEST_F(HandoffChange, what_is_due_and_may_have_been_delivered_is_left_alone)
{
    const uint64_t scheduled = schedule({{kAlice}});
    ASSERT_EQ(OK, deliver({{{kAlice}, {kCarol, {}, {}, two.shard.v}}, METHOD_SEND}));
    const uint64_t at_once = handoffs().back().due.index;
    EXPECT_EQ(0u, change(kHold, at_once) + change(kDrop, at_once));
    one.now_ms += kHourMs;
    EXPECT_EQ(0u, change(kHold, scheduled) + change(kDrop, scheduled));
    EXPECT_EQ("--", holds());
}

TEST_F(HandoffChange, only_the_mails_of_the_named_script_owner_start_on_hold)
{
    Verdict stolen = {{{}}, {"thief@x"}};
    stolen.count = {{key_of("redirects"), 0}};
    stolen.beyond = {{{{}}, {"fence@x"}}};
    const uint64_t entry =
        schedule({{kAlice, outcome(stolen, "alice@here")}, {kBob, outcome({{{}}, {"friend@x"}}, "bob@here")}});
    EXPECT_EQ(ERR_INVAL, apply(METHOD_QUEUE_CHANGE, handoffs_change_op(kDrop, entry, "alice@here")).status);
    EXPECT_EQ(2u, change(kHold, entry, "alice@here"));
    EXPECT_EQ(0u, change(kHold, entry, "alice@here"));
    EXPECT_EQ("-", holds());
    ASSERT_EQ(OK, carry_all());
    EXPECT_EQ("INBOX:1", filled());
    EXPECT_EQ("held fence@x", parcel(0).summary);
    EXPECT_EQ("ready friend@x", parcel(1).summary);
}

TEST_F(HandoffChange, an_entry_of_a_lower_level_changes_no_handoff)
{
    one.level = LEVEL_HANDOFF_CHANGE - 1;
    EXPECT_EQ(0u, change(kDrop, schedule({{kAlice}})));
    EXPECT_EQ("-", holds());
}

} // namespace

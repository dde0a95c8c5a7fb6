/* Mail for remote and frozen accounts: what is queued, whose turn it is, and how long it lives. */
#include <random>
#include <set>

extern "C" {
#include "proto/mail/migration.h"
}

#include "tests/unit/storage/apply/outcome_rig.h"
#include "tests/unit/storage/queue/source_mail_requests.h"

namespace
{

using namespace outcome_rig;

class SourceMail : public OutcomeRig
{
  protected:
    uint64_t user = kAlice;
    uint64_t freeze_id = 0;

    SourceMail()
    {
        one.level = two.level = LEVEL_MIGRATION;
    }

    enum err set(Pb__OpRemoteSet__Action action, bool lasting = false)
    {
        freeze_id += action == kFreeze;
        return apply(METHOD_REMOTE_SET, remote_op(user, action, freeze_id, lasting), user).status;
    }

    void arrive(const std::vector<std::string> &addresses, uint32_t flags = kProven)
    {
        for (const std::string &address : addresses) {
            Delivery d = {{{user, {}, {}, 0, address, 0}}};
            d.origin_flags = flags;
            ASSERT_EQ(OK, deliver(d));
        }
    }

    void remote_with(const std::vector<std::string> &addresses)
    {
        ASSERT_EQ(OK, set(kMakeRemote));
        arrive(addresses);
    }

    void defer(const Ref &ref, Deferral kind = Deferral::kAll)
    {
        EXPECT_EQ(OK, apply(METHOD_QUEUE_REPORT, deferral_op(ref, kind)).status);
    }

    void lapse(const Stored &p)
    {
        EXPECT_EQ(kTaken, report({p.ref, {}, PB__QUEUE_RESULT__WHAT__LAPSED, 0, p.row.due_ms}));
    }

    enum err store_here(const Ref &ref)
    {
        return send({{}, {{user, "user@here"}}, {ref}});
    }

    void age(uint64_t ms)
    {
        at->now_ms += ms;
        for (const Stored &p : parcels()) {
            report({p.ref, {}, PB__QUEUE_RESULT__WHAT__AGED});
        }
    }

    void command(Pb__OpQueueChange__How how, size_t position)
    {
        EXPECT_EQ(OK, apply(METHOD_QUEUE_CHANGE, change_op(how, parcel(position).ref)).status);
    }

    bool in_doubt(const Ref &ref)
    {
        return with(at->shard.v, [&](const struct store *s) {
            struct parcel p;
            Pb__QueueParcel *content;
            SCOPED_ARENA(arena, 1 << 20);
            return parcel_get(s, {{ref.account}, ref.email, ref.parcel}, &p) == OK &&
                   parcel_unpack(&p, &arena, &content) == OK && content->in_doubt;
        });
    }
};

TEST_F(SourceMail, is_queued_in_spite_of_the_quota_and_of_an_outcome)
{
    set_quota(user, 1);
    arrive({"stored@here"});
    remote_with({"a@here"});
    const Result r = request({{{user, outcome(rich_verdict(1)), {}, 0, "b@here"}}}, mail);
    EXPECT_TRUE(UNPACK(Pb__OpDeliverResult, pb__op_deliver_result, r)->recipients[0]->queued);
    EXPECT_EQ(OK, send({{TestMail{user}}, {{user, "c@here", 0, QUEUE_NOTIFY_SUCCESS}}}));
    EXPECT_EQ("ready a@here, waiting b@here, waiting c@here", queue());
    EXPECT_EQ("INBOX:1", filled());
    EXPECT_EQ(std::string::npos, history().find("DELIVERED"));
}

TEST_F(SourceMail, a_handoff_is_queued_once)
{
    at = &two;
    user = kCarol;
    ASSERT_EQ(OK, set(kMakeRemote));
    at = &one;
    ASSERT_EQ(OK, deliver({{{kAlice}, {kCarol, {}, {}, 2, "carol@here"}}}));
    ASSERT_EQ(OK, carry_all());
    at = &two;
    EXPECT_EQ("ready carol@here", queue());
    EXPECT_EQ("", filled(kCarol));
}

TEST_F(SourceMail, what_a_script_has_prepared_is_not_sent_beside_it)
{
    Delivery reply = {{{kCarol, {}, {}, 2}}};
    reply.pending = true;
    const Result prepared = request(reply, mail);
    const uint64_t id = UNPACK(Pb__OpDeliverResult, pb__op_deliver_result, prepared)->pending_id;
    ASSERT_EQ(OK, set(kFreeze));
    ASSERT_EQ(OK, deliver({{{user, {}, {id}}}}));
    EXPECT_EQ("waiting user@example.test", queue());
    EXPECT_TRUE(handoffs().empty());
}

TEST_F(SourceMail, the_copy_for_sent_is_not_queued)
{
    ASSERT_EQ(OK, set(kMakeRemote));
    EXPECT_EQ(OK, send({{make_message()}, {{user, "", 0, 0, "Sent", FLAG_SEEN}}}));
    EXPECT_EQ("ready a@x", queue());
    EXPECT_EQ("", filled());
}

TEST_F(SourceMail, leaves_one_at_a_time_and_in_order)
{
    remote_with({"a@here", "b@here", "c@here"});
    command(PB__OP_QUEUE_CHANGE__HOW__RETRY, 1);
    EXPECT_FALSE(begin(parcel(1).ref));
    defer(lease());
    EXPECT_EQ("waiting a@here, waiting b@here, waiting c@here", queue());
    one.now_ms += 60000;
    EXPECT_FALSE(begin(parcel(1).ref));
    EXPECT_EQ(kTaken, report({lease(), {{kDelivered, {0}}}}));
    EXPECT_EQ("ready b@here, waiting c@here", queue());
}

TEST_F(SourceMail, a_message_that_alone_is_deferred_lets_the_others_pass)
{
    remote_with({"a@here", "b@here"});
    defer(lease(0), Deferral::kPassable);
    EXPECT_EQ("waiting a@here, ready b@here", queue());
    defer(lease(1), Deferral::kPassable);
    EXPECT_FALSE(begin(parcel(0).ref));
    one.now_ms += 60000;
    EXPECT_FALSE(begin(parcel(1).ref));
    EXPECT_TRUE(begin(parcel(0).ref));
}

TEST_F(SourceMail, a_message_that_the_operator_holds_lets_the_others_pass)
{
    remote_with({"a@here", "b@here", "c@here"});
    command(PB__OP_QUEUE_CHANGE__HOW__HOLD, 0);
    EXPECT_EQ("held a@here, ready b@here, waiting c@here", queue());
    command(PB__OP_QUEUE_CHANGE__HOW__RELEASE, 0);
    command(PB__OP_QUEUE_CHANGE__HOW__DROP, 1);
    EXPECT_EQ("ready a@here, waiting c@here", queue());
}

TEST_F(SourceMail, no_attempt_begins_during_a_freeze)
{
    remote_with({"a@here"});
    ASSERT_EQ(OK, set(kFreeze));
    command(PB__OP_QUEUE_CHANGE__HOW__RETRY, 0);
    EXPECT_FALSE(begin(parcel().ref));
    one.now_ms += REMOTE_FREEZE_MS;
    EXPECT_TRUE(begin(parcel().ref));
}

TEST_F(SourceMail, a_hold_of_the_accounts_own_mail_does_not_stop_it)
{
    hold(user);
    remote_with({"a@here"});
    EXPECT_TRUE(begin(parcel().ref));
}

TEST_F(SourceMail, the_switch_waits_for_an_attempt_and_remembers_that_it_had_no_result)
{
    remote_with({"a@here", "b@here"});
    lease();
    EXPECT_EQ(uint32_t{QUEUE_REMOTE_LEASE_MS_MAX}, parcel().row.lease_ms);
    ASSERT_EQ(OK, set(kFreeze));
    EXPECT_EQ(ERR_LOCKED, set(kMakeLocal));
    lapse(parcel());
    EXPECT_EQ(OK, set(kMakeLocal));
    defer(lease());
    EXPECT_TRUE(in_doubt(parcel(0).ref));
    EXPECT_FALSE(in_doubt(parcel(1).ref));
}

TEST_F(SourceMail, a_late_delivery_counts_only_if_no_switch_has_begun_since)
{
    remote_with({"a@here", "b@here"});
    Ref stalled = lease();
    lapse(parcel());
    report({stalled, {{kDelivered, {0}}}});
    EXPECT_EQ("ready b@here", queue());
    stalled = lease();
    lapse(parcel());
    for (const auto action : {kFreeze, kMakeLocal, kMakeRemote}) {
        ASSERT_EQ(OK, set(action));
        report({stalled, {{kDelivered, {0}}}});
        ASSERT_EQ(1u, parcels().size()) << "after action " << action;
        EXPECT_TRUE(in_doubt(stalled));
    }
}

TEST_F(SourceMail, after_the_switch_the_oldest_is_due_at_once_and_no_quota_applies)
{
    set_quota(user, 1);
    remote_with({"a@here", "b@here", "c@here"});
    defer(lease(0), Deferral::kPassable);
    defer(lease(1));
    ASSERT_EQ(OK, set(kFreeze));
    ASSERT_EQ(OK, set(kMakeLocal));
    EXPECT_EQ("ready a@here, waiting b@here, waiting c@here", queue());
    for (int i = 0; i < 3; i++) {
        const Ref ref = lease();
        EXPECT_EQ(OK, store_here(ref));
        EXPECT_EQ(ERR_STALE, store_here(ref));
    }
    EXPECT_EQ("INBOX:3", filled());
    EXPECT_EQ(ERR_QUOTA, deliver({{{user}}}));
}

TEST_F(SourceMail, mail_that_was_never_tried_is_warned_of_and_expires_with_the_rest)
{
    remote_with({"a@here", "b@here"});
    defer(lease());
    age(kHourMs);
    EXPECT_EQ("waiting a@here, ready delayed 4.3.2 a@here, waiting b@here, ready delayed 4.3.2 b@here", queue());
    age(kDayMs - kHourMs);
    EXPECT_EQ("ACCEPTED ACCEPTED EXPIRED EXPIRED", history());
}

TEST_F(SourceMail, time_spent_frozen_does_not_expire_it)
{
    remote_with({"a@here", "b@here"});
    defer(lease());
    ASSERT_EQ(OK, set(kFreeze, true));
    for (int day = 0; day < 3; day++) {
        age(kDayMs + kHourMs);
    }
    one.now_ms += kDayMs - kHourMs;
    ASSERT_EQ(OK, set(kReleaseAccount));
    age(kDayMs - kHourMs);
    EXPECT_EQ(std::string::npos, history().find("EXPIRED"));
    age(kHourMs);
    EXPECT_NE(std::string::npos, history().find("EXPIRED EXPIRED"));
}

TEST_F(SourceMail, a_refusal_goes_to_the_sender_else_to_the_owner_and_that_of_a_notice_to_nobody)
{
    remote_with({"a@here"});
    arrive({"b@here"}, QUEUE_FLAG_FORWARDED | QUEUE_FLAG_NO_DSN);
    TestMail null_sender = {user};
    null_sender.from = "";
    ASSERT_EQ(OK, send({{null_sender}, {{user, "c@here", 0, 0, "", 0, true}}}));
    for (size_t i = 0; i < 3; i++) {
        EXPECT_EQ(kTaken, report({lease(i), {{kFailed, {0}, "full", false, "5.2.2"}}}));
    }
    EXPECT_EQ("ready failed 5.2.2 a@here, ready failed 5.2.2 to 11: b@here, held c@here", queue());
}

TEST_F(SourceMail, moves_with_its_account)
{
    remote_with({"a@here", "b@here"});
    const Ref leased = lease();
    ASSERT_EQ(OK, start());
    ASSERT_TRUE(run());
    one.purge_all();
    EXPECT_EQ(0u, rows_in(ACCOUNT_SOURCE_QUEUE, user));
    at = &two;
    ASSERT_EQ(OK, set(kFreeze));
    EXPECT_EQ(ERR_LOCKED, set(kMakeLocal));
    EXPECT_EQ(kTaken, report({leased, {{kDelivered, {0}}}}));
    EXPECT_EQ(OK, set(kMakeLocal));
    EXPECT_EQ("ready b@here", queue());
}

/* A relay that does as frontend/relay/local/relay_source.c, and dies at any step, beside an operator who switches. */
TEST_F(SourceMail, each_message_arrives_once_whatever_happens)
{
    std::mt19937 random(1);
    std::multiset<uint64_t> arrived;
    bool remote = true;
    size_t accepted = 0;
    auto attempt = [&](const Stored &p, unsigned course) {
        const bool found = in_doubt(p.ref) && arrived.count(p.ref.email) > 0;
        if (course == 0) {
            return; /* it dies before the dot */
        }
        if (course == 1) {
            return defer(p.ref, random() % 2 == 0 ? Deferral::kPassable : Deferral::kAll);
        }
        if (!found) {
            arrived.insert(p.ref.email);
        }
        if (!found && !remote) {
            EXPECT_EQ(OK, store_here(p.ref));
        } else if (course == 2) {
            defer(p.ref, Deferral::kInDoubt);
        } else if (course > 3) {
            report({p.ref, {{kDelivered, {0}}}});
        }
    };
    auto work = [&](unsigned course) {
        for (const Stored &p : parcels()) {
            if (p.row.state == PARCEL_LEASED) {
                lapse(p);
            } else if (p.row.due_ms <= one.now_ms && begin(p.ref)) {
                attempt({{p.ref.account, p.ref.email, 1, p.ref.attempt + 1}, p.row, "", ""}, course);
            }
        }
    };
    ASSERT_EQ(OK, set(kMakeRemote));
    for (int step = 0; step < 400; step++) {
        const unsigned choice = random() % 12;
        one.now_ms += random() % 60000;
        if (choice < 2) {
            accepted += remote;
            arrive(std::vector<std::string>(remote, "a@here"));
        } else if (choice == 2) {
            ASSERT_EQ(OK, set(remote ? kFreeze : kMakeRemote));
            remote = true;
        } else if (choice == 3) {
            remote = set(kMakeLocal) != OK && remote;
        } else {
            work(random() % 7);
        }
    }
    for (size_t round = 0; round < accepted + 2; round++) {
        one.now_ms += REMOTE_FREEZE_MS;
        work(6);
    }
    EXPECT_EQ("", queue());
    EXPECT_GT(messages(user), 0u);
    EXPECT_EQ(accepted, arrived.size());
    EXPECT_EQ(accepted, std::set<uint64_t>(arrived.begin(), arrived.end()).size());
}

TEST_F(SourceMail, it_fails_when_its_account_is_removed_but_the_accounts_own_mail_stays)
{
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    one.level = LEVEL_REMOVED_SENDERS;
    post();
    remote_with({"first@here", "second@here"});
    op.account = kAlice;
    ASSERT_EQ(OK, apply(METHOD_ACCOUNT_REMOVE, wire(op.base), kAlice).status);
    one.purge_all();
    EXPECT_EQ("ready failed 5.1.1 first@here, ready failed 5.1.1 second@here, ready a@x", queue() + one.check());
}

} // namespace

/* A standby site's passes, its promotion, and the late mail of the site that it replaces. */
extern "C" {
#include "storage/mailbox/ahead.h"
#include "storage/mailbox/cut.h"
}

#include "tests/unit/storage/apply/late_mail_requests.h"
#include "tests/unit/storage/apply/outcome_rig.h"
#include "tests/unit/storage/apply/restoring_requests.h"
#include "tests/unit/storage/apply/rights_requests.h"
#include "tests/unit/storage/queue/source_mail_requests.h"

#define STEP(name) PB__OP_RESTORE__STEP__##name

namespace
{

using namespace outcome_rig;
using namespace late_mail_requests;
using restoring_requests::failover_op;
using restoring_requests::kRanges;
using restoring_requests::Pass;

class Failover : public OutcomeRig
{
  protected:
    Shard standby{0}; /* an empty directory */

    Failover()
    {
        standby.level = one.level = two.level = LEVEL_FAILOVER;
    }

    enum err step(Pb__OpRestore__Step which, const Pass &pass = {})
    {
        return apply(METHOD_RESTORE, failover_op(which, pass)).status;
    }

    /* Treats the first shard as a standby site's, and promotes it. Returns the number of steps AHEAD. */
    int promote()
    {
        int steps = 0;
        struct restoring_row loading = {};
        loading.phase = RESTORING_LOADING;
        restoring_requests::row_put(one, loading, FAILOVER_STANDBY_SITE);
        EXPECT_EQ(OK, step(STEP(PROMOTE)));
        for (; steps < 20 && step(STEP(OPEN)) != OK; steps++) {
            EXPECT_EQ(OK, step(STEP(AHEAD)));
        }
        return steps;
    }

    void order(Pb__OpQueueChange__How how, size_t position)
    {
        EXPECT_EQ(OK, apply(METHOD_QUEUE_CHANGE, change_op(how, parcel(position).ref)).status);
    }

    size_t held_parcels()
    {
        const auto all = parcels();
        return std::count_if(all.begin(), all.end(), [](const Stored &p) { return p.row.state == PARCEL_HELD; });
    }

    enum err late(const Late &l, const LateEdit &edit = nullptr)
    {
        const Result r = apply(METHOD_LATE_MAIL, late_op(l, mail, edit), l.account, mail.raw);
        if (r.status == OK && UNPACK(Pb__OpLateMailResult, pb__op_late_mail_result, r)->existed) {
            return ERR_EXISTS;
        }
        return r.status;
    }

    struct mailbox_row folder(const std::string &name)
    {
        struct mailbox_row row = {};
        const uint64_t id = one.mailbox_id(kAlice, name);
        EXPECT_EQ(OK, with(1, [&](const struct store *s) { return mailbox_get(s, {kAlice}, id, &row); }));
        return row;
    }

    bool bob_reads(const std::string &name)
    {
        const rights_requests::As guest(one, kBob);
        return one.select(kAlice, name).status == OK;
    }
};

/* --- passes --- */

TEST_F(Failover, a_pass_has_one_owner_and_ends_the_earlier_ones)
{
    EXPECT_EQ(ERR_NONEMPTY, step(STEP(FOLLOW)));
    at = &standby;
    EXPECT_EQ(OK, step(STEP(FOLLOW), {1, 7}));
    EXPECT_EQ(OK, step(STEP(FOLLOW), {1, 7}));
    EXPECT_EQ(ERR_STALE, step(STEP(FOLLOW), {1, 8}));
    EXPECT_EQ(OK, step(STEP(FOLLOW), {2, 8}));
    for (auto which : {STEP(FOLLOW), STEP(RELOAD), STEP(REBASE), STEP(FOLLOWED), STEP(WIPE), STEP(ENTRIES)}) {
        EXPECT_EQ(ERR_STALE, step(which, {1, 7})) << which;
    }
    EXPECT_EQ(ERR_PERM, step(STEP(BEGIN), {0}));
}

TEST_F(Failover, an_urgent_pass_keeps_others_away_for_ten_minutes)
{
    at = &standby;
    EXPECT_EQ(OK, step(STEP(FOLLOW), {1, 7, true}));
    EXPECT_EQ(ERR_STALE, step(STEP(FOLLOW), {2, 8}));
    EXPECT_EQ(OK, step(STEP(FOLLOW), {2, 9, true}));
    standby.now_ms += 600000;
    EXPECT_EQ(OK, step(STEP(FOLLOW), {3, 8}));
}

TEST_F(Failover, a_promotion_waits_for_the_pass_and_ends_all_following)
{
    at = &standby;
    ASSERT_EQ(OK, step(STEP(FOLLOW)));
    standby.index += 2 * RESTORING_INDEX_GAP;
    ASSERT_EQ(OK, apply(METHOD_RESTORE, restoring_requests::step_of(STEP(WIPE), RESTORING_NONE, UINT64_MAX).op).status);
    EXPECT_EQ(ERR_INVAL, step(STEP(LOADED)));
    EXPECT_EQ(ERR_LOCKED, step(STEP(PROMOTE)));
    EXPECT_EQ(OK, step(STEP(FOLLOWED)));
    EXPECT_EQ(OK, step(STEP(PROMOTE)));
    EXPECT_EQ(OK, step(STEP(PROMOTE)));
    for (uint64_t attempt : {1, 2, 3}) {
        EXPECT_EQ(ERR_STALE, step(STEP(FOLLOW), {attempt, 8, true}));
        EXPECT_EQ(ERR_STALE, step(STEP(RELOAD), {attempt}));
    }
}

TEST_F(Failover, a_replaced_shard_stays_closed)
{
    EXPECT_EQ(OK, step(STEP(REPLACE)));
    EXPECT_EQ(ERR_PERM, step(STEP(OPEN), {0}));
    EXPECT_EQ(ERR_PERM, step(STEP(FOLLOW)));
    EXPECT_EQ(ERR_UNAVAILABLE, deliver({{{kAlice}}}));
}

/* --- the promotion --- */

TEST_F(Failover, a_promotion_holds_parcels_in_any_state_until_they_are_released)
{
    post({kAlice, {{"a@w"}, {"b@x"}, {"c@y"}, {"d@z"}}});
    report({lease(1), {{kDeferred, {1}}}});
    const Ref leased = lease(2);
    report({lease(3), {{kFailed, {3}, "no such user", false, "5.1.1"}}});
    ASSERT_EQ("ready a@w, waiting b@x, leased c@y, waiting failed 5.1.1 d@z", queue());
    promote();
    EXPECT_EQ("held a@w, held b@x, held c@y, held failed 5.1.1 d@z", queue());
    EXPECT_EQ(kStale, report({leased, {{kDeferred, {2}}}}));
    for (size_t i = 0; i < 4; i++) {
        EXPECT_EQ(one.now_ms + 7 * kDayMs, parcel(i).row.expires_ms);
        EXPECT_FALSE(begin(parcel(i).ref));
        order(PB__OP_QUEUE_CHANGE__HOW__RELEASE, i);
    }
    post(make_message({"new@x"}));
    EXPECT_EQ("ready a@w, ready b@x, ready c@y, ready failed 5.1.1 d@z, ready new@x", queue());
    EXPECT_EQ("no such user", parcel(3).reply);
}

TEST_F(Failover, a_promotion_obeys_the_orders_that_wait_in_leased_parcels)
{
    post({kAlice, {{"a@x"}, {"b@y"}, {"c@z"}}});
    size_t i = 0;
    for (auto how :
         {PB__OP_QUEUE_CHANGE__HOW__HOLD, PB__OP_QUEUE_CHANGE__HOW__DROP, PB__OP_QUEUE_CHANGE__HOW__BOUNCE}) {
        lease(i);
        order(how, i++);
    }
    promote();
    EXPECT_EQ("held a@x, held failed 5.0.0 c@z", queue());
    EXPECT_EQ("held by the operator", parcel(0).reply);
}

TEST_F(Failover, a_promotion_holds_the_mail_for_a_remote_account)
{
    ASSERT_EQ(OK, apply(METHOD_REMOTE_SET, remote_op(kBob, kMakeRemote, 0), kBob).status);
    for (const char *address : {"1@here", "2@here"}) {
        ASSERT_EQ(OK, send({{TestMail{kAlice}}, {{kBob, address}}}));
    }
    lease();
    promote();
    EXPECT_EQ("held 1@here, held 2@here", queue());
    order(PB__OP_QUEUE_CHANGE__HOW__RELEASE, 0);
    order(PB__OP_QUEUE_CHANGE__HOW__RELEASE, 1);
    EXPECT_EQ("ready 1@here, waiting 2@here", queue());
}

TEST_F(Failover, an_inherited_handoff_for_a_remote_account_is_held_and_a_new_one_is_not)
{
    at = &two;
    ASSERT_EQ(OK, apply(METHOD_REMOTE_SET, remote_op(kCarol, kMakeRemote, 0), kCarol).status);
    at = &one;
    const Delivery d = {{{kAlice}, {kCarol, outcome({{{}}}), {}, two.shard.v}}};
    ASSERT_EQ(OK, deliver(d));
    promote();
    ASSERT_EQ(OK, deliver(d));
    ASSERT_EQ(OK, carry_all());
    at = &two;
    ASSERT_EQ(2u, parcels().size());
    EXPECT_EQ(PARCEL_HELD, parcel(0).row.state);
    EXPECT_EQ(PARCEL_READY, parcel(1).row.state);
    order(PB__OP_QUEUE_CHANGE__HOW__RELEASE, 0);
    EXPECT_EQ(0u, held_parcels());
}

TEST_F(Failover, held_mail_for_a_remote_account_keeps_its_week_when_newer_mail_is_deferred)
{
    ASSERT_EQ(OK, apply(METHOD_REMOTE_SET, remote_op(kBob, kMakeRemote, 0), kBob).status);
    ASSERT_EQ(OK, send({{TestMail{kAlice}}, {{kBob, "old@here"}}}));
    promote();
    ASSERT_EQ(OK, send({{TestMail{kAlice}}, {{kBob, "new@here"}}}));
    ASSERT_EQ(OK, apply(METHOD_QUEUE_REPORT, deferral_op(lease(1), Deferral::kAll)).status);
    EXPECT_GE(parcel(0).row.expires_ms, one.now_ms + 7 * kDayMs);
    EXPECT_EQ(0u, parcel(0).row.warn_ms);
}

TEST_F(Failover, a_promotion_goes_through_all_handoffs_and_parcels_in_several_steps)
{
    TestMail forward = {kCarol, {{"far@x"}}};
    forward.shard = two.shard.v;
    ASSERT_EQ(OK, send({{TestMail{kAlice}, forward}}));
    for (int i = 0; i < 51; i++) {
        ASSERT_EQ(OK, deliver({{{kAlice}, {kCarol, outcome({{{}}, {"friend@x"}}), {}, two.shard.v}}}));
    }
    for (uint64_t account : {uint64_t{0}, kAlice, kBob}) {
        post({account, std::vector<std::vector<std::string>>(110, {"a@x"})});
    }
    const uint32_t uidnext = folder("INBOX").uidnext;
    EXPECT_EQ(3, promote());
    EXPECT_EQ(330u, held_parcels());
    EXPECT_EQ(uidnext + kRanges * AHEAD_UIDS, folder("INBOX").uidnext);
    ASSERT_EQ(OK, carry_all());
    at = &two;
    EXPECT_EQ("INBOX:51", filled(kCarol));
    EXPECT_EQ(52u, held_parcels());
}

TEST_F(Failover, the_redirects_of_a_handoff_that_nearly_fills_a_frame_are_held_too)
{
    Verdict redirects = {{}, std::vector<std::string>(30, std::string(350, 'r') + "@x")};
    redirects.beyond = {redirects};
    Delivery d = {std::vector<To>(10, {kCarol, outcome(redirects), {}, two.shard.v})};
    d.to.insert(d.to.begin(), {kAlice});
    ASSERT_EQ(OK, deliver(d));
    promote();
    ASSERT_EQ(OK, carry_all());
    at = &two;
    EXPECT_EQ(300u, held_parcels());
}

TEST_F(Failover, an_account_that_can_be_restored_is_moved_ahead_and_gets_its_cut)
{
    Pb__OpAccountRemove remove = PB__OP_ACCOUNT_REMOVE__INIT;
    Pb__OpAccountRestore restore = PB__OP_ACCOUNT_RESTORE__INIT;
    const struct u128 cluster = {};
    struct cut cut = {};
    remove.account = restore.account = kAlice;
    restore.name = const_cast<char *>("back@example.test");
    one.keeps = true;
    ASSERT_EQ(OK, deliver({{{kAlice}}}));
    ASSERT_EQ(OK, apply(METHOD_ACCOUNT_REMOVE, wire(remove.base), kAlice).status);
    one.purge_all();
    promote();
    ASSERT_EQ(OK, apply(METHOD_ACCOUNT_RESTORE, wire(restore.base), kAlice).status);
    EXPECT_EQ(2 + kRanges * AHEAD_UIDS, folder("INBOX").uidnext);
    EXPECT_GT(folder("INBOX").modseq, kRanges * AHEAD_MODSEQS);
    EXPECT_EQ(OK, with(1, [&](const struct store *s) { return cut_get(s, {kAlice}, &cluster, &cut); }));
    EXPECT_EQ(2u, cut.next_email);
}

/* --- late mail --- */

TEST_F(Failover, late_mail_finds_a_renamed_folder_but_not_another_with_its_id)
{
    ASSERT_EQ(OK, one.create(kAlice, "Old").status);
    ASSERT_EQ(OK, one.rename(kAlice, "Old", "New").status);
    struct mailbox_row row = folder("New");
    const auto by_id = [&](Pb__OpLateMail &op) {
        op.copy->mailbox = static_cast<uint32_t>(one.mailbox_id(kAlice, "New"));
        op.copy->mailbox_objectid = {sizeof(row.objectid), row.objectid};
    };
    EXPECT_EQ(OK, late({kAlice, "1", {"Old", true}}, by_id));
    EXPECT_EQ("New:1", filled());
    row.objectid[0] ^= 1;
    EXPECT_EQ(OK, late({kAlice, "2", {"Old", true}}, by_id));
    EXPECT_EQ(OK, late({kAlice, "3", {"Missing"}}));
    EXPECT_EQ(OK, late({kAlice, "4", {"bad//name", true}}));
    EXPECT_EQ("INBOX:2 New:1 Old:1", filled());
}

TEST_F(Failover, a_folder_that_late_mail_makes_inherits_no_rights)
{
    ASSERT_EQ(OK, one.create(kAlice, "Team").status);
    ASSERT_EQ(OK, one.remove(kAlice, "Junk").status);
    ASSERT_EQ(OK, rights_requests::share(one, kAlice, "Team", kBob, RIGHTS_ALL));
    EXPECT_EQ(OK, late({kAlice, "1", {"Team/Own/Pay", true}}));
    EXPECT_EQ(OK, late({kAlice, "2", {"Team/Bad", true, 0, {}, SPECIAL_USE_JUNK, true}}));
    EXPECT_EQ("Team/Bad:1 Team/Own/Pay:1", filled());
    EXPECT_EQ(SPECIAL_USE_JUNK, folder("Team/Bad").special_use);
    EXPECT_TRUE(bob_reads("Team"));
    for (const char *name : {"Team/Own", "Team/Own/Pay", "Team/Bad"}) {
        EXPECT_FALSE(bob_reads(name)) << name;
    }
}

TEST_F(Failover, a_late_copy_is_stored_over_quota_and_only_once_also_after_a_move)
{
    set_quota(kAlice, 1);
    EXPECT_EQ(OK, late({kAlice, "1"}));
    EXPECT_EQ(OK, late({kAlice, "2"}));
    EXPECT_EQ(ERR_EXISTS, late({kAlice, "1"}));
    EXPECT_EQ(OK, late({kBob, "1"}));
    ASSERT_EQ(OK, start());
    ASSERT_TRUE(run());
    one.purge_all();
    EXPECT_EQ(0u, rows_in(ACCOUNT_FAILOVER, kAlice));
    at = &two;
    EXPECT_EQ(ERR_EXISTS, late({kAlice, "2"}));
    EXPECT_EQ("INBOX:2", filled());
}

TEST_F(Failover, late_outgoing_mail_is_held_once_for_each_recipient)
{
    for (uint64_t account : {uint64_t{0}, kAlice}) {
        EXPECT_EQ(OK, late({account, "1", {}, {"a@x"}}));
        EXPECT_EQ(OK, late({account, "1", {}, {"a@x", "b@x"}}));
        EXPECT_EQ(ERR_EXISTS, late({account, "1", {}, {"b@x"}}));
    }
    EXPECT_EQ("held a@x, held b@x, held a@x, held b@x", queue());
}

TEST_F(Failover, a_late_copy_for_a_remote_account_is_refused_and_can_come_again)
{
    ASSERT_EQ(OK, apply(METHOD_REMOTE_SET, remote_op(kBob, kMakeRemote, 0), kBob).status);
    EXPECT_EQ(ERR_LOCKED, late({kBob, "1"}));
    EXPECT_EQ(0u, rows_in(ACCOUNT_FAILOVER, kBob));
}

TEST_F(Failover, late_scheduled_mail_waits_for_its_time)
{
    const Late scheduled = {kAlice, "1", {}, {}, one.now_ms + kHourMs};
    EXPECT_EQ(OK, late(scheduled));
    EXPECT_EQ(ERR_EXISTS, late(scheduled));
    ASSERT_EQ(1u, handoffs().size());
    EXPECT_TRUE(handoffs()[0].due.postponed);
    EXPECT_EQ(scheduled.release_ms, handoffs()[0].due.entry_ms);
    EXPECT_EQ("", filled());
    ASSERT_EQ(OK, carry_all());
    EXPECT_EQ("INBOX:1", filled());
}

TEST_F(Failover, bad_late_mail_changes_nothing)
{
    const Late copy = {kAlice, "1"}, outgoing = {kAlice, "1", {}, {"a@x"}}, scheduled = {kAlice, "1", {}, {}, 5};
    const auto before = content();
    EXPECT_EQ(ERR_NOTFOUND, late({kNobody, "1"}));
    EXPECT_EQ(ERR_NOTFOUND, late({0, "1"}));
    EXPECT_EQ(ERR_INVAL, late(copy, [](auto &op) { op.account = kBob; }));
    EXPECT_EQ(ERR_INVAL, late(copy, [](auto &op) { op.key.len--; }));
    EXPECT_EQ(ERR_INVAL, late(copy, [](auto &op) { op.body = nullptr; }));
    EXPECT_EQ(ERR_INVAL, late(copy, [](auto &op) { op.copy = nullptr; }));
    EXPECT_EQ(ERR_INVAL, late(copy, [](auto &op) { op.copy->copy = nullptr; }));
    EXPECT_EQ(ERR_INVAL, late(outgoing, [](auto &op) { op.mail->hold = nullptr; }));
    EXPECT_EQ(ERR_INVAL, late(outgoing, [](auto &op) { op.mail->message = nullptr; }));
    EXPECT_EQ(ERR_INVAL, late(scheduled, [](auto &op) { op.release_ms = 0; }));
    EXPECT_EQ(ERR_INVAL, late(scheduled, [](auto &op) { op.scheduled->recipients[0]->account = kBob; }));
    EXPECT_EQ(before, content());
}

TEST_F(Failover, late_scheduled_mail_is_refused_if_its_delivery_would_be)
{
    const Late scheduled = {kAlice, "1", {}, {}, 5};
    const std::string long_id(5000, 'i');
    EXPECT_EQ(ERR_LIMIT, late(scheduled, [&](auto &op) { op.scheduled->message_id = chars(long_id); }));
    EXPECT_TRUE(handoffs().empty());
}

} // namespace

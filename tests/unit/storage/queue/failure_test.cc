/* Each place in storage that gives mail up (deploy/docs/NOTICES.md). */
#include <algorithm>

extern "C" {
#include "proto/mail/queue_forward.h"
#include "storage/apply/delivery/short_notice.h"
#include "storage/driver/handoff_driver.h"
}

#include "tests/unit/storage/queue/queue_rig.h"

namespace
{

using namespace queue_rig;

constexpr uint32_t kUnproven = QUEUE_FLAG_FORWARDED | QUEUE_FLAG_NO_DSN;
constexpr uint64_t kStuffed = 31; /* in the first shard; its one message fills it */

class GivingUp : public QueueRig
{
  protected:
    GivingUp()
    {
        one.level = two.level = LEVEL_NOTICES;
        EXPECT_EQ(OK, one.create_account(kStuffed, 0, 1));
        EXPECT_EQ(OK, send({{TestMail{kAlice}}, {{kStuffed, "s@here"}}}));
    }

    static TestMail forward(uint64_t account, uint32_t flags, uint32_t notify = 0)
    {
        return {account, {{"a@x"}}, notify, flags};
    }

    void refuse(const std::string &status = "5.1.1")
    {
        EXPECT_EQ(kTaken, report({lease(), {{kFailed, {0}, "said the server", false, status}}}));
    }

    void age(uint64_t ms)
    {
        at->now_ms += ms;
        report({parcel().ref, {}, PB__QUEUE_RESULT__WHAT__AGED});
    }

    void command(Pb__OpQueueChange__How how)
    {
        EXPECT_EQ(OK, apply(METHOD_QUEUE_CHANGE, change_op(how, parcel().ref)).status);
    }

    /* Returns what the queue had. */
    std::string clear()
    {
        std::string had = queue();
        while (!parcels().empty()) {
            command(PB__OP_QUEUE_CHANGE__HOW__DROP);
        }
        return had;
    }

    /* An OpDeliver for Alice and one more. flags 0: it has no origin, as from an older frontend. */
    void deliver(const Local &other, uint32_t flags, Pb__Failure *failure = nullptr)
    {
        deliver_both({kAlice, "alice@here"}, other, flags, failure);
    }

    static Local member(uint64_t account, uint32_t shard = 0)
    {
        return {account, "all@here", shard, 0, "", 0, false, false, true};
    }

    void deliver_both(const Local &first, const Local &other, uint32_t flags, Pb__Failure *failure = nullptr)
    {
        Parts parts;
        Pb__OpSend lists = PB__OP_SEND__INIT;
        Pb__OpDeliver op = PB__OP_DELIVER__INIT;
        uint32_t wait[] = {0, 1};
        add_local(parts, &lists, first);
        add_local(parts, &lists, other);
        lists.recipients[lists.n_recipients - 1]->failure = failure;
        op.recipients = lists.recipients;
        op.n_recipients = op.n_wait = lists.n_recipients;
        op.wait = wait;
        op.handoffs = lists.handoffs;
        op.n_handoffs = lists.n_handoffs;
        op.reverse_path = const_cast<char *>("stranger@x");
        op.body = parts.make(pb__body_source__init);
        op.body->size = static_cast<uint32_t>(mail.raw.size());
        op.record = bin(mail.record);
        if (flags != 0) {
            op.origin = parts.make(pb__origin__init);
            op.origin->flags = flags;
        }
        EXPECT_EQ(OK, apply(METHOD_DELIVER, wire(op.base), 0, mail.raw).status);
    }

    /* The first handoff's last try, and its end. */
    void end_handoff()
    {
        struct handoff_due due;
        SCOPED_BUF(op, 1 << 20);
        SCOPED_BUF(done, 1 << 20);
        ASSERT_EQ(OK, first_handoff(&due, &op));
        at = &shard(due.to.v);
        Result r = apply(due.method, {reinterpret_cast<const char *>(buf_slice(&op).p), op.len}, 0, mail.raw);
        at = &one;
        ASSERT_EQ(OK, handoff_driver_done(&due, r.status, slice_make(r.bytes.data(), r.bytes.size()), &done));
        for (int twice = 0; twice < 2; twice++) {
            EXPECT_EQ(
                OK, apply(METHOD_HANDOFF_DONE, {reinterpret_cast<const char *>(buf_slice(&done).p), done.len}).status);
        }
    }

    void remove_alice()
    {
        Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
        op.account = kAlice;
        apply(METHOD_ACCOUNT_REMOVE, wire(op.base), kAlice);
        one.purge_all();
        EXPECT_EQ("", one.check());
    }
};

TEST_F(GivingUp, a_refusal_goes_to_the_sender_else_to_the_owner_else_it_is_held)
{
    TestMail null_sender = forward(kAlice, kUnproven);
    TestMail dsn = forward(0, kUnproven, QUEUE_NOTIFY_NEVER);
    null_sender.from = dsn.from = "";
    const std::pair<TestMail, const char *> cases[] = {
        {forward(kAlice, kProven), "ready failed 5.1.1 a@x"},
        {forward(0, kProven), "ready failed 5.1.1 a@x"},
        {forward(kAlice, kUnproven), "ready failed 5.1.1 to 11: a@x"},
        {forward(kAlice, kProven, QUEUE_NOTIFY_NEVER), "ready failed 5.1.1 to 11: a@x"},
        {forward(kAlice, kProven, QUEUE_NOTIFY_DELAY), "ready failed 5.1.1 to 11: a@x"},
        {forward(kAlice, QUEUE_FLAG_OWNER_TOLD), "ready failed 5.1.1 to 11: a@x"},
        {null_sender, "ready failed 5.1.1 to 11: a@x"},
        {forward(0, kUnproven), "held a@x"},
        {forward(kAlice, kProven | QUEUE_FLAG_EXPENDABLE), ""},
        {forward(kAlice, kProven | QUEUE_FLAG_EXPENDABLE, QUEUE_NOTIFY_FAILURE), "ready failed 5.1.1 a@x"},
        {forward(kAlice, 0, QUEUE_NOTIFY_NEVER), ""},
        {dsn, ""},
    };
    for (const auto &[l, end] : cases) {
        post(l);
        refuse();
        EXPECT_EQ(end, clear()) << "flags " << l.flags << ", notify " << l.notify;
    }
}

TEST_F(GivingUp, entries_of_lower_levels_tell_no_owner)
{
    one.level = LEVEL_NOTICES - 1;
    post(forward(kAlice, kUnproven));
    refuse();
    deliver({kNobody, "n@here", 2}, kProven);
    end_handoff();
    EXPECT_EQ("", queue());
}

TEST_F(GivingUp, an_expiry_and_an_operators_bounce_reach_the_owner)
{
    post(forward(kAlice, kUnproven));
    age(5 * kDayMs);
    EXPECT_EQ("ready failed 4.4.7 to 11: a@x", clear());
    post(forward(kAlice, kUnproven));
    command(PB__OP_QUEUE_CHANGE__HOW__BOUNCE);
    EXPECT_EQ("ready failed 5.0.0 to 11: a@x", clear());
}

TEST_F(GivingUp, the_forward_of_a_held_account_keeps_its_owner)
{
    hold(kAlice);
    post(forward(kAlice, kUnproven));
    EXPECT_EQ(0u, parcel().ref.account);
    refuse();
    EXPECT_EQ("ready failed 5.1.1 to 11: a@x", queue());
}

TEST_F(GivingUp, a_notice_that_finds_no_reader_takes_the_next_step)
{
    post(forward(kAlice, kProven));
    refuse();
    refuse();
    EXPECT_EQ("ready failed 5.1.1 to 11: a@x", queue());
    EXPECT_EQ(kTaken, report({lease(), {{kDeferred, {0}}}}));
    age(kDayMs);
    EXPECT_EQ("held a@x", queue());
    EXPECT_EQ("said the server", parcel().reply);
}

TEST_F(GivingUp, a_notice_of_success_that_finds_no_reader_is_over)
{
    post(forward(kAlice, kProven, QUEUE_NOTIFY_SUCCESS));
    EXPECT_EQ(kTaken, report({lease(), {{kDelivered, {0}}}}));
    EXPECT_EQ(1u, parcels().size());
    refuse();
    EXPECT_EQ("", queue());
}

TEST_F(GivingUp, a_notice_that_the_senders_script_rejects_is_over)
{
    post();
    refuse();
    refuse("5.7.1");
    EXPECT_EQ("", queue());
}

TEST_F(GivingUp, undeliverable_mail_is_held_for_30_days_and_can_be_released)
{
    post(forward(0, kUnproven));
    refuse();
    command(PB__OP_QUEUE_CHANGE__HOW__RELEASE);
    EXPECT_EQ("ready a@x", queue());
    EXPECT_EQ(queue_site_of(slice_str("x")), parcel().row.site);
    refuse();
    age(UINT64_C(29) * kDayMs);
    EXPECT_EQ("held a@x", queue());
    age(kDayMs);
    EXPECT_EQ("", queue());
}

TEST_F(GivingUp, a_copy_that_found_no_room_is_told_once)
{
    for (const auto &[flags, end] : {std::pair{kProven, "ready failed 5.2.2 s@here"},
                                     {kUnproven, "ready failed 5.2.2 to 31: s@here"},
                                     {0u, "ready failed 5.2.2 to 31: s@here"}}) {
        deliver({kStuffed, "s@here"}, flags);
        EXPECT_EQ("", queue());
        end_handoff();
        EXPECT_EQ(end, clear());
    }
}

/* A copy that has found no room, and a further try of it that meets another state. */
class LateTry : public GivingUp
{
  protected:
    LateTry()
    {
        SCOPED_BUF(op, 1 << 20);
        deliver({kStuffed, "s@here"}, kProven);
        EXPECT_EQ(OK, first_handoff(&due, &op));
        handoff.assign(reinterpret_cast<const char *>(buf_slice(&op).p), op.len);
        EXPECT_EQ(ERR_QUOTA, try_handoff());
        Pb__OpAccountRemove remove = PB__OP_ACCOUNT_REMOVE__INIT;
        remove.account = kStuffed;
        EXPECT_EQ(OK, apply(METHOD_ACCOUNT_REMOVE, wire(remove.base), kStuffed).status);
    }

    enum err try_handoff()
    {
        const struct u128 id = handoff_request_id(one.shard, due.index, due.slot);
        return apply(due.method, handoff, 0, mail.raw, {reinterpret_cast<const char *>(id.b)}).status;
    }

    void give_up(enum err status)
    {
        SCOPED_BUF(done, 1 << 20);
        ASSERT_EQ(OK, handoff_driver_done(&due, status, slice_str(""), &done));
        EXPECT_EQ(OK,
                  apply(METHOD_HANDOFF_DONE, {reinterpret_cast<const char *>(buf_slice(&done).p), done.len}).status);
    }

    struct handoff_due due = {};
    std::string handoff;
};

TEST_F(LateTry, after_giving_up_it_gets_the_same_refusal)
{
    give_up(ERR_QUOTA);
    EXPECT_EQ(ERR_QUOTA, try_handoff());
    EXPECT_EQ("ready failed 5.2.2 s@here", queue());
}

TEST_F(LateTry, before_giving_up_its_answer_counts)
{
    EXPECT_EQ(ERR_NOTFOUND, try_handoff());
    give_up(ERR_QUOTA);
    EXPECT_EQ("", queue());
    give_up(try_handoff());
    EXPECT_EQ("ready failed 5.1.1 s@here", queue());
}

TEST_F(GivingUp, a_handoff_for_a_removed_user_is_told_or_held)
{
    deliver({kNobody, "n@here", 2}, kProven);
    end_handoff();
    EXPECT_EQ("ready failed 5.1.1 n@here", clear());
    deliver({kNobody, "n@here", 2}, kUnproven);
    end_handoff();
    EXPECT_EQ("held n@here", queue());
    command(PB__OP_QUEUE_CHANGE__HOW__RELEASE);
    EXPECT_EQ(queue_site_of(slice_str(QUEUE_SITE_LOCAL_NAME)), parcel().row.site);
    EXPECT_EQ(OK, send({{}, {{kBob, "n@here"}}, {lease()}}));
    EXPECT_EQ("", queue());
}

TEST_F(GivingUp, a_refused_copy_beside_one_that_is_stored_is_told_at_once)
{
    Pb__Failure loop = PB__FAILURE__INIT;
    loop.status = const_cast<char *>("5.4.6");
    loop.owner = kBob;
    deliver({kNobody, "n@here"}, kProven);
    EXPECT_EQ("ready failed 5.1.1 n@here", clear());
    deliver({0, "b@here"}, kUnproven, &loop);
    EXPECT_EQ("ready failed 5.4.6 to 12: b@here", clear());
    EXPECT_EQ(OK, send({{forward(kAlice, kUnproven)}, {{kStuffed, "s@here"}}}));
    EXPECT_EQ("ready a@x, waiting failed 5.2.2 to 31: s@here", clear());
}

TEST_F(GivingUp, a_removed_member_of_an_alias_is_passed_over_in_any_shard)
{
    one.level = two.level = LEVEL_REMOVED_TARGETS;
    deliver_both(member(kAlice), member(kNobody), kUnproven);
    deliver_both(member(kAlice), member(kNobody, 2), kUnproven);
    end_handoff();
    deliver_both(member(kNobody), member(kCarol, 2), kProven);
    end_handoff();
    EXPECT_EQ(OK, send({{TestMail{kAlice}}, {member(kBob), member(kNobody)}}));
    EXPECT_EQ("", queue());
}

TEST_F(GivingUp, a_removed_member_of_scheduled_mail_is_passed_over_while_another_waits)
{
    TestMail later{kCarol};
    one.level = two.level = LEVEL_REMOVED_TARGETS;
    later.release_ms = two.now_ms + 1000;
    at = &two;
    EXPECT_EQ(OK, send({{later}, {member(kCarol), member(kNobody, 1)}}));
    EXPECT_EQ(OK, follow_handoff());
    EXPECT_EQ(&one, at);
    EXPECT_EQ("", queue());
}

TEST_F(GivingUp, scheduled_mail_fails_once_and_only_if_no_shard_has_a_member)
{
    const std::pair<std::vector<Local>, const char *> cases[] = {
        {{member(kNobody), member(kCarol, 2)}, ""},
        {{member(kNobody), member(kNobody + 1, 2), member(kCarol, 2)}, ""},
        {{member(kBob), member(kNobody, 2)}, ""},
        {{member(kNobody), member(kNobody + 1), member(kNobody + 2, 2)}, "ready failed 5.1.1 all@here"},
    };
    one.level = two.level = LEVEL_REMOVED_TARGETS;
    for (const auto &[members, expected] : cases) {
        TestMail later{kAlice};
        std::string told;
        later.release_ms = one.now_ms + 1000;
        at = &one;
        EXPECT_EQ(OK, send({{later}, members}));
        one.now_ms = two.now_ms = later.release_ms + 1000;
        for (Shard *from : {&one, &one, &one, &one, &two}) {
            at = from;
            EXPECT_EQ(OK, store_optional(follow_handoff()));
        }
        for (Shard *each : {&one, &two}) {
            at = each;
            told += clear();
        }
        EXPECT_EQ(expected, told);
    }
}

TEST_F(GivingUp, the_last_member_of_an_alias_fails_as_any_recipient)
{
    one.level = two.level = LEVEL_REMOVED_TARGETS;
    deliver_both(member(kNobody), member(kNobody, 2), kUnproven);
    EXPECT_EQ("", queue());
    end_handoff();
    EXPECT_EQ("held all@here", clear());
    deliver(member(kNobody), kProven);
    EXPECT_EQ("ready failed 5.1.1 all@here", clear()) << "Alice was named by herself, and is no member";
}

TEST_F(GivingUp, a_deleted_notice_of_account_0_is_not_reported_as_a_loss_in_all_accounts)
{
    std::vector<uint64_t> losers;
    struct storage_fsm_config cfg = {};
    cfg.shard = one.shard;
    memcpy(cfg.prefix, one.prefix, sizeof(cfg.prefix));
    cfg.dedupe_ms = 900000;
    cfg.touched_ctx = &losers;
    cfg.touched = [](void *ctx, struct shard_id, struct account_id account, uint64_t deleted_email) {
        if (deleted_email != 0) {
            static_cast<std::vector<uint64_t> *>(ctx)->push_back(account.v);
        }
    };
    storage_fsm_free(one.fsm);
    ASSERT_EQ(OK, storage_fsm_new(&cfg, &one.fsm));
    storage_fsm_bind(one.fsm, &one.bound);

    deliver({kNobody, "n@here", 2}, kProven);
    end_handoff();
    ASSERT_EQ("ready failed 5.1.1 n@here", clear());
    ASSERT_EQ(OK, one.expunge(kStuffed, one.mailbox_id(kStuffed, "INBOX"), uids({1})).status);
    EXPECT_EQ(std::vector<uint64_t>{kStuffed}, losers);
}

TEST_F(GivingUp, no_member_is_passed_over_below_its_level)
{
    one.level = two.level = LEVEL_REMOVED_TARGETS - 1;
    deliver_both(member(kAlice), member(kNobody), kUnproven);
    EXPECT_EQ("held all@here", clear());
}

TEST_F(GivingUp, spam_ends_in_the_trace_and_a_notice_causes_no_other)
{
    deliver({kStuffed, "s@here", 0, 0, "", 0, false, true}, kProven);
    end_handoff();
    EXPECT_EQ("", queue());
    deliver({kNobody, "n@here", 2, 0, "", 0, true}, kProven);
    end_handoff();
    EXPECT_EQ("held n@here", queue());
}

TEST_F(GivingUp, only_so_many_short_notices_pass_the_quota)
{
    const Send notice = {{TestMail{kAlice}}, {{kStuffed, "s@here", 0, 0, "", 0, true}}};
    const std::string op = send_op(notice, mail.raw, mail.record);
    for (int i = 0; i < SHORT_NOTICES_MAX; i++) {
        ASSERT_EQ(OK, one.apply_head(one.head_of(METHOD_SEND, kAlice, {}), op, mail.raw).status);
    }
    EXPECT_EQ(ERR_QUOTA, send(notice));
    one.now_ms += UINT64_C(30) * kDayMs;
    EXPECT_EQ(OK, send(notice));
    mail = make_mail("Subject: long\r\n\r\n" + std::string(QUEUE_SHORT_NOTICE_BYTES_MAX, 'x') + "\r\n");
    EXPECT_EQ(ERR_QUOTA, send(notice));
    EXPECT_EQ(SHORT_NOTICES_MAX + 2u, messages(kStuffed));
}

TEST_F(GivingUp, the_forwards_of_a_removed_account_are_told_or_held)
{
    post(forward(kAlice, kUnproven));
    refuse();
    post(forward(kAlice, kProven));
    post(forward(kAlice, kUnproven));
    post();
    remove_alice();
    EXPECT_EQ("held a@x, ready failed 5.2.1 a@x, held a@x", clear());
}

TEST_F(GivingUp, a_lease_outlasts_the_removal_and_the_account_goes_with_its_last_message)
{
    one.level = LEVEL_REMOVED_SENDERS;
    const uint64_t body = one.index;
    post();
    post(forward(kAlice, kUnproven));
    const Ref leased = lease();
    remove_alice();
    EXPECT_EQ(ERR_NOTFOUND, send({{make_message()}}));
    one.now_ms += kHourMs;
    one.purge_all();
    EXPECT_EQ("leased a@x, ready a@x", queue());
    EXPECT_EQ(kTaken, report({leased, {{kDelivered, {0}}}}));
    EXPECT_EQ(kTaken, report({lease(), {{kDelivered, {0}}}}));
    one.now_ms += kDayMs;
    one.purge_all();
    EXPECT_EQ("", queue() + one.check());
    EXPECT_TRUE(rows_of(1).empty() && one.body_dead(body));
}

TEST_F(GivingUp, of_a_held_tenants_mail_only_the_forwards_of_wanted_mail_do_not_expire)
{
    const auto stays_a_month = [&](uint32_t flags) {
        TestMail held = forward(kAlice, flags);
        held.hold = QUEUE_FORWARD_HOLD_REASON;
        post(held);
        age(30 * uint64_t{kDayMs});
        return clear() == "held a@x";
    };
    one.level = LEVEL_HELD_FORWARDS - 1;
    EXPECT_FALSE(stays_a_month(kProven));
    one.level = LEVEL_HELD_FORWARDS;
    EXPECT_TRUE(stays_a_month(kProven));
    EXPECT_FALSE(stays_a_month(kProven | QUEUE_FLAG_EXPENDABLE));
    EXPECT_FALSE(stays_a_month(0));
}

TEST_F(GivingUp, the_hold_of_a_removed_account_passes_to_all_its_parcels_which_do_not_expire)
{
    one.level = LEVEL_REMOVED_SENDERS;
    TestMail many = make_message();
    many.parcels.resize(250, {"a@x"});
    post(many);
    const Ref leased = lease();
    hold(kAlice);
    remove_alice();
    EXPECT_EQ(kTaken, report({leased, {{kDeferred, {0}}}}));
    age(30 * uint64_t{kDayMs});
    const std::vector<Stored> all = parcels();
    EXPECT_EQ(250, std::count_if(all.begin(), all.end(), [](const Stored &p) { return p.summary == "held a@x"; }));
    command(PB__OP_QUEUE_CHANGE__HOW__RELEASE);
    EXPECT_EQ(kTaken, report({lease(), {{kDelivered, {0}}}}));
}

TEST_F(GivingUp, the_hold_of_a_kept_account_returns_with_it_and_ends_with_its_erasure)
{
    Pb__OpAccountRestore restore = PB__OP_ACCOUNT_RESTORE__INIT;
    Pb__OpAccountRemove erase = PB__OP_ACCOUNT_REMOVE__INIT;
    restore.account = erase.account = kAlice;
    restore.name = const_cast<char *>("alice@example.test");
    erase.erase = true;
    one.level = LEVEL_REMOVED_SENDERS;
    one.keeps = true;
    post();
    hold(kAlice);
    remove_alice();
    command(PB__OP_QUEUE_CHANGE__HOW__RELEASE);
    EXPECT_EQ(kTaken, report({lease(), {{kDelivered, {0}}}}));
    ASSERT_EQ(OK, apply(METHOD_ACCOUNT_RESTORE, wire(restore.base), kAlice).status);
    post();
    EXPECT_FALSE(begin(parcel().ref));
    command(PB__OP_QUEUE_CHANGE__HOW__DROP);
    remove_alice();
    ASSERT_EQ(OK, apply(METHOD_ACCOUNT_REMOVE, wire(erase.base), kAlice).status);
    one.now_ms += kDayMs;
    one.purge_all();
    EXPECT_EQ("", queue() + one.check());
    EXPECT_TRUE(rows_of(1).empty());
}

TEST_F(GivingUp, a_failure_of_a_removed_senders_mail_is_held_instead_of_bounced)
{
    one.level = LEVEL_REMOVED_SENDERS;
    post();
    remove_alice();
    refuse();
    EXPECT_FALSE(begin(parcel().ref));
    EXPECT_EQ("held a@x", clear());
    post(forward(kBob, kProven));
    refuse();
    EXPECT_TRUE(begin(parcel().ref));
}

} // namespace

/* How mail comes into the queue, and how the queue follows its account. */
extern "C" {
#include "storage/mailbox/email.h"
}

#include "tests/unit/storage/queue/queue_rig.h"

using namespace queue_rig;

namespace
{

using Sending = QueueRig;

const TestMail kNoParcels = {kAlice};

TestMail journal_copy(const std::vector<std::string> &targets = {"archiver@x"})
{
    static uint8_t empty_journal[] = {0};
    return {.account = 0,
            .parcels = {targets},
            .flags = QUEUE_FLAG_JOURNAL,
            .unknown = {{73, PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED, sizeof(empty_journal), empty_journal}}};
}

TEST_F(Sending, one_entry_queues_and_delivers_and_its_retry_does_nothing)
{
    Options o;
    o.request_id = "0123456789abcdef";
    for (int i = 0; i < 2; i++) {
        EXPECT_EQ(OK, send({{make_message()}, {{kBob, "bob@here"}, {kAlice, "", 0, 0, "Sent", FLAG_SEEN}}}, o));
    }
    EXPECT_EQ("ready a@x", queue());
    EXPECT_EQ(1u, messages(kBob));
    EXPECT_EQ(1u, messages(kAlice, "Sent"));
}

TEST_F(Sending, a_report_is_queued_once_though_its_retry_comes_days_later)
{
    Options o;
    Pb__OpSend remembered = PB__OP_SEND__INIT;
    o.request_id = "0123456789abcdef";
    remembered.remember_s = 14 * 86400;
    one.level = LEVEL_HANDOFF_RECEIPTS;
    const std::string op = send_op({{{0, {{"a@x"}}}}}, mail.raw, mail.record) + wire(remembered.base);
    for (int i = 0; i < 3; i++) {
        EXPECT_EQ(OK, apply(METHOD_SEND, op, 0, mail.raw, o).status);
        one.now_ms += 6 * UINT64_C(86400000);
        one.purge_all();
    }
    EXPECT_EQ("ready a@x", queue());
    for (const auto &[key, value] : one.state()) {
        EXPECT_FALSE(key[0] == SHARD_ACCOUNTS && key[9] == ACCOUNT_DUP_RECORD_TIMES) << "the record stays";
    }
}

TEST_F(Sending, a_full_account_sends_without_its_copy)
{
    EXPECT_EQ(OK, send({{{kFull, {{"a@x"}}}}, {{kFull, "", 0, 0, "Sent"}}}));
    EXPECT_EQ("ready a@x", queue());
}

TEST_F(Sending, what_cannot_be_queued_is_refused_whole)
{
    TestMail long_prefix = make_message();
    long_prefix.prefix.assign(QUEUE_PREFIX_BYTES_MAX + 1, 'p');
    TestMail many = make_message();
    many.parcels.resize(QUEUE_SEND_PARCELS_MAX + 1, {"a@x"});
    TestMail never = make_message();
    never.release_ms = UINT64_MAX;
    const std::pair<TestMail, enum err> cases[] = {
        {make_message({}), ERR_INVAL},
        {make_message({"a>\r\nRCPT TO:<b@x"}), ERR_INVAL},
        {never, ERR_INVAL},
        {make_message(std::vector<std::string>(51, "a@x")), ERR_LIMIT},
        {make_message(std::vector<std::string>(10, std::string(240, 'a') + "@x")), ERR_LIMIT},
        {long_prefix, ERR_LIMIT},
        {many, ERR_LIMIT},
        {{kNobody, {{"a@x"}}}, ERR_NOTFOUND},
    };
    for (const auto &[bad, want] : cases) {
        EXPECT_EQ(want, send({{make_message(), bad}, {{kBob, "bob@here"}}}));
        EXPECT_TRUE(one.body_dead(one.index - 1));
    }
    EXPECT_EQ("", queue());
    EXPECT_EQ(0u, messages(kBob));
}

TEST_F(Sending, unknown_fields_cannot_use_up_the_memory_of_a_later_entry)
{
    uint8_t zero = 0;
    TestMail l = make_message();
    l.parcels.resize(QUEUE_SEND_PARCELS_MAX, {"a@x"});
    l.unknown.assign(7000, {100, PROTOBUF_C_WIRE_TYPE_VARINT, 1, &zero});
    EXPECT_EQ(ERR_LIMIT, send({{l}}));
    l.unknown.resize(32);
    post(l);
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = kAlice;
    apply(METHOD_ACCOUNT_REMOVE, wire(op.base), kAlice);
    one.purge(kAlice, 0);
    EXPECT_EQ(0u, parcels().size());
}

TEST_F(Sending, priorities_have_their_subqueues)
{
    for (const auto &[priority, subqueue] : {std::pair{9, 0}, {5, 0}, {1, 1}, {0, 2}, {-1, 3}}) {
        TestMail l = make_message();
        l.priority = priority;
        post(l);
        EXPECT_EQ(subqueue, parcels().back().row.priority);
    }
}

TEST_F(Sending, the_message_beyond_the_limit_holds_the_account_and_forwards_do_not_count)
{
    TestMail l = make_message();
    l.recipients_hour = 2;
    TestMail forward = l;
    forward.flags = QUEUE_FLAG_FORWARDED;
    for (int round = 0; round < 2; round++) {
        EXPECT_EQ(OK, send({{l, forward, l}}));
        EXPECT_EQ("", held);
        post(l);
        EXPECT_NE("", held);
        EXPECT_FALSE(begin(parcel().ref));
        hold(kAlice, false);
    }
}

TEST_F(Sending, a_hold_for_mail_of_no_account_does_not_stop_the_shard)
{
    TestMail l = {0, {{"a@x"}}};
    l.hold_account = "the domain's limit";
    post_staged(l);
    post();
    lease(1);
    EXPECT_EQ("held a@x, leased a@x", queue());
}

TEST_F(Sending, a_hold_loses_none_of_the_mail_that_the_account_forwards)
{
    const uint32_t from_outside = QUEUE_FLAG_FORWARDED | QUEUE_FLAG_NO_DSN;
    post({kAlice, {{"before@x"}}, 0, from_outside});
    hold(kAlice);
    post({kAlice, {{"during@x"}}, 0, from_outside});
    lease();
    one.now_ms += 6 * kDayMs;
    report({parcel(1).ref, {}, PB__QUEUE_RESULT__WHAT__AGED});
    EXPECT_EQ("leased during@x, ready before@x", queue());
    hold(kAlice, false);
    lease(1);
}

TEST_F(Sending, the_allowance_of_many_days_cannot_be_scheduled_for_one_moment)
{
    TestMail l = make_message({"a@x", "b@x"});
    l.recipients_hour = 3;
    l.release_ms = one.now_ms + 30 * uint64_t{kDayMs};
    post(l);
    ASSERT_TRUE(start() == OK && run());
    one.purge_all();
    EXPECT_EQ("", one.check());
    at = &two;
    two.now_ms = l.release_ms - kHourMs;
    EXPECT_EQ(ERR_QUOTA, send({{l}}));
    EXPECT_EQ("waiting a@x b@x", queue());
    two.now_ms = l.release_ms + kDayMs;
    l.release_ms = two.now_ms + kHourMs;
    post(l);
}

TEST_F(Sending, scheduled_local_copies_are_bounded_until_the_account_is_released)
{
    Send s = {{kNoParcels}, {{kBob, "b@here"}}};
    s.mails[0].release_ms = one.now_ms + kDayMs;
    const std::string op = send_op(s, mail.raw, mail.record);
    for (int i = 0; i < 1000; i++) {
        ASSERT_EQ(OK, one.apply_head(one.head_of(METHOD_SEND, kAlice, {}), op, mail.raw).status);
    }
    EXPECT_EQ(ERR_QUOTA, send(s));
    hold(kAlice);
    hold(kAlice, false);
    EXPECT_EQ(OK, send(s));
}

/* --- local recipients --- */

TEST_F(Sending, what_local_recipients_do_becomes_notices)
{
    EXPECT_EQ(
        OK, send({{kNoParcels}, {{kFull, "f@here"}, {kNobody, "n@here"}, {kBob, "b@here", 0, QUEUE_NOTIFY_SUCCESS}}}));
    EXPECT_EQ("ready failed 5.2.2 f@here, ready failed 5.1.1 n@here, ready delivered 2.0.0 b@here", queue());
}

TEST_F(Sending, a_message_that_nobody_takes_goes_back_to_the_client)
{
    EXPECT_EQ(ERR_QUOTA, send({{kNoParcels}, {{kFull, "f@here"}, {kNobody, "n@here"}}, {}, {0}}));
    EXPECT_EQ("", queue());
    EXPECT_EQ(ERR_NOTFOUND, follow_handoff());
}

TEST_F(Sending, the_shard_that_refuses_a_recipient_makes_the_notice)
{
    EXPECT_EQ(OK, send({{kNoParcels}, {{kNobody, "n@here", 2}}}));
    EXPECT_EQ("", queue());
    EXPECT_EQ(OK, follow_handoff());
    EXPECT_EQ("ready failed 5.1.1 n@here", queue());
    EXPECT_EQ(0u, parcel().ref.account);
}

TEST_F(Sending, a_copy_waits_a_day_for_room_and_then_fails)
{
    EXPECT_EQ(OK, send({{make_message()}, {{kFull, "f@here"}}, {}, {0}}));
    one.now_ms += kDayMs - 1;
    EXPECT_EQ(ERR_QUOTA, follow_handoff());
    one.now_ms += 1;
    EXPECT_EQ(OK, follow_handoff());
    EXPECT_EQ("ready failed 5.2.2 f@here, ready a@x", queue());
    EXPECT_EQ(ERR_NOTFOUND, follow_handoff());
}

TEST_F(Sending, local_recipients_wait_for_the_release_but_the_senders_copy_does_not)
{
    struct handoff_due due;
    SCOPED_BUF(op, 1 << 20);
    TestMail l = kNoParcels;
    l.release_ms = one.now_ms + kDayMs;
    EXPECT_EQ(OK, send({{l}, {{kBob, "b@here"}, {kAlice, "", 0, 0, "Sent"}}}));
    EXPECT_EQ(1u, messages(kAlice, "Sent"));
    EXPECT_EQ(0u, messages(kBob));
    ASSERT_EQ(OK, first_handoff(&due, &op));
    EXPECT_TRUE(due.postponed && due.entry_ms == l.release_ms);
    EXPECT_EQ(OK, follow_handoff());
    EXPECT_EQ(1u, messages(kBob));
}

TEST_F(Sending, a_handoff_carries_queue_rows_folder_and_flags)
{
    TestMail forward = {kCarol, {{"c@y"}}, 0, QUEUE_FLAG_FORWARDED, 2};
    TestMail of_a_removed_user = {kNobody, {{"n@y"}}, 0, QUEUE_FLAG_FORWARDED, 2};
    EXPECT_EQ(
        OK, send({{forward, make_message(), of_a_removed_user}, {{kCarol, "c@here", 2, 0, "Archive", FLAG_FLAGGED}}}));
    EXPECT_EQ("ready a@x", queue());
    EXPECT_EQ(OK, follow_handoff());
    EXPECT_EQ("ready n@y, ready c@y", queue());
    EXPECT_EQ(kCarol, parcel(1).ref.account);
    Result r = two.fetch(kCarol, two.mailbox_id(kCarol, "Archive"), uids({1}), FETCH_COL_FLAGS);
    EXPECT_EQ(std::vector<uint64_t>{FLAG_FLAGGED},
              column<uint64_t>(UNPACK(Pb__ReadFetchResult, pb__read_fetch_result, r)->flags));
}

TEST_F(Sending, a_handoff_with_the_most_recipients_and_a_large_record_is_delivered)
{
    std::string parts;
    for (int i = 0; i < 255; i++) {
        parts += "--b\r\nContent-Description: " + std::string(i < 60 ? 571 : 1, 'd') + "\r\n\r\nA part.\r\n";
    }
    mail = make_mail("Content-Type: multipart/mixed; boundary=b\r\n\r\n" + parts + "--b--\r\n");
    ASSERT_GT(mail.record.size() * OP_RECIPIENTS_MAX, 6u << 20);
    EXPECT_EQ(OK, send({{kNoParcels}, std::vector<Local>(OP_RECIPIENTS_MAX, {kCarol, "c@here", 2})}));
    EXPECT_EQ(OK, follow_handoff());
    EXPECT_EQ(uint32_t{OP_RECIPIENTS_MAX}, messages(kCarol));
}

TEST_F(Sending, a_notice_is_settled_by_exactly_one_dsn)
{
    Options o;
    o.request_id = "0123456789abcdef";
    post();
    Ref no_notice = lease();
    EXPECT_EQ(ERR_STALE, send({{}, {{kAlice, "alice@here"}}, {no_notice}}));
    report({no_notice, {{kFailed, {0}}}});
    EXPECT_EQ(ERR_STALE, send({{}, {{kAlice, "alice@here"}}, {parcel().ref}}));
    Ref notice = lease();
    EXPECT_EQ(ERR_QUOTA, send({{}, {{kFull, "alice@here"}}, {notice}}, o));
    EXPECT_EQ(OK, send({{}, {{kAlice, "alice@here"}}, {notice, notice}}, o));
    EXPECT_EQ(ERR_STALE, send({{}, {{kAlice, "alice@here"}}, {notice}}));
    EXPECT_EQ(1u, messages(kAlice));
    EXPECT_EQ("", queue());
    EXPECT_EQ("ACCEPTED FAILED NOTIFIED", history());
}

TEST_F(Sending, a_journal_copy_has_a_long_prefix_only_from_its_level_on)
{
    TestMail copy = journal_copy();
    copy.prefix.assign(QUEUE_PREFIX_BYTES_MAX + 1, 'p');
    one.level = LEVEL_JOURNAL - 1;
    EXPECT_EQ(ERR_LIMIT, send({{copy}}));
    one.level = LEVEL_JOURNAL;
    EXPECT_EQ(OK, send({{copy}}));
}

TEST_F(Sending, a_message_with_an_invalid_journal_copy_is_refused_whole)
{
    TestMail without_flag = journal_copy(), without_journal = journal_copy();
    without_flag.flags = 0;
    without_journal.unknown.clear();
    const std::pair<std::vector<TestMail>, enum err> cases[] = {
        {{journal_copy(), without_flag}, ERR_INVAL},
        {{without_journal}, ERR_INVAL},
        {{journal_copy({"archiver@x", "other@x"})}, ERR_INVAL},
        {{journal_copy({"a>\r\nRCPT TO:<b@x"})}, ERR_INVAL},
        {std::vector(JOURNAL_COPIES_MAX + 1, journal_copy()), ERR_LIMIT},
    };
    one.level = LEVEL_JOURNAL;
    Send request = {.mails = {make_message()}, .locals = {{kBob, "bob@here"}}};
    for (const auto &[copies, want] : cases) {
        request.journal_copies = copies;
        EXPECT_EQ(want, send(request));
    }
    EXPECT_EQ("", queue());
    EXPECT_EQ(0u, messages(kBob));

    request.journal_copies.assign(JOURNAL_COPIES_MAX, journal_copy());
    EXPECT_EQ(OK, send(request));
    EXPECT_EQ(JOURNAL_COPIES_MAX + 1u, parcels().size());
    EXPECT_EQ(1u, messages(kBob));
}

TEST_F(Sending, a_parcel_for_our_own_user_is_settled_by_exactly_one_delivery)
{
    one.level = LEVEL_SIEVE;
    post({kAlice, {{"alice@here"}}, 0, QUEUE_FLAG_LOCAL});
    EXPECT_EQ(ERR_STALE, send({{}, {{kAlice, "alice@here"}}, {parcel().ref}})) << "nobody has leased it";
    Ref earlier = lease();
    Report deferred = {earlier, {{kDeferred, {0}}}};
    deferred.retry_ms = 0;
    report(deferred);
    Ref leased = lease();
    EXPECT_EQ(ERR_STALE, send({{}, {{kAlice, "alice@here"}}, {earlier}}));
    EXPECT_EQ(ERR_QUOTA, send({{}, {{kFull, "full@here"}}, {leased}}));
    EXPECT_EQ("leased alice@here", queue());
    EXPECT_EQ(OK, send({{}, {{kAlice, "alice@here"}}, {leased}}));
    EXPECT_EQ(ERR_STALE, send({{}, {{kAlice, "alice@here"}}, {leased}}));
    EXPECT_EQ(1u, messages(kAlice));
    EXPECT_EQ("", queue());
    EXPECT_EQ("ACCEPTED DEFERRED DELIVERED", history());
}

TEST_F(Sending, a_delivery_settles_no_parcel_for_another_server_and_none_below_its_level)
{
    one.level = LEVEL_SIEVE;
    post();
    Ref remote = lease();
    EXPECT_EQ(ERR_STALE, send({{}, {{kAlice, "alice@here"}}, {remote}}));
    report({remote, {{kDelivered, {0}}}});
    post({kAlice, {{"alice@here"}}, 0, QUEUE_FLAG_LOCAL});
    Ref local = lease();
    one.level = LEVEL_SIEVE - 1;
    EXPECT_EQ(ERR_STALE, send({{}, {{kAlice, "alice@here"}}, {local}}));
    EXPECT_EQ(0u, messages(kAlice));
}

TEST_F(Sending, a_parcel_for_our_own_user_leaves_the_notice_of_success_that_was_asked_for)
{
    one.level = LEVEL_SIEVE;
    post({kAlice, {{"carol@here"}}, QUEUE_NOTIFY_SUCCESS, QUEUE_FLAG_LOCAL});
    EXPECT_EQ(OK, send({{}, {{kCarol, "carol@here", 2}}, {lease()}}));
    EXPECT_EQ(OK, follow_handoff());
    EXPECT_EQ(1u, messages(kCarol));
    at = &one;
    EXPECT_EQ(OK, send({{}, {{kAlice, "alice@here"}}, {lease()}}));
    EXPECT_EQ("ACCEPTED DELIVERED NOTIFIED", history());
}

/* --- accounts that move or go --- */

TEST_F(Sending, the_queue_moves_with_its_lease_its_hold_and_its_mail_to_come)
{
    TestMail l = {kAlice, {{"a@x"}, {"b@y"}}};
    l.prefix.assign(QUEUE_PREFIX_BYTES_MAX, 'p');
    post(l);
    Report delivered = {lease(), {{kDelivered, {0}}}};
    hold(kAlice);
    ASSERT_TRUE(start() == OK && run(MOVE_FENCED));
    EXPECT_EQ(PB__QUEUE_RECEIPT__STATUS__LATER, report(delivered));
    EXPECT_EQ(ERR_UNAVAILABLE, send({{make_message()}}));
    ASSERT_TRUE(run());
    EXPECT_EQ(PB__QUEUE_RECEIPT__STATUS__MOVED, report(delivered));
    EXPECT_EQ(2u, moved_to);
    one.purge_all();
    post(make_message({"late@x"}));
    EXPECT_EQ("", queue());
    EXPECT_EQ(OK, follow_handoff());
    EXPECT_EQ("leased a@x, ready b@y, ready late@x", queue());
    EXPECT_EQ(kTaken, report(delivered));
    EXPECT_FALSE(begin(parcel().ref));
    ASSERT_TRUE(start(kAlice, 2, 1) == OK && run());
    at = &one;
    EXPECT_EQ(QUEUE_EVENT_ANY_SITE, announced().back());
    EXPECT_EQ("ready b@y, ready late@x", queue());
}

TEST_F(Sending, during_a_move_neither_shard_leases_and_a_copy_that_is_given_up_goes)
{
    post();
    Ref ref = parcel().ref;
    ASSERT_TRUE(start() == OK && run(MOVE_FENCED));
    EXPECT_FALSE(begin(ref));
    at = &two;
    for (int i = 0; i < 20 && account_state(2) != ACCOUNT_ARRIVED; i++) {
        step();
        EXPECT_FALSE(begin(ref));
    }
    EXPECT_EQ("ready a@x", queue());
    one.now_ms += 2 * MOVER_FENCE_MS_MAX;
    ASSERT_TRUE(run());
    EXPECT_FALSE(begin(ref));
    two.purge_all();
    EXPECT_EQ("", queue() + history() + two.check());
    at = &one;
    EXPECT_EQ(QUEUE_EVENT_ANY_SITE, announced().back());
    EXPECT_TRUE(begin(ref));
}

TEST_F(Sending, a_large_message_that_leaves_while_it_is_copied_does_not_mix_with_the_next)
{
    for (char filler : {'a', 'b'}) {
        mail = simple_mail(1, std::string(3 * STAGE_CHUNK_BYTES, filler));
        post_staged(make_message());
    }
    ASSERT_EQ(OK, start());
    for (int i = 0; i < 20 && mover.staged == 0; i++) {
        step();
    }
    report({lease(), {{kDelivered, {0}}}});
    ASSERT_TRUE(run());
    SCOPED_BUF(body, 1 << 22);
    EXPECT_EQ(OK, with(2, [&](const struct store *s) {
                  struct email_row row;
                  TRY(email_get(s, {kAlice}, 2, &row));
                  return repl_body_read(s->t, s->prefix, row.body_index, 0, 0, row.body_bytes, &body);
              }));
    EXPECT_TRUE(slice_eq(slice_str(mail.raw.c_str()), buf_slice(&body)));
}

TEST_F(Sending, the_mail_of_a_removed_account_is_dropped_in_steps_and_traced)
{
    uint64_t body = one.index;
    TestMail l = make_message();
    l.parcels.resize(QUEUE_SEND_PARCELS_MAX, {"a@x"});
    l.release_ms = one.now_ms + kDayMs;
    post(l);
    post();
    hold(kAlice);
    Pb__OpAccountRemove op = PB__OP_ACCOUNT_REMOVE__INIT;
    op.account = kAlice;
    apply(METHOD_ACCOUNT_REMOVE, wire(op.base), kAlice);
    one.purge(kAlice, 0);
    EXPECT_EQ("ready a@x", queue() + one.check());
    one.now_ms += kDayMs;
    one.purge_all();
    EXPECT_EQ("", queue() + one.check());
    EXPECT_TRUE(rows_of(1).empty() && one.body_dead(body));
    EXPECT_NE(std::string::npos, history().find("DROPPED"));
}

TEST_F(Sending, the_mail_of_a_removed_account_does_not_leave_when_the_account_comes_back)
{
    Pb__OpAccountRemove gone = PB__OP_ACCOUNT_REMOVE__INIT;
    Pb__OpAccountRestore back = PB__OP_ACCOUNT_RESTORE__INIT;
    gone.account = back.account = kAlice;
    back.name = const_cast<char *>("alice@example.test");
    post();
    one.keeps = true;
    one.level = LEVEL_ACCOUNTS;
    apply(METHOD_ACCOUNT_REMOVE, wire(gone.base), kAlice);
    EXPECT_EQ(ERR_LOCKED, one.apply(METHOD_ACCOUNT_RESTORE, &back.base, kAlice).status);
    one.purge_all();
    EXPECT_EQ(OK, one.apply(METHOD_ACCOUNT_RESTORE, &back.base, kAlice).status);
    EXPECT_EQ("", queue() + one.check());
    EXPECT_NE(std::string::npos, history().find("DROPPED"));
}

TEST_F(Sending, the_check_misses_no_row_of_the_queue_that_is_lost_or_cut)
{
    post({kAlice, {{"a@x"}, {"b@y"}}});
    hold(kAlice);
    int rows = 0;
    auto set = [&](const std::string &key, const std::string *value) {
        struct kv_txn *t;
        std::string whole = std::string(one.prefix, one.prefix + 5) + key;
        struct slice k = slice_make(whole.data(), whole.size());
        ASSERT_EQ(OK, kv_begin(one.kv, true, &t));
        ASSERT_EQ(OK, value == nullptr ? kv_del(t, k) : kv_put(t, k, slice_make(value->data(), value->size())));
        ASSERT_EQ(OK, kv_commit(t));
    };
    for (const auto &[key, value] : one.state()) {
        char table = key[0] == SHARD_ACCOUNTS ? key[9] : key[0];
        const std::string cut = "x";
        if (strchr("qQHe", table) != nullptr) {
            set(key, nullptr);
            EXPECT_NE("", one.check()) << table;
            set(key, &cut);
            EXPECT_NE("", one.check()) << table;
            set(key, &value);
            rows++;
        }
    }
    EXPECT_EQ(9, rows);
}

TEST(QueueEvents, too_many_become_one_for_any_site)
{
    SCOPED(queue_events_fini) struct queue_events events = {};
    for (uint64_t site = 2; site < 2 * QUEUE_EVENTS_MAX; site++) {
        ASSERT_EQ(OK, queue_events_push(&events, {site, 5, {kAlice}}));
        ASSERT_EQ(OK, queue_events_push(&events, {site, 9, {kAlice}}));
    }
    ASSERT_EQ(size_t{QUEUE_EVENTS_MAX}, events.n);
    EXPECT_EQ(5u, events.at[1].due_ms);
    EXPECT_EQ(QUEUE_EVENT_ANY_SITE, events.at[events.n - 1].site);
}

} // namespace

/* Handoffs that come late (deploy/docs/adr/0022). */
extern "C" {
#include "proto/schema/handoff_receipt.pb-c.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/driver/handoff_driver.h"
}

#include "tests/unit/storage/apply/move_rig.h"

using namespace move_test;

namespace
{

constexpr uint64_t kDay = 24 * 3600 * UINT64_C(1000);

struct HandoffAttempt {
    uint32_t from;
    struct handoff_due due;
    std::string op;
};

/* Alice and Bob live in shard 1. */
class LateHandoff : public ::testing::Test, protected Rig
{
  protected:
    void SetUp() override
    {
        level_set(LEVEL_HANDOFF_RECEIPTS);
    }
    void TearDown() override
    {
        EXPECT_EQ("", one.check() + two.check());
    }
    void level_set(uint8_t level)
    {
        directory.level = one.level = two.level = level;
    }
    void time_pass(int64_t ms)
    {
        for (Shard *s : {&one, &two}) {
            s->now_ms += static_cast<uint64_t>(ms);
            s->purge_all();
        }
    }
    void move(uint64_t account, uint32_t from)
    {
        ASSERT_EQ(OK, start(account, from, 3 - from));
        ASSERT_TRUE(run());
        time_pass(0);
    }

    /* Shard 2 then owes the message to shard 1. */
    void accept(uint64_t account = kAlice)
    {
        Pb__OpDeliver op = PB__OP_DELIVER__INIT;
        Pb__BodySource body = PB__BODY_SOURCE__INIT;
        Pb__Recipient r = PB__RECIPIENT__INIT, *recipients = &r;
        Pb__Handoff h = PB__HANDOFF__INIT, *handoffs = &h;
        r.account = account;
        h.shard = 1;
        h.recipients = &recipients;
        op.handoffs = &handoffs;
        op.n_handoffs = h.n_recipients = 1;
        body.size = static_cast<uint32_t>(mail.raw.size());
        op.body = &body;
        op.record = bin(mail.record);
        ASSERT_EQ(OK, two.apply(METHOD_DELIVER, &op.base, 0, mail.raw).status);
    }
    /* Of the shard's first handoff after that entry. */
    HandoffAttempt attempt(uint32_t from = 2, uint64_t after = 0)
    {
        HandoffAttempt a = {from, {}, ""};
        packed_mail::Buffer op;
        EXPECT_EQ(OK, with(from, [&](const struct store *s) {
                      TRY(handoff_due_next(s->t, s->prefix, after, UINT32_MAX, &a.due, &op.b));
                      return handoff_driver_attempt_add(s, {from}, &a.due, shard(from).level, &op.b);
                  }));
        a.op = op.str();
        return a;
    }
    Result send(const HandoffAttempt &a, const std::string *body = nullptr)
    {
        const struct u128 id = handoff_request_id({a.from}, a.due.index, a.due.slot);
        Options o;
        o.request_id = reinterpret_cast<const char *>(id.b);
        Shard &to = shard(a.due.to.v);
        return to.apply_head(to.head_of(a.due.method, 0, o), a.op, body != nullptr ? *body : mail.raw);
    }
    void end(const HandoffAttempt &a, const Result &r)
    {
        packed_mail::Buffer done;
        Shard &from = shard(a.from);
        ASSERT_EQ(OK, handoff_driver_done(&a.due, r.status, packed_mail::view(r.bytes), &done.b));
        ASSERT_EQ(OK, from.apply_head(from.head_of(METHOD_HANDOFF_DONE, 0, {}), done.str()).status);
    }
    void carry(uint32_t from = 2)
    {
        const HandoffAttempt a = attempt(from);
        const Result r = send(a);
        ASSERT_EQ(OK, r.status);
        end(a, r);
    }

    /* Calls f with the source and the names of each page of shard 1's receipts. */
    void each_page(const std::function<void(uint32_t, const std::string &)> &f)
    {
        for (struct handoff_receipt_place at = {};;) {
            packed_mail::Buffer names;
            if (with(1, [&](const struct store *s) { return handoff_receipts_next(s, &at, &names.b); }) != OK) {
                return;
            }
            f(at.from.v, names.str());
        }
    }
    size_t receipts()
    {
        size_t n = 0;
        each_page([&](uint32_t, const std::string &names) { n += names.size() / HANDOFF_NAME_BYTES; });
        return n;
    }
    void release()
    {
        each_page([&](uint32_t from, const std::string &names) {
            Pb__ReadHandoffsEnded question = PB__READ_HANDOFFS_ENDED__INIT;
            Pb__OpHandoffRelease op = PB__OP_HANDOFF_RELEASE__INIT;
            question.handoffs = bin(names);
            const Result r = shard(from).read(METHOD_HANDOFFS_ENDED, &question.base);
            ASSERT_EQ(OK, r.status);
            auto ended = UNPACK(Pb__ReadHandoffsEndedResult, pb__read_handoffs_ended_result, r);
            op.from = from;
            op.handoffs = ended->handoffs;
            op.last_end = ended->last_end;
            ASSERT_EQ(OK, one.apply(METHOD_HANDOFF_RELEASE, &op.base, 0).status);
        });
    }
    uint64_t messages(uint32_t in = 1, uint64_t account = kAlice)
    {
        struct account_row row = {};
        EXPECT_EQ(OK, with(in, [&](const struct store *s) { return account_get_live(s, {account}, &row); }));
        return row.used_messages;
    }
    enum err forward(uint32_t in, uint64_t account, uint32_t to)
    {
        Pb__OpAccountForward op = PB__OP_ACCOUNT_FORWARD__INIT;
        op.account = account;
        op.shard = to;
        return shard(in).apply(METHOD_ACCOUNT_FORWARD, &op.base, account).status;
    }

    const Mail mail = simple_mail(1);
};

TEST_F(LateHandoff, is_applied_once_whatever_the_clocks_do)
{
    accept();
    const Result first = send(attempt());
    for (int64_t ms : {int64_t(21 * 60000), int64_t(400 * kDay), -int64_t(800 * kDay)}) {
        time_pass(ms);
        release();
        EXPECT_EQ(first.bytes, send(attempt()).bytes);
    }
    EXPECT_EQ(1u, messages());
}

TEST_F(LateHandoff, is_applied_once_though_its_account_has_moved_since)
{
    accept();
    ASSERT_EQ(OK, send(attempt()).status);
    move(kAlice, 1);
    time_pass(30 * kDay);
    carry();
    EXPECT_EQ(1u, messages(2));
    for (const auto &[key, value] : one.state()) {
        EXPECT_NE(SHARD_HANDOFFS, key[0]) << "it was passed on";
    }
}

TEST_F(LateHandoff, finds_an_account_that_has_moved_a_month_before)
{
    accept();
    move(kAlice, 1);
    for (int day = 0; day < 30; day++) {
        time_pass(kDay);
    }
    carry(2);
    carry(1);
    EXPECT_EQ(1u, messages(2));
}

TEST_F(LateHandoff, receipts_go_when_their_handoffs_end_though_an_earlier_one_waits)
{
    accept(kBob);
    const HandoffAttempt waiting = attempt();
    for (int i = 0; i <= HANDOFF_NAMES_MAX; i++) {
        accept();
        const HandoffAttempt a = attempt(2, waiting.due.index);
        end(a, send(a));
    }
    EXPECT_EQ(HANDOFF_NAMES_MAX + 1u, receipts());
    release();
    EXPECT_EQ(0u, receipts());
    carry();
    EXPECT_EQ(1u, messages(1, kBob));
}

TEST_F(LateHandoff, an_attempt_of_a_former_leader_does_nothing_after_the_release)
{
    accept();
    accept(kBob);
    const HandoffAttempt stale = attempt();
    const HandoffAttempt stale_too = attempt(2, stale.due.index);
    carry();
    release();
    ASSERT_EQ(0u, receipts());
    EXPECT_EQ(ERR_UNAVAILABLE, send(stale).status);
    EXPECT_EQ(1u, messages());
    EXPECT_EQ(ERR_UNAVAILABLE, send(stale_too).status);
    carry();
    EXPECT_EQ(1u, messages(1, kBob)) << "the refusal has left no receipt";
}

TEST_F(LateHandoff, a_source_that_lags_does_not_call_a_handoff_ended_that_it_has_not_made_yet)
{
    accept();
    HandoffAttempt later = attempt();
    carry();
    later.due.index = two.index + 5;
    packed_mail::Buffer name;
    ASSERT_EQ(OK, with(2, [&](const struct store *s) {
                  return handoff_driver_attempt_add(s, {2}, &later.due, LEVEL_HANDOFF_RECEIPTS, &name.b);
              }));
    later.op = later.op.substr(0, later.op.rfind("\x82\x01")) + name.str(); /* the tag of `attempt` */
    ASSERT_EQ(OK, send(later).status);
    ASSERT_EQ(2u, receipts());
    release();
    EXPECT_EQ(1u, receipts());
}

TEST_F(LateHandoff, a_copy_that_was_given_up_is_not_delivered_by_a_try_that_comes_days_later)
{
    Pb__OpQuotaSet quota = PB__OP_QUOTA_SET__INIT;
    quota.account = kAlice;
    quota.quota_messages = 1;
    ASSERT_EQ(OK, one.append(kAlice, "INBOX", mail).status);
    ASSERT_EQ(OK, one.apply(METHOD_QUOTA_SET, &quota.base, kAlice).status);
    accept();
    carry();
    const HandoffAttempt late = attempt(1);
    const Result full = send(late);
    ASSERT_EQ(ERR_QUOTA, full.status);
    end(late, full);
    quota.quota_messages = 0;
    ASSERT_EQ(OK, one.apply(METHOD_QUOTA_SET, &quota.base, kAlice).status);
    time_pass(3 * kDay);
    EXPECT_EQ(ERR_QUOTA, send(late).status);
    release();
    EXPECT_EQ(ERR_UNAVAILABLE, send(late).status);
    EXPECT_EQ(1u, messages());
}

TEST_F(LateHandoff, a_reservation_that_has_expired_is_not_taken_for_a_missing_user)
{
    accept();
    HandoffAttempt staged = attempt();
    const std::string none;
    Message<Pb__OpDeliver> op(pb__op_deliver__unpack(nullptr, staged.op.size(), bin(staged.op).data));
    op->body->staged_index = 77;
    staged.op = packed(&op->base);
    const enum err status = send(staged, &none).status;
    EXPECT_TRUE(handoff_driver_may_retry(&staged.due, status, two.now_ms, two.level)) << err_name(status);
    carry();
    EXPECT_EQ(1u, messages());
}

TEST_F(LateHandoff, clocks_that_differ_do_not_make_it_fail)
{
    accept();
    const HandoffAttempt a = attempt();
    EXPECT_TRUE(handoff_driver_may_retry(&a.due, ERR_EXPIRED, two.now_ms + 30 * kDay, two.level));
}

TEST_F(LateHandoff, an_older_one_is_known_by_its_dedupe_record_until_that_is_dropped)
{
    level_set(LEVEL_HANDOFF_RECEIPTS - 1);
    accept();
    ASSERT_EQ(OK, send(attempt()).status);
    ASSERT_EQ(0u, receipts());
    level_set(LEVEL_HANDOFF_RECEIPTS);
    one.now_ms += kDay;
    ASSERT_EQ(OK, send(attempt()).status);
    EXPECT_EQ(1u, messages());
    time_pass(0);
    const HandoffAttempt unverified = attempt();
    EXPECT_TRUE(handoff_driver_may_lack_record(&unverified.due, one.now_ms));
    ASSERT_EQ(OK, send(unverified).status);
    time_pass(kDay);
    carry();
    EXPECT_EQ(2u, messages()) << "once more, and never again";
}

TEST_F(LateHandoff, an_older_one_is_applied_once_when_a_new_leader_has_not_heard_of_the_level)
{
    level_set(LEVEL_HANDOFF_RECEIPTS - 1);
    accept();
    const HandoffAttempt unnamed = attempt();
    level_set(LEVEL_HANDOFF_RECEIPTS);
    ASSERT_EQ(OK, send(attempt()).status);
    ASSERT_EQ(OK, send(unnamed).status);
    EXPECT_EQ(1u, messages());
}

TEST_F(LateHandoff, a_forwarding_row_that_an_older_program_has_deleted_is_put_back)
{
    Pb__ReadAccountShard question = PB__READ_ACCOUNT_SHARD__INIT;
    level_set(LEVEL_HANDOFF_RECEIPTS - 1);
    accept();
    move(kAlice, 1);
    time_pass(2 * kDay);
    ASSERT_EQ(uint32_t(ACCOUNT_MOVED), account_state(1)) << "this program proposes no such step";
    ASSERT_EQ(OK, one.purge(kAlice, 0).status);
    ASSERT_EQ(0u, account_state(1));
    level_set(LEVEL_HANDOFF_RECEIPTS);
    for (auto [account, in] : {std::pair<uint64_t, uint32_t>{kAlice, 2}, {kBob, 1}, {99, 0}}) {
        question.account = account;
        const Result r = directory.read(METHOD_ACCOUNT_SHARD, &question.base);
        EXPECT_EQ(in, UNPACK(Pb__ReadAccountShardResult, pb__read_account_shard_result, r)->shard);
    }
    EXPECT_EQ(ERR_INVAL, forward(1, kAlice, 1));
    ASSERT_EQ(OK, forward(1, kAlice, 2));
    ASSERT_EQ(OK, forward(1, kBob, 2));
    EXPECT_EQ(uint32_t(ACCOUNT_LIVE), account_state(1, kBob));
    EXPECT_EQ("", one.check());
    carry(2);
    carry(1);
    move(kAlice, 2);
    EXPECT_EQ(1u, messages(1));
}

TEST_F(LateHandoff, the_directory_is_searched_beyond_its_first_page)
{
    Pb__OpDirAccountAddMany add = PB__OP_DIR_ACCOUNT_ADD_MANY__INIT;
    Pb__ReadAccountShard question = PB__READ_ACCOUNT_SHARD__INIT;
    for (int page = 0; page < 5; page++) {
        std::vector<std::string> names;
        std::vector<char *> list;
        for (int i = 0; i < 500; i++) {
            names.push_back("a" + std::to_string(500 * page + i) + "@example.test");
        }
        for (std::string &name : names) {
            list.push_back(name.data());
        }
        add.names = list.data();
        add.n_names = list.size();
        add.shards = 2;
        ASSERT_EQ(OK, directory.apply(METHOD_DIR_ACCOUNT_ADD_MANY, &add.base, 0).status);
    }
    question.account = kAlice;
    const Result first = directory.read(METHOD_ACCOUNT_SHARD, &question.base);
    auto page = UNPACK(Pb__ReadAccountShardResult, pb__read_account_shard_result, first);
    ASSERT_EQ(0u, page->shard);
    question.from = page->next;
    const Result second = directory.read(METHOD_ACCOUNT_SHARD, &question.base);
    EXPECT_EQ(1u, UNPACK(Pb__ReadAccountShardResult, pb__read_account_shard_result, second)->shard);
}

} // namespace

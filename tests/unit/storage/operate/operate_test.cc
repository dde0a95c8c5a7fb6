/* Counters of sent mail, traces, and the pages in which operators read the queue. */
#include <algorithm>
#include <random>
#include <set>

extern "C" {
#include "proto/cluster/level.h"
#include "proto/mail/queue.h"
#include "storage/queue/send_counter.h"
#include "storage/queue/trace.h"
}

#include "tests/unit/storage/apply/shard.h"

using namespace shard_test;

namespace
{

constexpr uint64_t kMinute = 60 * 1000;
constexpr uint64_t kHour = 60 * kMinute;
constexpr uint64_t kDay = 24 * kHour;

char *text(const char *s)
{
    return const_cast<char *>(s);
}

class Operate : public ::testing::Test
{
  protected:
    explicit Operate(uint32_t shard = 1) : s(shard)
    {
        s.level = LEVEL_QUEUE;
    }

    void write(const std::function<void(const struct store *)> &change)
    {
        struct store st = {};
        memcpy(st.prefix, s.prefix, sizeof(st.prefix));
        ASSERT_EQ(OK, kv_begin(s.kv, true, &st.t));
        change(&st);
        ASSERT_EQ(OK, kv_commit(st.t));
    }

    /* Visits each page of a read, and returns their number. */
    template <class Page, class Request>
    size_t pages(enum method m, Request q, const std::function<void(const Page &)> &visit)
    {
        std::string after;
        size_t n = 0;
        do {
            q.after = bin(after);
            Result r = s.read(m, &q.base);
            EXPECT_EQ(OK, r.status);
            Message<Page> page(reinterpret_cast<Page *>(
                protobuf_c_message_unpack(method_info(m)->reply, nullptr, r.bytes.size(), bin(r.bytes).data)));
            visit(*page.m);
            after = str(page->next);
        } while (++n < 1000 && !after.empty());
        return n;
    }

    Shard s;
};

/* --- counters --- */

class Counter : public Operate
{
  protected:
    void at(uint64_t ms, const std::function<void(struct send_counter *)> &change)
    {
        write([&](const struct store *st) {
            struct key k;
            struct send_counter c;
            key_account(&k, st, {1}, ACCOUNT_SEND_COUNTS);
            ASSERT_EQ(OK, send_counter_get(st, &k, ms, &c));
            change(&c);
            ASSERT_EQ(OK, send_counter_put(st, &k, &c));
        });
    }
    bool take(uint64_t ms, uint32_t recipients)
    {
        bool within = false;
        at(ms, [&](struct send_counter *c) { within = send_counter_take(c, &limits, recipients, &excess); });
        return within;
    }
    bool fail(uint64_t ms, uint64_t accepted_ms, uint32_t recipients)
    {
        bool within = false;
        at(ms, [&](struct send_counter *c) { within = send_counter_fail(c, accepted_ms, recipients, &excess); });
        return within;
    }

    Pb__QueueLimits limits = PB__QUEUE_LIMITS__INIT;
    struct send_excess excess = {};
};

TEST_F(Counter, no_window_has_more_than_the_limit_and_nothing_is_refused_for_longer_than_a_bucket)
{
    std::mt19937 random(7);
    std::vector<std::pair<uint64_t, uint32_t>> passed;
    std::set<std::string> reasons;
    uint64_t now = kDay;
    limits.messages_hour = 8;
    limits.recipients_hour = 40;
    limits.messages_day = 100;
    limits.recipients_day = 470;
    auto fits = [&](uint32_t recipients, uint64_t span, uint32_t messages_max, uint32_t recipients_max) {
        uint32_t messages = 1;
        for (auto it = passed.rbegin(); it != passed.rend() && now - it->first <= span; ++it) {
            messages++;
            recipients += it->second;
        }
        return messages <= messages_max && recipients <= recipients_max;
    };
    for (int i = 0; i < 10000; i++) {
        now += random() % (i % 1000 == 0 ? 2 * kDay : 8 * kMinute);
        auto n = static_cast<uint32_t>(1 + random() % 9);
        if (take(now, n)) {
            ASSERT_TRUE(fits(n, kHour, 8, 40) && fits(n, kDay, 100, 470)) << i;
            passed.emplace_back(now, n);
        } else {
            ASSERT_FALSE(fits(n, kHour + 5 * kMinute, 8, 40) && fits(n, kDay + kHour, 100, 470)) << i;
            reasons.insert(phrase_text(phrase_in(&excess.reason)));
        }
    }
    EXPECT_EQ((std::set<std::string>{"more than 8 messages in an hour", "more than 40 recipients in an hour",
                                     "more than 100 messages in a day", "more than 470 recipients in a day"}),
              reasons);
}

TEST_F(Counter, a_clock_that_steps_back_and_forth_frees_nothing)
{
    limits.recipients_hour = 10;
    EXPECT_TRUE(take(2 * kDay, 6));
    EXPECT_FALSE(take(kDay, 5));
    EXPECT_TRUE(take(kDay, 4));
    EXPECT_FALSE(take(2 * kDay, 1));
}

TEST_F(Counter, sums_do_not_wrap)
{
    EXPECT_TRUE(take(kDay, UINT32_MAX));
    EXPECT_TRUE(take(kDay, 2));
    limits.recipients_day = 10;
    EXPECT_FALSE(take(kDay, 1));
}

TEST_F(Counter, failures_need_a_sample_and_leave_with_their_messages)
{
    limits.failed_percent = 30;
    EXPECT_TRUE(take(kDay, SEND_FAILED_SAMPLE_MIN - 1));
    EXPECT_TRUE(fail(2 * kDay, kDay, 40));
    EXPECT_TRUE(take(2 * kDay, 51));
    EXPECT_FALSE(take(2 * kDay, 1));
    EXPECT_TRUE(take(2 * kDay + kHour, 49));
    EXPECT_TRUE(fail(2 * kDay + kHour, kDay, 9));
    EXPECT_TRUE(fail(2 * kDay + kHour, 2 * kDay, 30));
    EXPECT_FALSE(fail(2 * kDay + kHour, 2 * kDay, 1));
}

TEST_F(Counter, after_a_reset_earlier_mail_neither_fails_nor_is_refunded)
{
    limits.failed_percent = 30;
    limits.recipients_day = 100;
    EXPECT_TRUE(take(kDay, 100));
    at(kDay, send_counter_reset);
    EXPECT_TRUE(take(kDay + 1, 100));
    EXPECT_TRUE(fail(kDay + 2, kDay, 100));
    at(kDay + 2, [](struct send_counter *c) { send_counter_refund(c, kDay, 100); });
    EXPECT_FALSE(take(kDay + 3, 1));
    at(kDay + 3 * kHour, [](struct send_counter *c) { send_counter_refund(c, kDay + 1, 100); });
    EXPECT_TRUE(take(kDay + 3 * kHour, 100));
}

class Totals : public Operate
{
  protected:
    Totals() : Operate(0)
    {
    }
    uint32_t used(const char *name)
    {
        Pb__ReadSendCounts q = PB__READ_SEND_COUNTS__INIT;
        q.domain = text(name);
        Result r = s.read(METHOD_SEND_COUNTS, &q.base);
        return UNPACK(Pb__ReadSendCountsResult, pb__read_send_counts_result, r)->used->recipients_day;
    }
};

TEST_F(Totals, a_message_counts_in_both_or_in_neither_and_a_counter_goes_with_its_domain)
{
    Pb__OpDomainSet domain = PB__OP_DOMAIN_SET__INIT;
    Pb__OpSendCount op = PB__OP_SEND_COUNT__INIT;
    Pb__QueueLimits wide = PB__QUEUE_LIMITS__INIT;
    Pb__QueueLimits narrow = PB__QUEUE_LIMITS__INIT;
    narrow.recipients_day = 5;
    op.domain = domain.name = text("example.test");
    op.domain_limits = &wide;
    op.cluster_limits = &narrow;
    op.recipients = 3;
    EXPECT_EQ(ERR_NOTFOUND, s.apply(METHOD_SEND_COUNT, &op.base, 0).status);
    ASSERT_EQ(OK, s.apply(METHOD_DOMAIN_SET, &domain.base, 0).status);
    for (const char *exceeded : {"", "the cluster in total: more than 5 recipients in a day"}) {
        Result r = s.apply(METHOD_SEND_COUNT, &op.base, 0);
        EXPECT_STREQ(exceeded, UNPACK(Pb__OpSendCountResult, pb__op_send_count_result, r)->exceeded);
    }
    EXPECT_EQ(3u, used("example.test"));
    domain.remove = true;
    ASSERT_EQ(OK, s.apply(METHOD_DOMAIN_SET, &domain.base, 0).status);
    EXPECT_EQ(0u, used("example.test"));
    EXPECT_EQ(3u, used("*"));
    EXPECT_EQ("", s.check());
}

/* --- traces --- */

class Traces : public Operate
{
  protected:
    /* Events at the times 1 to n, each of a message that has its time as id. */
    void append(uint64_t n, uint64_t for_users_from = UINT64_MAX)
    {
        std::string reason(400, 'r');
        write([&](const struct store *st) {
            Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
            struct trace t = {};
            uint64_t end = 0;
            t.message = &message;
            t.reason = reason.c_str();
            for (t.ms = 1; t.ms <= n; t.ms++) {
                std::string id = std::to_string(t.ms);
                t.for_users = t.ms >= for_users_from;
                message.id = id.data();
                ASSERT_EQ(OK, trace_append(st, &end, &t));
            }
        });
    }
    struct trace_extent drop(uint64_t before_ms, uint64_t keep_bytes)
    {
        Pb__OpTraceDrop op = PB__OP_TRACE_DROP__INIT;
        struct trace_extent extent = {};
        op.before_ms = before_ms;
        op.keep_bytes = keep_bytes;
        EXPECT_EQ(OK, s.apply(METHOD_TRACE_DROP, &op.base, 0).status);
        write([&](const struct store *st) { EXPECT_EQ(OK, trace_extent_get(st, &extent)); });
        return extent;
    }
    size_t each_event(const char *id, const std::function<void(const Pb__TraceEvent *)> &visit)
    {
        Pb__ReadTrace q = PB__READ_TRACE__INIT;
        q.id = text(id);
        return pages<Pb__ReadTraceResult>(METHOD_TRACE, q, [&](const Pb__ReadTraceResult &r) {
            std::for_each(r.events, r.events + r.n_events, visit);
        });
    }
};

TEST_F(Traces, a_search_reads_a_bounded_part_a_call_and_misses_nothing)
{
    std::vector<uint64_t> found;
    append(6000);
    EXPECT_EQ(2u, each_event("599", [&](const Pb__TraceEvent *e) { found.push_back(e->ms); }));
    EXPECT_EQ(std::vector<uint64_t>{599}, found);
    uint64_t last = 0;
    each_event("", [&](const Pb__TraceEvent *e) { ASSERT_EQ(++last, e->ms); });
    EXPECT_EQ(6000u, last);
}

TEST_F(Traces, the_oldest_go_by_age_and_by_size_in_bounded_steps)
{
    append(3000);
    EXPECT_EQ(100u, drop(100, UINT64_MAX).oldest_ms);
    EXPECT_EQ(100u + TRACE_DROP_ROWS_MAX, drop(0, 10000).oldest_ms);
    uint64_t bytes = drop(0, 10000).bytes;
    EXPECT_LE(bytes, 10000u);
    EXPECT_GT(bytes, 9500u);
    EXPECT_EQ("", s.check());
    EXPECT_EQ(UINT64_MAX, drop(UINT64_MAX, UINT64_MAX).oldest_ms);
    EXPECT_EQ(0u, drop(0, 0).bytes);
}

TEST_F(Traces, the_period_says_what_was_dropped_and_what_an_earlier_level_has_written)
{
    using Times = std::vector<uint64_t>;
    auto period = [&] {
        Times times;
        Pb__ReadTrace q = PB__READ_TRACE__INIT;
        q.period = true;
        pages<Pb__ReadTraceResult>(METHOD_TRACE, q, [&](const Pb__ReadTraceResult &r) {
            times = {r.oldest_ms, r.dropped_ms, r.older_ms};
        });
        return times;
    };
    EXPECT_EQ((Times{0, 0, 0}), period());
    append(300, 124);
    EXPECT_EQ((Times{1, 0, 123}), period());
    s.level = LEVEL_TRACE;
    drop(50, UINT64_MAX);
    EXPECT_EQ((Times{50, 50, 123}), period());
    s.level = LEVEL_TRACE_USERS;
    drop(200, UINT64_MAX);
    EXPECT_EQ((Times{200, 199, 0}), period());
    drop(0, 0);
    EXPECT_EQ((Times{0, 300, 0}), period());
    EXPECT_EQ("", s.check());
}

TEST_F(Traces, a_row_has_room_for_the_longest_author_and_takes_the_accounts_that_fit)
{
    std::string huge(5000, 'x');
    const std::vector<uint64_t> accounts(1000, UINT64_MAX);
    const char *recipient = huge.c_str();
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    Pb__QueueReply reply = PB__QUEUE_REPLY__INIT;
    Pb__TraceAuthor author = PB__TRACE_AUTHOR__INIT;
    struct trace t = {};
    t.tls = t.reason = message.id = message.sender = reply.host = reply.status = reply.text = huge.data();
    t.account = t.folder = message.originator = message.message_id = author.header_from = huge.data() + 1;
    t.due_ms = author.account = UINT64_MAX;
    t.scoped = t.for_users = true;
    message.author = &author;
    t.message = &message;
    t.reply = &reply;
    t.recipients = &recipient;
    t.n_recipients = 1;
    t.accounts = accounts.data();
    t.n_accounts = accounts.size();
    uint64_t end = 0;
    size_t taken = 0;
    write([&](const struct store *st) { EXPECT_EQ(OK, trace_append(st, &end, &t)); });
    each_event("", [&](const Pb__TraceEvent *e) {
        taken = e->n_accounts;
        EXPECT_LE(8 + pb__trace_event__get_packed_size(e), size_t{KV_CHUNK_BYTES});
    });
    EXPECT_GT(taken, 1u);
}

TEST_F(Traces, the_longest_texts_are_cut_between_characters_and_no_recipient_is_lost)
{
    std::string huge;
    for (int i = 0; i < 2000; i++) {
        huge += "€";
    }
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    Pb__QueueReply reply = PB__QUEUE_REPLY__INIT;
    std::vector<const char *> recipients(20, huge.c_str());
    recipients.resize(1000, "a@b");
    struct trace t = {};
    t.tls = t.reason = message.id = message.sender = reply.host = reply.status = reply.text = huge.data();
    message.originator = huge.data() + 3;
    t.message = &message;
    t.reply = &reply;
    t.recipients = recipients.data();
    t.n_recipients = recipients.size();
    uint64_t end = 0;
    write([&](const struct store *st) { EXPECT_EQ(OK, trace_append(st, &end, &t)); });
    size_t n = 0;
    each_event("", [&](const Pb__TraceEvent *e) {
        n += e->n_recipients;
        EXPECT_EQ(huge.substr(0, 498), e->reply->text);
    });
    EXPECT_EQ(recipients.size(), n);
}

TEST_F(Traces, replicas_have_the_same_rows_however_they_batch_and_abort)
{
    const Mail mail = simple_mail(1);
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    Pb__BodySource body = PB__BODY_SOURCE__INIT;
    Pb__Recipient r = PB__RECIPIENT__INIT;
    Pb__Recipient *twice[] = {&r, &r};
    Pb__OpTraceDrop all = PB__OP_TRACE_DROP__INIT;
    r.account = 11;
    r.address = text("alias@example.test");
    body.size = static_cast<uint32_t>(mail.raw.size());
    op.recipients = twice;
    op.n_recipients = 2;
    op.body = &body;
    op.record = bin(mail.record);
    op.traced = true;
    Shard batching(1);
    for (Shard *replica : {&s, &batching}) {
        replica->level = LEVEL_TRACE;
        ASSERT_EQ(OK, replica->create_account(r.account));
    }
    const uint64_t first = s.index;
    std::vector<std::tuple<struct entry_head, std::string, std::string>> log;
    s.on_entry = [&](uint64_t, const auto &...entry) { log.emplace_back(entry...); };
    for (int i = 0; i < 4; i++) {
        ASSERT_EQ(OK, s.apply(METHOD_DELIVER, &op.base, r.account, mail.raw).status);
        if (i == 1) {
            ASSERT_EQ(OK, s.apply(METHOD_TRACE_DROP, &all.base, 0).status);
        }
    }
    size_t events = 0;
    each_event("", [&](const Pb__TraceEvent *) { events++; });
    EXPECT_EQ(4u, events);
    auto apply = [&](size_t from, size_t to, bool commit) {
        struct kv_txn *t = nullptr;
        ASSERT_EQ(OK, kv_begin(batching.kv, true, &t));
        for (size_t i = from; i < to; i++) {
            const auto &[head, bytes, attached] = log[i];
            batching.index = first + i;
            EXPECT_EQ(OK, batching.apply_in(t, head, bytes, attached, nullptr));
        }
        if (commit) {
            EXPECT_EQ(OK, kv_commit(t));
            batching.bound.committed(batching.bound.ctx);
        } else {
            kv_abort(t);
            batching.bound.aborted(batching.bound.ctx);
        }
    };
    apply(0, 4, true);
    apply(4, 5, false);
    apply(4, 5, true);
    EXPECT_EQ(s.state(), batching.state());
}

TEST_F(Traces, the_cause_of_junk_is_recorded_from_its_level_on)
{
    const Mail mail = simple_mail(1);
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    Pb__BodySource body = PB__BODY_SOURCE__INIT;
    Pb__Recipient r = PB__RECIPIENT__INIT;
    Pb__Recipient *recipients[] = {&r};
    r.account = 11;
    r.address = text("alias@example.test");
    r.special_use = SPECIAL_USE_JUNK;
    r.junk_cause = PB__JUNK_CAUSE__JUNK_DMARC;
    r.not_forwarded = true;
    body.size = static_cast<uint32_t>(mail.raw.size());
    op.recipients = recipients;
    op.n_recipients = 1;
    op.body = &body;
    op.record = bin(mail.record);
    op.traced = true;
    s.level = LEVEL_FORGERIES - 1;
    ASSERT_EQ(OK, s.create_account(r.account));
    ASSERT_EQ(OK, s.apply(METHOD_DELIVER, &op.base, r.account, mail.raw).status);
    s.level = LEVEL_FORGERIES;
    ASSERT_EQ(OK, s.apply(METHOD_DELIVER, &op.base, r.account, mail.raw).status);
    std::vector<std::pair<Pb__JunkCause, bool>> causes;
    each_event("", [&](const Pb__TraceEvent *event) {
        EXPECT_EQ(PB__TRACE_EVENT__KIND__JUNK, event->kind);
        causes.emplace_back(event->junk_cause, event->not_forwarded != 0);
    });
    EXPECT_EQ((decltype(causes){{PB__JUNK_CAUSE__JUNK_NONE, false}, {PB__JUNK_CAUSE__JUNK_DMARC, true}}), causes);
}

TEST_F(Traces, the_check_finds_a_row_that_is_missing_or_damaged)
{
    append(3);
    std::string second = std::string(s.prefix, s.prefix + sizeof(s.prefix)) + std::next(s.state().begin())->first;
    struct slice key = slice_make(second.data(), second.size());
    write([&](const struct store *st) { EXPECT_EQ(OK, kv_del(st->t, key)); });
    EXPECT_NE(std::string::npos, s.check().find("the message trace does not continue"));
    write([&](const struct store *st) { EXPECT_EQ(OK, kv_put(st->t, key, slice_str("8 bytes.\xff"))); });
    EXPECT_NE(std::string::npos, s.check().find("cannot be read"));
}

/* --- lists --- */

class Lists : public Operate
{
  protected:
    void send(uint64_t account, size_t n_parcels, uint32_t flags = 0)
    {
        Mail m = simple_mail(1);
        Pb__QueueRcpt rcpt = PB__QUEUE_RCPT__INIT;
        Pb__QueueParcel parcel = PB__QUEUE_PARCEL__INIT;
        Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
        Pb__QueueMail mail = PB__QUEUE_MAIL__INIT;
        Pb__BodySource body = PB__BODY_SOURCE__INIT;
        Pb__OpSend op = PB__OP_SEND__INIT;
        Pb__QueueRcpt *rcpts[] = {&rcpt};
        Pb__QueueMail *mails[] = {&mail};
        std::vector<Pb__QueueParcel *> parcels(n_parcels, &parcel);
        rcpt.address = text("friend@remote.test");
        parcel.domain = text("remote.test");
        parcel.site = 77;
        parcel.rcpts = rcpts;
        parcel.n_rcpts = 1;
        message.reverse_path = text("author@other.test");
        message.originator = text("alice@example.test");
        message.flags = flags;
        mail.account = account;
        mail.message = &message;
        mail.parcels = parcels.data();
        mail.n_parcels = n_parcels;
        mail.lifetime_ms = kDay;
        body.size = static_cast<uint32_t>(m.raw.size());
        op.body = &body;
        op.record = bin(m.record);
        op.mails = mails;
        op.n_mails = 1;
        ASSERT_EQ(OK, s.apply(METHOD_SEND, &op.base, account, m.raw).status);
    }
    size_t listed(const char *from)
    {
        std::set<std::string> refs;
        Pb__QueueFilter filter = PB__QUEUE_FILTER__INIT;
        Pb__ReadQueueList q = PB__READ_QUEUE_LIST__INIT;
        filter.from = text(from);
        q.filter = &filter;
        calls = pages<Pb__ReadQueueListResult>(METHOD_QUEUE_LIST, q, [&](const Pb__ReadQueueListResult &r) {
            for (size_t i = 0; i < r.n_items; i++) {
                EXPECT_TRUE(refs.insert(packed(&r.items[i]->ref->base)).second);
            }
        });
        return refs.size();
    }

    size_t calls = 0;
};

TEST_F(Lists, each_parcel_is_listed_once_and_a_call_that_finds_nothing_is_bounded_too)
{
    send(0, 900);
    for (uint64_t account : {3u, 4u, 9u, 300u}) {
        ASSERT_EQ(OK, s.create_account(account));
        send(account, 900);
    }
    EXPECT_EQ(4500u, listed(""));
    EXPECT_EQ(0u, listed("nobody@example.test"));
    EXPECT_EQ(2u, calls);
}

TEST_F(Lists, mail_that_a_user_forwards_is_not_from_him)
{
    ASSERT_EQ(OK, s.create_account(3));
    send(3, 1);
    send(3, 2, QUEUE_FLAG_FORWARDED);
    EXPECT_EQ(1u, listed("alice@example.test"));
    EXPECT_EQ(1u, listed("example.test"));
    EXPECT_EQ(3u, listed("author@other.test"));
}

TEST_F(Lists, only_one_held_message_can_be_inspected)
{
    Pb__QueueFilter filter = PB__QUEUE_FILTER__INIT;
    Pb__ReadQueueList q = PB__READ_QUEUE_LIST__INIT;
    q.inspect = true;
    q.limit = 1;
    EXPECT_EQ(ERR_INVAL, s.read(METHOD_QUEUE_LIST, &q.base).status);
    q.filter = &filter;
    filter.id = text("0123456789abcdef");
    EXPECT_EQ(ERR_INVAL, s.read(METHOD_QUEUE_LIST, &q.base).status);
    filter.state = PB__QUEUE_ITEM__STATE__HELD;
    EXPECT_EQ(OK, s.read(METHOD_QUEUE_LIST, &q.base).status);
    filter.id = text("");
    EXPECT_EQ(ERR_INVAL, s.read(METHOD_QUEUE_LIST, &q.base).status);
}

TEST_F(Lists, held_accounts_come_in_pages)
{
    Pb__OpQueueSwitch op = PB__OP_QUEUE_SWITCH__INIT;
    op.stop = true;
    for (op.account = 1; op.account <= 250; op.account++) {
        ASSERT_EQ(OK, s.create_account(op.account));
        ASSERT_EQ(OK, s.apply(METHOD_QUEUE_SWITCH, &op.base, op.account).status);
    }
    uint64_t last = 0;
    Pb__ReadQueueStatus q = PB__READ_QUEUE_STATUS__INIT;
    calls = pages<Pb__ReadQueueStatusResult>(METHOD_QUEUE_STATUS, q, [&](const Pb__ReadQueueStatusResult &r) {
        for (size_t i = 0; i < r.n_held; i++) {
            EXPECT_EQ(++last, r.held[i]->account);
        }
    });
    EXPECT_EQ(250u, last);
    EXPECT_EQ(2u, calls);
}

TEST_F(Lists, a_position_that_no_page_gave_is_refused)
{
    std::string after(600, 'x');
    Pb__ReadQueueList list = PB__READ_QUEUE_LIST__INIT;
    Pb__ReadQueueStatus status = PB__READ_QUEUE_STATUS__INIT;
    Pb__ReadTrace trace = PB__READ_TRACE__INIT;
    list.after = status.after = trace.after = bin(after);
    EXPECT_EQ(ERR_INVAL, s.read(METHOD_QUEUE_LIST, &list.base).status);
    EXPECT_EQ(ERR_INVAL, s.read(METHOD_QUEUE_STATUS, &status.base).status);
    EXPECT_EQ(ERR_INVAL, s.read(METHOD_TRACE, &trace.base).status);
}

} // namespace

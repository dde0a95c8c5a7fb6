/* Tenants' daily records, and the way of a shard's counts of mail into them. */
extern "C" {
#include "proto/base/calendar.h"
#include "proto/schema/audit.pb-c.h"
#include "storage/directory/usage_records.h"
#include "storage/mailbox/mail_counts.h"
#include "storage/outbox/outbox.h"
}

#include <random>

#include "tests/unit/storage/apply/shard.h"
#include "tests/unit/storage/directory/tenant_requests.h"

using namespace shard_test;
using namespace tenant_requests;
using Lines = std::vector<std::string>;

namespace
{

constexpr uint32_t kFirstDay = 32 * 700 - 1; /* the last of a block */

class UsageRecords : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        directory.level = s.level = LEVEL_USAGE_RECORDS;
        go_to(0);
        ASSERT_EQ(OK, run(directory, tenant_set("a")));
        a = tenant_of(directory, "a").id;
        ASSERT_EQ(OK, run(directory, domain_give("example.test", a)));
        ASSERT_EQ(OK, s.create_account(1));
        ASSERT_EQ(OK, s.create_account(2));
    }

    void TearDown() override
    {
        EXPECT_EQ("", directory.check() + s.check());
    }

    void go_to(uint32_t day)
    {
        directory.now_ms = s.now_ms = (kFirstDay + day) * DAY_MS;
    }

    /* "day tenant mailboxes bytes in", in pages of two. */
    Lines records(uint64_t tenant = 0)
    {
        Lines lines;
        Pb__ReadUsageRecords q = PB__READ_USAGE_RECORDS__INIT;
        q.tenant = tenant;
        q.last_day = UINT32_MAX;
        q.limit = 2;
        for (int i = 0, more = 1; i < 100 && more != 0; i++) {
            const Result r = directory.read(METHOD_USAGE_RECORDS, &q.base);
            auto page = UNPACK(Pb__ReadUsageRecordsResult, pb__read_usage_records_result, r);
            for (size_t k = 0; k < page->n_records; k++) {
                const Pb__UsageRecord *u = page->records[k];
                lines.push_back(std::to_string(u->day - kFirstDay) + " " + u->name + " " +
                                std::to_string(u->mailboxes) + " " + (u->measured ? std::to_string(u->bytes) : "-") +
                                " " + std::to_string(u->mail_in));
            }
            q.first_day = page->first_day;
            q.after_tenant = page->after_tenant;
            more = page->more;
        }
        return lines;
    }

    /* Ends the round, and gives the whole outbox. */
    static Request outbox_of(Shard &shard)
    {
        const std::string table = std::string(reinterpret_cast<char *>(shard.prefix), 5) + "Am";
        struct buf op;
        buf_init(&op, 1 << 20);
        EXPECT_EQ(OK, run(shard, {METHOD_MAIL_COUNTS_CLOSE, ""}));
        for (const auto &row : shard.rows(slice_make(table.data(), table.size()))) {
            EXPECT_EQ(OK, outbox_request_append(&op, slice_make(row.second.data(), row.second.size())));
        }
        Request r = {METHOD_MAIL_COUNTS_ADD, str(pb_bytes(buf_slice(&op)))};
        buf_fini(&op);
        return r;
    }

    Shard directory{0}, s{1};
    uint64_t a = 0;
};

TEST_F(UsageRecords, ADayHasTheMostUsersAndBytesAndMissedDaysAreFilledIn)
{
    for (const Request &r : {user_add("x@example.test"), user_add("y@example.test"), user_remove("x@example.test"),
                             usage_measure(a, 700), usage_measure(a, 500), usage_measure(a, 900, true)}) {
        ASSERT_EQ(OK, run(directory, r));
    }
    go_to(2);
    ASSERT_EQ(OK, run(directory, user_remove("y@example.test")));
    go_to(3);
    ASSERT_EQ(OK, run(directory, usage_measure(a, 0)));
    EXPECT_EQ((Lines{"0 a 2 700 0", "1 a 1 - 0", "2 a 1 - 0", "3 a 0 0 0"}), records());
}

TEST_F(UsageRecords, LateMailCountsForItsOwnDayAndTheOwnerOfThatTime)
{
    ASSERT_EQ(OK, s.deliver({1, 2, 77}, simple_mail(1)).status);
    go_to(1);
    ASSERT_EQ(OK, run(directory, tenant_set("b")));
    ASSERT_EQ(OK, run(directory, domain_give("example.test", tenant_of(directory, "b").id)));
    ASSERT_EQ(OK, run(directory, tenant_set("a", tenant_of(directory, "a").version, {}, true)));
    go_to(2);
    ASSERT_EQ(OK, s.deliver({1}, simple_mail(2)).status);
    ASSERT_EQ(OK, run(directory, outbox_of(s)));
    EXPECT_EQ((Lines{"0 a 0 - 2", "1 a 0 - 0", "1 b 0 - 0", "2 b 0 - 1"}), records());
    EXPECT_EQ((Lines{"0 a 0 - 2", "1 a 0 - 0"}), records(a));
}

TEST_F(UsageRecords, ALongRoundIsDividedAmongTheOwnersOfItsTime)
{
    int n = 0;
    const auto receive = [&](int messages) {
        for (int i = 0; i < messages; i++) {
            directory.now_ms = s.now_ms += 360000;
            ASSERT_EQ(OK, s.deliver({1}, simple_mail(n++)).status);
        }
        directory.now_ms = s.now_ms += 1000;
    };
    directory.level = s.level = LEVEL_LONG_ROUNDS;
    ASSERT_EQ(OK, run(directory, tenant_set("b")));
    const uint64_t b = tenant_of(directory, "b").id;
    receive(2);
    ASSERT_EQ(OK, run(directory, domain_give("example.test", 0)));
    ASSERT_EQ(OK, run(directory, tenant_set("a", tenant_of(directory, "a").version, {}, true)));
    receive(8);
    ASSERT_EQ(OK, run(directory, domain_give("example.test", b)));
    receive(4);
    ASSERT_EQ(OK, run(directory, domain_set("example.test", true)));
    ASSERT_EQ(OK, run(directory, domain_set("example.test")));
    receive(16);
    ASSERT_EQ(OK, run(directory, domain_set("example.test", true)));
    ASSERT_EQ(OK, run(directory, domain_give("example.test", b)));
    receive(1);
    go_to(1);
    const Request counts = outbox_of(s);
    EXPECT_EQ(LEVEL_LONG_ROUNDS, storage_op_level(counts.method, slice_make(counts.op.data(), counts.op.size())));
    for (int i = 0; i < 2; i++) {
        ASSERT_EQ(OK, run(directory, counts));
        EXPECT_EQ((Lines{"0 a 0 - 2", "0 b 0 - 5", "1 b 0 - 0"}), records());
    }
}

TEST_F(UsageRecords, EntriesBelowTheLevelOfLongRoundsWriteTheFormerRows)
{
    for (int i = 0; i < 2; i++) {
        s.now_ms += 360000;
        ASSERT_EQ(OK, s.deliver({1}, simple_mail(i)).status);
    }
    const Request counts = outbox_of(s);
    EXPECT_EQ(LEVEL_USAGE_RECORDS, storage_op_level(counts.method, slice_make(counts.op.data(), counts.op.size())));
    ASSERT_EQ(OK, run(directory, domain_set("nobodys.test")));
    ASSERT_EQ(OK, run(directory, domain_give("nobodys.test", a)));
    for (const auto &row : directory.state()) {
        EXPECT_NE(0u, row.first.find("dUo"));
    }
}

TEST_F(UsageRecords, RequestsThatAreLostRepeatedOrLateCountEachMessageOnce)
{
    std::mt19937 random(1);
    std::vector<Request> sent;
    for (int i = 0; i < 60; i++) {
        ASSERT_EQ(OK, s.deliver({1}, simple_mail(i)).status);
        sent.push_back(outbox_of(s));
        ASSERT_EQ(OK, run(directory, sent[random() % sent.size()]));
    }
    ASSERT_EQ(OK, run(directory, sent.back()));
    EXPECT_EQ(Lines{"0 a 0 - 60"}, records());
}

TEST_F(UsageRecords, AShardThatIsRestoredToAnEarlierTimeDoublesNothingAndCountsOn)
{
    Shard restored{1};
    restored.level = s.level;
    restored.now_ms = s.now_ms;
    ASSERT_EQ(OK, restored.create_account(1));
    ASSERT_EQ(OK, restored.deliver({1}, simple_mail(0)).status);
    for (int i = 0; i < 3; i++) {
        ASSERT_EQ(OK, s.deliver({1}, simple_mail(i)).status);
        ASSERT_EQ(OK, run(directory, outbox_of(s)));
    }
    restored.now_ms += 60000;
    ASSERT_EQ(OK, run(directory, outbox_of(restored)));
    ASSERT_EQ(OK, restored.deliver({1}, simple_mail(4)).status);
    ASSERT_EQ(OK, run(directory, outbox_of(restored)));
    EXPECT_EQ(Lines{"0 a 0 - 4"}, records());
}

TEST_F(UsageRecords, OnlyWholeBlocksOfEarlierDaysAreDropped)
{
    go_to(1);
    ASSERT_EQ(OK, run(directory, usage_measure(a, 1)));
    for (const uint32_t day : {0, 20, 20}) {
        Pb__OpAuditDrop drop = PB__OP_AUDIT_DROP__INIT;
        drop.kind = OUTBOX_MAIL_COUNTS;
        drop.before_ms = (kFirstDay + day) * DAY_MS + 1;
        ASSERT_EQ(OK, run(directory, request(METHOD_AUDIT_DROP, drop)));
        EXPECT_EQ(day == 0 ? 2u : 1u, records().size());
    }
}

TEST_F(UsageRecords, EntriesOfTheLevelBeforeWriteNone)
{
    directory.level = s.level = LEVEL_USAGE_RECORDS - 1;
    ASSERT_EQ(OK, run(directory, tenant_set("b")));
    ASSERT_EQ(OK, run(directory, user_add("x@example.test")));
    ASSERT_EQ(OK, s.deliver({1}, simple_mail(1)).status);
    s.level = LEVEL_USAGE_RECORDS;
    EXPECT_EQ("", outbox_of(s).op);
    EXPECT_EQ(Lines{"0 a 0 - 0"}, records());
}

} // namespace

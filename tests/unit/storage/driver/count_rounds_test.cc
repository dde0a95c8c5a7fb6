/* How often a shard sends its counts of mail to the directory. */
extern "C" {
#include "proto/base/calendar.h"
#include "storage/driver/count_rounds.h"
#include "storage/mailbox/mail_counts.h"
#include "storage/outbox/outbox.h"
}

#include <random>

#include "tests/unit/storage/apply/shard.h"

using namespace shard_test;

namespace
{

constexpr uint64_t kMinuteMs = 60 * 1000;
constexpr uint64_t kMidnightMs = 20000 * DAY_MS;

class CountRounds : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        s.level = LEVEL_LONG_ROUNDS;
        s.now_ms = kMidnightMs + 60 * kMinuteMs;
    }

    void TearDown() override
    {
        EXPECT_EQ("", s.check());
    }

    void write(const std::function<void(const struct store *)> &f)
    {
        struct store st = {};
        ASSERT_EQ(OK, kv_begin(s.kv, true, &st.t));
        memcpy(st.prefix, s.prefix, sizeof(st.prefix));
        f(&st);
        ASSERT_EQ(OK, kv_commit(st.t));
    }

    /* Each message is for one of so many domains. */
    void receive(unsigned messages, unsigned domains)
    {
        write([&](const struct store *st) {
            for (unsigned i = 0; i < messages; i++) {
                const std::string user = "u@customer" + std::to_string(random() % domains) + ".test";
                ASSERT_EQ(OK, mail_counts_add(st, slice_str(user.c_str()), MAIL_IN, s.now_ms, s.level));
            }
        });
        received += messages;
    }

    /* Does what the leader does every five minutes, and returns the number of counts that it has sent. */
    uint64_t look(uint32_t shards)
    {
        const struct count_rounds rounds = {{shards}, shards, 60 * kMinuteMs};
        struct count_round round = {};
        write([&](const struct store *st) { ASSERT_EQ(OK, count_rounds_next(&rounds, st, s.now_ms, &round)); });
        Pb__OpMailCountsClose op = PB__OP_MAIL_COUNTS_CLOSE__INIT;
        op.next_ms = round.next_ms;
        for (uint64_t moved = 0; moved < round.counts; moved += MAIL_COUNTS_CLOSE_MAX) {
            EXPECT_EQ(OK, s.apply(METHOD_MAIL_COUNTS_CLOSE, &op.base, 0).status);
        }
        return round.counts;
    }

    struct Outbox {
        uint64_t rows = 0, bytes = 0, counts = 0;
        std::map<uint64_t, uint64_t> mail; /* by day */
    };

    Outbox outbox()
    {
        Outbox all;
        const std::string table = std::string(reinterpret_cast<char *>(s.prefix), 5) + "Am";
        for (const auto &stored : s.rows(slice_make(table.data(), table.size()))) {
            Result value;
            value.bytes = stored.second;
            auto row = UNPACK(Pb__MailCounts, pb__mail_counts, value);
            all.rows++;
            all.bytes += stored.second.size();
            all.counts += row->n_counts;
            for (size_t i = 0; i < row->n_counts; i++) {
                for (size_t k = 0; k < mail_count_periods(row->counts[i]); k++) {
                    const struct mail_count_period period = mail_count_period_at(row->counts[i], k);
                    all.mail[period.first_ms / DAY_MS] += period.mail_in;
                }
            }
        }
        return all;
    }

    Shard s{1};
    std::mt19937 random{1};
    uint64_t received = 0;
};

/* The last shard of the largest cluster in sizing.md: 667 users, each in another domain, get 30 messages per day. */
TEST_F(CountRounds, TenMillionUsersCauseFewCountsAndEachDayIsCompleteByOneOClock)
{
    std::map<uint64_t, uint64_t> by_day;
    for (uint64_t day = 20000; day < 20002; day++) {
        for (int i = 0; i < 288; i++) {
            receive(70, 667);
            by_day[s.now_ms / DAY_MS] += 70;
            look(15000);
            s.now_ms += 5 * kMinuteMs;
        }
        EXPECT_EQ(by_day[day], outbox().mail[day]);
    }
    const Outbox sent = outbox();
    std::cout << received << " messages, " << sent.counts << " counts, " << sent.rows << " rows, " << sent.bytes
              << " bytes\n";
    EXPECT_LT(sent.counts, received / 10);
}

TEST_F(CountRounds, ASmallClusterSendsItsCountsEveryFiveMinutes)
{
    for (int i = 0; i < 3; i++) {
        receive(300, 400);
        EXPECT_GT(look(64), 0u);
        s.now_ms += 5 * kMinuteMs;
    }
}

/* Otherwise a restored shard could go on counting in a round that the directory has already taken. */
TEST_F(CountRounds, LaterMailDoesNotPostponeTheEndOfARound)
{
    receive(200, 24);
    ASSERT_EQ(24u, look(15000));
    receive(3000, 2000);
    s.now_ms += 59 * kMinuteMs;
    EXPECT_EQ(0u, look(15000));
    s.now_ms += kMinuteMs;
    EXPECT_GT(look(15000), uint64_t{MAIL_COUNTS_CLOSE_MAX});
    EXPECT_EQ(received, outbox().mail[20000]);
}

TEST_F(CountRounds, CountsThatALeaderHasLeftOverStayDue)
{
    Pb__OpMailCountsClose op = PB__OP_MAIL_COUNTS_CLOSE__INIT;
    op.next_ms = s.now_ms + 60 * kMinuteMs;
    receive(3000, 2000);
    ASSERT_EQ(OK, s.apply(METHOD_MAIL_COUNTS_CLOSE, &op.base, 0).status);
    EXPECT_GT(look(15000), 0u);
    EXPECT_EQ(received, outbox().mail[20000]);
}

TEST_F(CountRounds, AWaitThatAWrongClockHasStoredIsIgnored)
{
    s.now_ms += DAY_MS;
    receive(100, 100);
    look(15000);
    s.now_ms -= DAY_MS;
    receive(1, 1);
    EXPECT_EQ(1u, look(15000));
}

TEST_F(CountRounds, ABusyDomainLosesNoMessageInADayOfFullPeriods)
{
    s.now_ms = kMidnightMs;
    receive(UINT16_MAX + 2, 1);
    for (int i = 0; i < 288; i++) {
        receive(20, 3);
        s.now_ms += 5 * kMinuteMs;
    }
    EXPECT_EQ(3u, look(1));
    EXPECT_EQ(received, outbox().mail[20000]);
}

} // namespace

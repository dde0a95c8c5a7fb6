/* Splits that meet an account whose fence takes too long. */
extern "C" {
#include "storage/driver/splitter.h"
#include "storage/mailbox/fence_timeouts.h"
}

#include "tests/unit/storage/apply/move_rig.h"

using namespace move_test;

namespace
{

constexpr uint64_t kLargest = 13;
constexpr uint64_t kHourMs = 3600 * 1000;

/* The split is to move Alice and Bob. Each of Alice's fences times out while `slow` is set. */
class Splitter : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        r.one.level = r.two.level = r.directory.level = LEVEL_LEFT_BEHIND;
        ASSERT_EQ(OK, r.one.create_account(kLargest));
        ASSERT_EQ(OK, r.one.append(kLargest, "INBOX", simple_mail(0, std::string(50000, 'x'))).status);
        for (int i = 0; i < 6; i++) {
            ASSERT_EQ(OK, r.one.append(kAlice, "INBOX", simple_mail(i)).status);
        }
        r.before = [this](const struct mover_request &q) {
            if (slow && q.method == METHOD_ARRIVE_ROWS && r.mover.account.v == kAlice) {
                r.one.now_ms += MOVER_FENCE_MS_MAX + 1;
            }
            return true;
        };
    }

    void TearDown() override
    {
        EXPECT_EQ("", r.one.check() + r.two.check());
    }

    void move(uint64_t account, uint32_t from = 1, uint32_t to = 2)
    {
        ASSERT_EQ(OK, r.start(account, from, to));
        ASSERT_TRUE(r.run());
        r.shard(to).purge_all();
        r.shard(from).purge_all();
        attempts += account == kAlice;
    }

    /* Whether the split ends within 100 hours. Each hour has a new splitter, as after a change of leaders. */
    bool split_ends()
    {
        const struct dir_split split = {{1}, {2}, 1, kLargest, kLargest};
        struct splitter_step step = {};
        for (uint64_t hour = 0; hour < 100 && step.state != SPLITTER_OVER && !HasFailure(); hour++) {
            struct splitter sp;
            splitter_init(&sp, &split);
            EXPECT_EQ(OK,
                      r.with(1, [&](const struct store *s) { return splitter_next(&sp, s, hour * kHourMs, &step); }));
            for (size_t i = 0; i < step.n; i++) {
                move(step.accounts[i].v);
            }
        }
        return step.state == SPLITTER_OVER;
    }

    enum err halve()
    {
        return r.with(1, [](const struct store *s) {
            struct shard_size size;
            struct dir_split half;
            EXPECT_EQ(OK, shard_size_get(s, &size));
            return splitter_halve(s, {1}, &size, &half);
        });
    }

    std::vector<uint64_t> left_behind(uint32_t shard = 1)
    {
        struct shard_remaining left = {};
        EXPECT_EQ(OK, r.with(shard, [&](const struct store *s) { return shard_size_remaining(s, 1, 99, 0, &left); }));
        return {left.left_behind, left.left_behind + left.n_left_behind};
    }

    Rig r;
    bool slow = true;
    int attempts = 0;
};

TEST_F(Splitter, ASplitLeavesTheAccountBehindAndTheShardIsNotSplitAgain)
{
    EXPECT_EQ(OK, halve());
    EXPECT_TRUE(split_ends());
    EXPECT_EQ(FENCE_TIMEOUTS_SMALL_MAX, attempts);
    EXPECT_EQ(uint32_t(ACCOUNT_LIVE), r.account_state(1, kAlice));
    EXPECT_EQ(uint32_t(ACCOUNT_LIVE), r.account_state(2, kBob));
    EXPECT_EQ(std::vector<uint64_t>{kAlice}, left_behind());
    EXPECT_EQ(ERR_NOTFOUND, halve());
    EXPECT_TRUE(split_ends());
    EXPECT_EQ(FENCE_TIMEOUTS_SMALL_MAX, attempts);
}

TEST_F(Splitter, AnAccountThatHasLostMoreThanHalfOfItsMessagesMovesAgain)
{
    ASSERT_TRUE(split_ends());
    slow = false;
    ASSERT_EQ(OK, r.one.expunge(kAlice, r.one.mailbox_id(kAlice, "INBOX"), uids({1})).status);
    EXPECT_EQ(ERR_NOTFOUND, halve());
    ASSERT_EQ(OK, r.one.expunge(kAlice, r.one.mailbox_id(kAlice, "INBOX"), uids({2, 3, 4})).status);
    EXPECT_EQ(OK, halve());
    EXPECT_TRUE(split_ends());
    EXPECT_EQ(uint32_t(ACCOUNT_LIVE), r.account_state(2, kAlice));
}

TEST_F(Splitter, TheOperatorCanStillMoveTheAccountAndItsTimeoutsAreForgotten)
{
    ASSERT_TRUE(split_ends());
    slow = false;
    move(kAlice);
    ASSERT_EQ(uint32_t(ACCOUNT_LIVE), r.account_state(2, kAlice));
    EXPECT_TRUE(left_behind(2).empty());
    move(kAlice, 2, 1);
    ASSERT_EQ(uint32_t(ACCOUNT_LIVE), r.account_state(1, kAlice));
    EXPECT_TRUE(left_behind().empty());
}

TEST_F(Splitter, EntriesOfTheLevelBeforeRecordNoTimeout)
{
    r.one.level = r.two.level = r.directory.level = LEVEL_LEFT_BEHIND - 1;
    EXPECT_FALSE(split_ends());
    for (const auto &row : r.rows_of(1)) {
        EXPECT_NE(ACCOUNT_FENCE_TIMEOUTS, row.first[9]);
    }
}

} // namespace

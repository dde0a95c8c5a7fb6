extern "C" {
#include "proto/rpc/hint_filter.h"
}

#include <gtest/gtest.h>

#include <vector>

namespace
{

constexpr uint64_t TOKEN = 77;
constexpr size_t REGISTRATIONS_MAX = 3;

class HintFilter : public testing::Test
{
  protected:
    void SetUp() override
    {
        hint_filter_init(&filter, REGISTRATIONS_MAX);
        hint_filter_add(&filter, &frontend, TOKEN);
        hint_filter_add(&filter, &other, TOKEN + 1);
    }
    void TearDown() override
    {
        hint_filter_remove(&filter, &frontend);
        hint_filter_remove(&filter, &other);
        EXPECT_EQ(filter.registrations.count, 0u);
        hint_filter_fini(&filter);
    }
    void watch(const std::vector<uint64_t> &accounts, uint64_t now_ms = 0)
    {
        hint_filter_watch(&filter, TOKEN, accounts.data(), accounts.size(), now_ms);
    }
    /* Account 0 stands for the heartbeat of a shard. */
    bool receives(struct hint_subscriber *s, uint64_t account)
    {
        const struct rpc_hint h = {{1}, 9, 1, {account}, {0}, 0, {}};
        struct rpc_hint passed;
        return hint_filter_pass(&filter, s, &h, &passed);
    }
    struct rpc_hint heartbeat(struct hint_subscriber *s, uint64_t count)
    {
        const struct rpc_hint h = {{RPC_HINT_SHARD_ALL}, 9, count, {0}, {0}, 0, {}};
        struct rpc_hint passed = {};
        EXPECT_TRUE(hint_filter_pass(&filter, s, &h, &passed));
        return passed;
    }
    struct hint_filter filter;
    struct hint_subscriber frontend = {};
    struct hint_subscriber other = {};
};

TEST_F(HintFilter, ASubscriberThatNeverUsesItsTokenGetsEverything)
{
    watch({5});
    EXPECT_TRUE(receives(&other, 6));
    EXPECT_TRUE(receives(&other, 0));
    const struct rpc_hint h = heartbeat(&other, 40);
    EXPECT_EQ(h.seq, 40u);
    EXPECT_EQ(h.modseq, TOKEN + 1);
    EXPECT_EQ(h.mailbox.v, 0u);
}

TEST_F(HintFilter, TheHeartbeatCountsOnlyTheHintsThatWereSent)
{
    EXPECT_EQ(heartbeat(&frontend, 40).seq, 40u);
    EXPECT_TRUE(receives(&frontend, 6));
    watch({5});
    EXPECT_TRUE(receives(&frontend, 5));
    EXPECT_FALSE(receives(&frontend, 6));
    EXPECT_FALSE(receives(&frontend, 0));
    const struct rpc_hint h = heartbeat(&frontend, 43);
    EXPECT_EQ(h.seq, 42u);
    EXPECT_EQ(h.mailbox.v, uint64_t{RPC_HINT_FILTERED});
}

TEST_F(HintFilter, AnUnknownTokenChangesNothing)
{
    const uint64_t account = 5;
    hint_filter_watch(&filter, TOKEN + 2, &account, 1, 0);
    EXPECT_EQ(filter.registrations.count, 0u);
    EXPECT_TRUE(receives(&frontend, 6));
}

TEST_F(HintFilter, ASubscriberThatExceedsTheLimitGetsEverythingAgain)
{
    watch({1, 2, 3, 3});
    EXPECT_FALSE(receives(&frontend, 9));
    watch({4});
    watch({1});
    EXPECT_TRUE(receives(&frontend, 9));
    EXPECT_EQ(heartbeat(&frontend, 40).modseq, 0u);
    EXPECT_EQ(filter.registrations.count, 0u);
}

TEST_F(HintFilter, ARegistrationEndsOnlyAfterAnUnansweredRequestToRenewIt)
{
    struct rpc_hint h;
    watch({5, 6});
    EXPECT_EQ(hint_filter_expire(&filter, HINT_FILTER_RENEW_MS - 1, &h), nullptr);
    for (const uint64_t account : {5u, 6u}) {
        ASSERT_EQ(hint_filter_expire(&filter, HINT_FILTER_RENEW_MS, &h), &frontend);
        EXPECT_EQ(h.account.v, account);
        EXPECT_EQ(h.modseq, 0u);
    }
    EXPECT_EQ(heartbeat(&frontend, 40).seq, 2u);
    watch({5}, HINT_FILTER_RENEW_MS);
    EXPECT_EQ(hint_filter_expire(&filter, HINT_FILTER_RENEW_MS + HINT_FILTER_GRACE_MS - 1, &h), nullptr);
    EXPECT_TRUE(receives(&frontend, 6));
    EXPECT_EQ(hint_filter_expire(&filter, HINT_FILTER_RENEW_MS + HINT_FILTER_GRACE_MS, &h), nullptr);
    EXPECT_TRUE(receives(&frontend, 5));
    EXPECT_FALSE(receives(&frontend, 6));
}

} // namespace

extern "C" {
#include "frontend/auth/auth_limits.h"
}

#include <gtest/gtest.h>

#include <string>

namespace
{

class AuthLimits : public ::testing::Test
{
  protected:
    struct auth_limits *l = nullptr;
    uint64_t now = 1000;

    void open(uint32_t per_ip, uint32_t per_user, const char *trusted = "", uint32_t network_factor = 0)
    {
        struct buf why;
        buf_init(&why, 1000);
        const struct auth_limits_config cfg = {per_ip, per_user, trusted, network_factor};
        ASSERT_EQ(OK, auth_limits_open(&cfg, &l, &why));
        buf_fini(&why);
    }
    static struct auth_who who(const std::string &user, const char *ip)
    {
        struct auth_who w = {slice_make(user.data(), user.size()), {}, false};
        EXPECT_EQ(OK, network_address_parse(slice_str(ip), &w.address));
        return w;
    }
    bool closed(const std::string &user, const char *ip)
    {
        struct auth_who w = who(user, ip);
        return auth_limits_closed(l, &w, now);
    }
    void fail(const std::string &user, const char *ip, int times = 1)
    {
        for (int i = 0; i < times; i++) {
            struct auth_who w = who(user, ip);
            auth_limits_failed(l, &w, now);
            auth_limits_failed(l, &w, now); /* counts once */
        }
    }
    void pass(const std::string &user, const char *ip)
    {
        struct auth_who w = who(user, ip);
        auth_limits_passed(l, &w, now);
    }
    void TearDown() override
    {
        auth_limits_close(l);
    }
};

} // namespace

TEST_F(AuthLimits, ANetworkHasALimitButNotForKnownPairsAndTrustedAddresses)
{
    open(2, 20, "2001:db8:0:9::/64", 2);
    pass("alice", "2001:db8:0:3::1");
    fail("bob", "2001:db8:0:1::1", 2);
    EXPECT_FALSE(closed("carol", "2001:db8:0:3::1"));
    fail("bob", "2001:db8:0:2::1", 2);
    EXPECT_TRUE(closed("carol", "2001:db8:0:3::1"));
    EXPECT_FALSE(closed("carol", "2001:db8:1::1"));
    EXPECT_FALSE(closed("carol", "2001:db8:0:9::1"));
    EXPECT_FALSE(closed("alice", "2001:db8:0:3::1"));
}

TEST_F(AuthLimits, ACountEndsWithItsMinuteAndOutlivesAStormOfSmallOnes)
{
    open(1, 1);
    counters *c = auth_limits_counters(l);
    const count heavy = {1, 3200, COUNT_MINUTE_MS};
    count_update due[16];
    for (int i = 0; i < 99; i++) {
        counters_add(c, &heavy, now);
    }
    for (count once = {2, 3200, COUNT_MINUTE_MS}; once.key < 500000; once.key++) {
        counters_add(c, &once, now);
    }
    EXPECT_EQ(0u, counters_take_due(c, now, due, 16)) << "none has a 32nd of its limit";
    EXPECT_EQ(100u, counters_add(c, &heavy, now));
    ASSERT_EQ(1u, counters_take_due(c, now + 500, due, 16));
    EXPECT_EQ(59500u, due[0].keep_ms);
    EXPECT_EQ(0u, counters_take_due(c, now + 1000, due, 16));
    EXPECT_EQ(1u, counters_take_due(c, now + 4000, due, 16)) << "for a new leader";
    counters_heard(c, 1, 7, now + 4000);
    EXPECT_EQ(107u, counters_get(c, 1, now + 5000));
    EXPECT_EQ(100u, counters_get(c, 1, now + 59999)) << "storage is away";
    EXPECT_EQ(0u, counters_get(c, 1, now + 60000));
}

TEST_F(AuthLimits, OnePasswordTriedOnManyUsersMeetsTheLimitOfTheAddress)
{
    open(60, 20);
    int tried = 0;
    while (tried < 100000 && !closed("u" + std::to_string(tried), "192.0.2.1")) {
        fail("u" + std::to_string(tried++), "192.0.2.1");
    }
    EXPECT_EQ(60, tried);
    EXPECT_FALSE(closed("u1", "192.0.2.2"));
}

TEST_F(AuthLimits, ManyPasswordsTriedOnOneUserMeetTheLimitOfTheUserFromWhereverTheyCome)
{
    open(60, 20);
    for (int i = 0; i < 20; i++) {
        EXPECT_FALSE(closed("alice", "198.51.100.7"));
        fail("alice", ("192.0.2." + std::to_string(i)).c_str());
    }
    EXPECT_TRUE(closed("alice", "198.51.100.7"));
    EXPECT_FALSE(closed("bob", "198.51.100.7"));
}

TEST_F(AuthLimits, WhoIsKnownAtAnAddressIsNotLockedOutByOthersThere)
{
    open(60, 20);
    pass("alice", "192.0.2.1");
    fail("bob", "192.0.2.1", 30);
    fail("carol", "192.0.2.1", 30);
    fail("alice", "198.51.100.7", 30);
    EXPECT_FALSE(closed("alice", "192.0.2.1"));
    EXPECT_TRUE(closed("dave", "192.0.2.1"));
    EXPECT_TRUE(closed("alice", "192.0.2.2"));
}

TEST_F(AuthLimits, AKnownPairAnswersForItsOwnFailuresAndNobodyElseDoes)
{
    open(10, 20);
    pass("alice", "192.0.2.1");
    fail("alice", "192.0.2.1", 20); /* a phone with the old password */
    EXPECT_TRUE(closed("alice", "192.0.2.1"));
    EXPECT_FALSE(closed("alice", "198.51.100.7"));
    EXPECT_FALSE(closed("bob", "192.0.2.1"));
    now += 60000;
    EXPECT_FALSE(closed("alice", "192.0.2.1"));
    now += UINT64_C(7) * 24 * 3600 * 1000;
    fail("bob", "192.0.2.1", 10);
    EXPECT_TRUE(closed("alice", "192.0.2.1")) << "known for a week";
}

TEST_F(AuthLimits, ATrustedNetworkHasNoLimitByAddressButUsersHaveTheirs)
{
    open(10, 20, "10.0.0.0/8");
    for (int i = 0; i < 100; i++) {
        fail("u" + std::to_string(i), "10.1.2.3");
    }
    EXPECT_FALSE(closed("new", "10.1.2.3"));
    fail("alice", "10.1.2.3", 20);
    EXPECT_TRUE(closed("alice", "10.1.2.3"));
    EXPECT_FALSE(closed("new", "192.0.2.1"));
}

TEST_F(AuthLimits, FiftyThousandKnownPairsDoNotForgetEachOther)
{
    open(1, 20);
    for (int i = 0; i < 50000; i++) {
        pass("u" + std::to_string(i), "192.0.2.1");
    }
    fail("x", "192.0.2.1");
    int forgotten = 0;
    for (int i = 0; i < 50000; i++) {
        forgotten += closed("u" + std::to_string(i), "192.0.2.1");
    }
    EXPECT_LT(forgotten, 50);
}

TEST_F(AuthLimits, ABadListOfNetworksIsRefusedWithItsReason)
{
    struct buf why;
    buf_init(&why, 1000);
    const struct auth_limits_config cfg = {1, 1, "10.0.0.0/99", 0};
    EXPECT_EQ(ERR_INVAL, auth_limits_open(&cfg, &l, &why));
    EXPECT_GT(why.len, 0u);
    buf_fini(&why);
}

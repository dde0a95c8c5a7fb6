#include <gtest/gtest.h>

extern "C" {
#include "deploy/admin/webhooks/policy.h"
}

namespace
{

bool may_reach(const char *allowed, const char *address, bool tls = true)
{
    struct networks networks;
    struct ip ip;
    struct buf why;
    buf_init(&why, 1024);
    EXPECT_EQ(OK, networks_parse(allowed, &networks, &why));
    EXPECT_EQ(OK, ip_parse(slice_str(address), &ip));
    buf_fini(&why);
    return webhook_may_reach(&networks, &ip, tls);
}

TEST(WebhookPolicy, an_address_that_is_not_public_needs_its_own_network_allowed)
{
    for (const char *address :
         {"0.0.0.0", "10.0.8.1", "100.64.0.1", "127.0.0.2", "169.254.1.1", "172.31.0.1", "192.168.0.1", "224.0.0.1",
          "::", "::1", "fe80::1", "fd00::1", "::ffff:10.0.8.1", "64:ff9b::a00:801", "2002:a00:801::"}) {
        EXPECT_FALSE(may_reach("", address)) << address;
        EXPECT_FALSE(may_reach("10.0.7.0/24, 127.0.0.1", address)) << address;
        EXPECT_TRUE(may_reach(address, address, false)) << address;
    }
}

TEST(WebhookPolicy, a_public_address_needs_tls)
{
    for (const char *address : {"192.0.2.1", "2001:db8::1"}) {
        EXPECT_TRUE(may_reach("", address));
        EXPECT_FALSE(may_reach("10.0.7.0/24", address, false));
    }
}

TEST(WebhookPolicy, pauses_grow_to_four_hours_until_they_fill_the_time)
{
    constexpr uint64_t hour_ms = 3600000, total_ms = 72 * hour_ms;
    uint64_t sum_ms = 0;
    for (uint32_t attempts = 1; attempts < 100; attempts++) {
        sum_ms += webhook_retry_ms(attempts, total_ms);
    }
    EXPECT_GE(sum_ms, total_ms);
    EXPECT_LT(sum_ms, total_ms + 4 * hour_ms);
    EXPECT_EQ(2000u, webhook_retry_ms(1, total_ms));
    EXPECT_EQ(4 * hour_ms, webhook_retry_ms(20, total_ms));
    EXPECT_EQ(0u, webhook_retry_ms(UINT32_MAX, total_ms));
    EXPECT_EQ(0u, webhook_retry_ms(1, 0));
}

TEST(WebhookPolicy, an_overload_pause_doubles_or_follows_retry_after_and_is_bounded)
{
    EXPECT_EQ(2000u, webhook_pause_ms(0, 0));
    EXPECT_EQ(4000u, webhook_pause_ms(1, 0));
    EXPECT_EQ(256000u, webhook_pause_ms(UINT32_MAX, 0));
    EXPECT_EQ(1000u, webhook_pause_ms(5, 1000));
    EXPECT_EQ(4 * 3600000u, webhook_pause_ms(0, UINT64_MAX));
    EXPECT_FALSE(webhook_is_overloaded(500));
}

TEST(WebhookPolicy, jitter_adds_at_most_a_tenth_and_revives_no_event_that_is_given_up)
{
    EXPECT_EQ(2200u, webhook_jitter_ms(2000, 200));
    EXPECT_EQ(2000u, webhook_jitter_ms(2000, 201));
    EXPECT_EQ(0u, webhook_jitter_ms(0, UINT64_MAX));
}

} // namespace

/* The tables and rules of abuse control, without storage. tests/e2e/abuse_e2e.py has the whole. */
#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "frontend/abuse/abuse_internal.h"
#include "frontend/dns/reverse.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
}

/* The clock of records can be put forward. */
static int64_t later_ms;
extern "C" uint64_t backend_wall_ms(const backend *)
{
    return clock_wall_ms(clock_system()) + static_cast<uint64_t>(later_ms);
}

namespace
{

constexpr int64_t kHour = COUNT_HOUR_MS;
constexpr int64_t kDay = 24 * kHour;

network_address address(const std::string &text)
{
    network_address a;
    EXPECT_EQ(OK, network_address_parse(slice_str(text.c_str()), &a));
    return a;
}

class Abuse : public ::testing::Test
{
  protected:
    void SetUp() override
    {
        log_set_level(LOG_LEVEL_ERROR);
        g.cfg.greylist_delay_ms = 60000;
        ASSERT_EQ(OK, counters_new(&g.counters));
        ASSERT_EQ(OK, client_records_new(&g.records));
        pass(0);
    }
    void TearDown() override
    {
        counters_free(g.counters);
        client_records_free(g.records);
    }
    void pass(int64_t ms)
    {
        later_ms += ms;
        client_records_set_current(g.records, backend_wall_ms(nullptr));
    }
    bool good(const std::string &ip)
    {
        network_address a = address(ip);
        return abuse_is_allowlisted(&g, &a);
    }
    void mail(const std::string &ip, int good, int junk = 0)
    {
        network_address a = address(ip);
        for (int i = 0; i < good; i++) {
            abuse_count_ham(&g, &a, true);
        }
        for (int i = 0; i < junk; i++) {
            abuse_count_junk(&g, &a);
        }
    }
    bool passes(const std::string &ip, const std::string &to = "a@b.test")
    {
        network_address a = address(ip);
        const abuse_greylist_attempt attempt = {&a, "s@s.test", to.c_str(), nullptr, ""};
        return abuse_greylist_passes(&g, &attempt);
    }
    size_t unsent(client_record_kind kind)
    {
        client_record first;
        return client_records_unsent(g.records, kind, &first, 1);
    }
    abuse g = {};
};

TEST_F(Abuse, AGoodSenderCostsOneNoteAWeekAndIsForgottenAfterFive)
{
    mail("2001:db8::1", 100);
    EXPECT_TRUE(good("2001:db8::2"));
    EXPECT_FALSE(good("2001:db8:0:1::1"));
    EXPECT_EQ(1u, unsent(CLIENT_RECORD_ALLOWLIST));
    pass(8 * kDay);
    mail("2001:db8::1", 100);
    EXPECT_EQ(2u, unsent(CLIENT_RECORD_ALLOWLIST));
    pass(34 * kDay);
    EXPECT_TRUE(good("2001:db8::1"));
    pass(2 * kDay);
    EXPECT_FALSE(good("2001:db8::1"));
}

TEST_F(Abuse, AClientThatSendsMostlyJunkLeavesTheAllowlistForAnHour)
{
    mail("192.0.2.1", 10, 10);
    mail("192.0.2.2", 1, 2);
    EXPECT_TRUE(good("192.0.2.1") && good("192.0.2.2"));
    mail("192.0.2.2", 0, 1);
    EXPECT_FALSE(good("192.0.2.2"));
    mail("192.0.2.2", 10);
    EXPECT_FALSE(good("192.0.2.2"));
    pass(kHour);
    mail("192.0.2.2", 1);
    EXPECT_TRUE(good("192.0.2.2"));
}

TEST_F(Abuse, ARetryPassesBetweenTheDelayAndADay)
{
    EXPECT_FALSE(passes("192.0.2.1") || passes("198.51.100.1"));
    pass(30000);
    EXPECT_FALSE(passes("192.0.2.1"));
    pass(30000);
    EXPECT_FALSE(passes("192.0.2.1", "other@b.test"));
    EXPECT_TRUE(passes("192.0.2.9", "A@B.test") && good("192.0.2.9"));
    pass(kDay);
    EXPECT_FALSE(passes("198.51.100.1"));
}

TEST_F(Abuse, OneNetworkCannotUseUpTheRoomForNotes)
{
    for (int i = 0; i < 5000; i++) {
        std::string ip = "2001:db8:0:" + std::to_string(i) + "::1";
        ASSERT_FALSE(passes(ip, std::to_string(i)));
        mail(ip, 1);
    }
    EXPECT_EQ(256u, unsent(CLIENT_RECORD_GREYLIST));
    EXPECT_EQ(256u, unsent(CLIENT_RECORD_ALLOWLIST));
}

TEST_F(Abuse, OneAddressCannotKeepTheAttemptsOfItsNeighboursFromBeingRemembered)
{
    for (int i = 0; i < 5000; i++) {
        ASSERT_FALSE(passes("192.0.2.66", std::to_string(i)));
    }
    EXPECT_FALSE(passes("192.0.2.1"));
    pass(60000);
    EXPECT_TRUE(passes("192.0.2.1"));
}

TEST_F(Abuse, WhoHasPassedOnceIsNotGreylistedForTheRestOfItsSession)
{
    EXPECT_FALSE(passes("192.0.2.1"));
    pass(60000);
    EXPECT_TRUE(passes("192.0.2.1"));
    EXPECT_TRUE(passes("192.0.2.1", "other@b.test"));
}

TEST_F(Abuse, NobodyWaitsForAClockThatWasAheadOnce)
{
    client_record first;
    EXPECT_FALSE(passes("192.0.2.1"));
    ASSERT_EQ(1u, client_records_unsent(g.records, CLIENT_RECORD_GREYLIST, &first, 1));
    first.at_ms += 5000;
    client_records_learn(g.records, CLIENT_RECORD_GREYLIST, first);
    EXPECT_FALSE(passes("192.0.2.1")) << "clocks may differ a little";
    first.at_ms += 365 * kDay;
    client_records_learn(g.records, CLIENT_RECORD_GREYLIST, first);
    EXPECT_TRUE(passes("192.0.2.1"));
}

TEST_F(Abuse, NobodyIsGreylistedWhileStorageIsAway)
{
    later_ms += 6000;
    EXPECT_TRUE(passes("192.0.2.1"));
    EXPECT_FALSE(good("192.0.2.1"));
}

TEST_F(Abuse, AStormFromManyNetworksIsDeferredAndDisplacesNoGoodSender)
{
    mail("192.0.2.1", 1);
    for (int i = 0; i < 5000; i++) {
        ASSERT_FALSE(passes("2001:db8:" + std::to_string(i) + "::1"));
    }
    EXPECT_EQ(size_t{CLIENT_RECORDS_UNSENT_MAX}, unsent(CLIENT_RECORD_GREYLIST));
    pass(60000);
    EXPECT_TRUE(passes("2001:db8:4999::1"));
    EXPECT_TRUE(good("192.0.2.1"));
}

TEST(DnsLists, WhatIsNoListIsRefused)
{
    dnsbl_set lists;
    SCOPED_BUF(why, 10000);
    ASSERT_EQ(OK, dnsbl_set_parse(" a.test , b.test=127.0.0.2 - 127.0.1.9 * -4,, c.test=127.0.0.3", &lists, &why));
    ASSERT_EQ(3u, lists.n);
    EXPECT_EQ(1, lists.list[0].weight);
    EXPECT_EQ(-4, lists.list[1].weight);
    EXPECT_EQ(0x7f000109u, lists.list[1].last);
    EXPECT_EQ(0x7f000003u, lists.list[2].last);
    for (const char *text :
         {"a.test b.test", "a.test*", "a.test*1001", "a.test=", "*2", "a.test=10.0.0.1", "a.test=::1",
          "a.test=127.0.0.3-127.0.0.2", "a.test=127.255.255.254", "a.test*2=127.0.0.2"}) {
        EXPECT_EQ(ERR_INVAL, dnsbl_set_parse(text, &lists, &why)) << text;
    }
    EXPECT_EQ(ERR_LIMIT, dnsbl_set_parse("a,b,c,d,e,f,g,h,i,j,k,l,m,n,o,p,q", &lists, &why));
}

TEST(DnsLists, AnIpv6AddressIsAskedForByItsNibbles)
{
    char name[DNS_NAME_BYTES_MAX + 1];
    struct ip a = {};
    ASSERT_EQ(OK, ip_parse(slice_str("2001:db8:1:2:3:4:567:89ab"), &a)); /* RFC 5782, 2.4 */
    EXPECT_STREQ("b.a.9.8.7.6.5.0.4.0.0.0.3.0.0.0.2.0.0.0.1.0.0.0.8.b.d.0.1.0.0.2.ugly.example.com",
                 dns_reverse_name(&a, slice_str("ugly.example.com"), name));
}

} // namespace

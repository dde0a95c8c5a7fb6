extern "C" {
#include "proto/base/networks.h"
}

#include <gtest/gtest.h>

#include <string>

namespace
{

class Networks : public ::testing::Test
{
  protected:
    struct networks list = {};
    std::string why;

    enum err parse(const char *text)
    {
        struct buf b;
        buf_init(&b, 1000);
        enum err e = networks_parse(text, &list, &b);
        why.assign((const char *)buf_slice(&b).p, b.len);
        buf_fini(&b);
        return e;
    }
    bool has(const char *ip)
    {
        struct network_address a;
        EXPECT_EQ(OK, network_address_parse(slice_str(ip), &a)) << ip;
        return networks_have(&list, &a);
    }
};

std::string client(const char *ip)
{
    struct network_address a;
    EXPECT_EQ(OK, network_address_parse(slice_str(ip), &a)) << ip;
    struct slice s = network_address_client(&a);
    return std::string((const char *)s.p, s.n);
}

} // namespace

TEST_F(Networks, AForwardedAddressMayHaveAPort)
{
    const auto read = [](const char *text) -> std::string {
        struct network_address a;
        char address[INET6_ADDRSTRLEN];
        return network_address_parse_forwarded(slice_str(text), &a) == OK ? network_address_text(&a, address) : "";
    };
    for (const char *text : {"192.0.2.1", "192.0.2.1:0", "192.0.2.1:65535", "[::ffff:192.0.2.1]:80"}) {
        EXPECT_EQ(read(text), "192.0.2.1") << text;
    }
    for (const char *text : {"2001:db8::1", "[2001:db8::1]", "[2001:db8::1]:443", "2001:db8::1:50000"}) {
        EXPECT_EQ(read(text), "2001:db8::1") << text;
    }
    EXPECT_EQ(read("2001:db8::1:443"), "2001:db8::1:443");
    for (const char *text : {"", ":", ":80", "[]", "[]:80", "unknown", "a.test:80", "192.0.2.1:", "192.0.2.1:65536",
                             "192.0.2.1:x", "192.0.2.1:1:2", "[2001:db8::1", "[2001:db8::1]80", "[2001:db8::1]:"}) {
        EXPECT_EQ(read(text), "") << text;
    }
}

TEST_F(Networks, AnAddressIsInItsNetworkAndInNoOther)
{
    ASSERT_EQ(OK, parse("10.1.0.0/16, 192.0.2.7,2001:db8::/33 ,, 172.16.0.0/12"));
    EXPECT_EQ(4u, list.n);
    for (const char *in : {"10.1.0.0", "10.1.255.255", "192.0.2.7", "2001:db8::1", "2001:db8:7fff::", "172.31.255.255",
                           "::ffff:10.1.2.3"}) {
        EXPECT_TRUE(has(in)) << in;
    }
    for (const char *out : {"10.0.255.255", "10.2.0.0", "192.0.2.6", "192.0.2.8",
                            "2001:db8:8000::", "2001:db9::", "172.32.0.0", "::a01:1"}) {
        EXPECT_FALSE(has(out)) << out;
    }
}

TEST_F(Networks, TheWholeInternetAndNothing)
{
    ASSERT_EQ(OK, parse("0.0.0.0/0"));
    EXPECT_TRUE(has("203.0.113.9"));
    EXPECT_FALSE(has("2001:db8::1"));
    ASSERT_EQ(OK, parse("::/0"));
    EXPECT_TRUE(has("203.0.113.9"));
    EXPECT_TRUE(has("2001:db8::1"));
    for (const char *none : {"", " ", ","}) {
        ASSERT_EQ(OK, parse(none));
        EXPECT_FALSE(has("127.0.0.1"));
    }
    ASSERT_EQ(OK, parse(nullptr));
    EXPECT_EQ(0u, list.n);
}

TEST_F(Networks, WhatIsNoNetworkIsNamed)
{
    for (const char *bad : {"10.0.0.0/33", "10.0.0.0/", "10.0.0/8", "localhost", "2001:db8::/129", "10.0.0.0/-1",
                            "10.0.0.0/8/8", "/8", "10.0.0.0 /8"}) {
        EXPECT_EQ(ERR_INVAL, parse((std::string("192.0.2.0/24, ") + bad).c_str())) << bad;
        EXPECT_NE(std::string::npos, why.find(std::string("'") + bad + "'")) << why;
    }
}

TEST_F(Networks, OneClientIsAnIpv4AddressOrAnIpv6Slash64)
{
    EXPECT_EQ(client("192.0.2.1"), client("::ffff:192.0.2.1"));
    EXPECT_NE(client("192.0.2.1"), client("192.0.2.2"));
    EXPECT_EQ(client("2001:db8::1"), client("2001:db8::2:3"));
    EXPECT_NE(client("2001:db8::1"), client("2001:db8:0:1::1"));
}

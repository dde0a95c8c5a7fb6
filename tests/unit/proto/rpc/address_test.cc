extern "C" {
#include "proto/rpc/transport/address.h"
}

#include <gtest/gtest.h>

#include <string>

namespace
{

std::string with_ip(const std::string &url, const std::string &text)
{
    char out[RPC_IP_URL_BYTES];
    const rpc_ip ip = rpc_ip_parse(text.c_str());
    return rpc_url_with_ip(url.c_str(), &ip, out) ? out : "";
}

TEST(Address, AnIpAddressTakesTheNamesPlace)
{
    EXPECT_EQ("tcp://10.0.0.7:2100", with_ip("tcp://storage-0.mail:2100", "10.0.0.7"));
    EXPECT_EQ("tcp://[fd00::7]:2100", with_ip("tcp://0.storage:2100", "fd00:0::7"));
}

TEST(Address, OnlyANameIsReplacedAndOnlyByAnAddress)
{
    for (const char *url :
         {"tcp://10.0.0.1:1", "tcp://[fd00::1]:1", "tcp://*:1", "tcp://:1", "tcp://a", "ipc:///a:1", ""}) {
        EXPECT_EQ("", with_ip(url, "10.0.0.7")) << url;
    }
    for (const char *ip : {"", "a.example", "10.0.0.7:1", "10.0.0", "[::1]"}) {
        EXPECT_EQ("", with_ip("tcp://a:1", ip)) << ip;
    }
    EXPECT_EQ("", with_ip("tcp://a:1", std::string(1000, '1')));
    EXPECT_EQ("", with_ip("tcp://a:" + std::string(100, '1'), "10.0.0.7"));
}

TEST(Address, HostsAreComparedWithoutThePort)
{
    EXPECT_TRUE(rpc_url_same_host("tcp://a:1", "tcp://a:22"));
    EXPECT_FALSE(rpc_url_same_host("tcp://a:1", "tcp://ab:1"));
    EXPECT_FALSE(rpc_url_same_host("ipc:///a", "ipc:///a"));
}

} // namespace

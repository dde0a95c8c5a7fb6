extern "C" {
#include "frontend/net/proxy_header.h"
}

#include <gtest/gtest.h>

#include <string>
#include <vector>

extern "C" {
#include "frontend/net/peer.h"
}

using namespace std::string_literals;

namespace
{

const std::string v4_block = "\xc0\x00\x02\x07\x0a\x00\x00\x01\xd4\x31\x00\x19"s; /* 192.0.2.7:54321 to 10.0.0.1:25 */

std::string length_of(const std::string &s)
{
    return {char(s.size() >> 8), char(s.size() & 255)};
}

std::string v2(int command, int family, const std::string &rest)
{
    return "\r\n\r\n\0\r\nQUIT\n"s + char(command) + char(family) + length_of(rest) + rest;
}

std::string tlv(int type, const std::string &value)
{
    return char(type) + length_of(value) + value;
}

std::string v6_block(const std::string &client)
{
    return client + std::string(16, '\1') + "\xd4\x31\x00\x19"s;
}

/* The bytes lie in a block of their own size, so that the sanitizer sees a read beyond them. */
std::string outcome(const std::string &text)
{
    static const char *const names[] = {"more", "ok", "absent", "malformed", "checksum"};
    const std::vector<uint8_t> in(text.begin(), text.end());
    proxy_header h = {};
    proxy_result r = proxy_header_parse(slice_make(in.data(), in.size()), &h);
    if (r != PROXY_OK) {
        return names[r];
    }
    char ip[INET6_ADDRSTRLEN];
    peer_text(&h.client, ip);
    return ip + " "s + std::to_string(peer_port(&h.client)) + " in " + std::to_string(h.bytes);
}

void expect_client(const std::string &header, const std::string &client)
{
    const std::string all = header + "EHLO x\r\n" + std::string(120, 'x');
    for (size_t n = 0; n <= all.size(); n++) {
        ASSERT_EQ(outcome(all.substr(0, n)),
                  n < header.size() ? "more" : client + " in " + std::to_string(header.size()))
            << n << " of " << header;
    }
}

void expect_refused(const std::string &header, const std::string &why)
{
    EXPECT_EQ(outcome(header), why) << header;
    for (size_t n = 0; n < header.size(); n++) {
        std::string early = outcome(header.substr(0, n));
        ASSERT_TRUE(early == "more" || early == why) << n << " of " << header;
    }
}

TEST(ProxyHeader, Version1NamesItsClientAtEverySplit)
{
    const std::string longest = "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff";
    expect_client("PROXY TCP4 192.0.2.7 10.0.0.1 54321 25\r\n", "192.0.2.7 54321");
    expect_client("PROXY TCP4 192.0.2.7 10.0.0.1 0 65535\r\n", "192.0.2.7 0");
    expect_client("PROXY TCP6 2001:DB8:0::7 ::1 1 25\r\n", "2001:db8::7 1");
    expect_client("PROXY TCP6 ::ffff:192.0.2.7 ::1 1 25\r\n", "192.0.2.7 1");
    expect_client("PROXY TCP6 " + longest + " " + longest + " 65535 65535\r\n", longest + " 65535");
    expect_client("PROXY UNKNOWN\r\n", " 0");
    expect_client("PROXY UNKNOWN " + longest + " " + longest + " 65535 65535\r\n", " 0");
}

TEST(ProxyHeader, Version1IsTakenOnlyAsItsGrammarHasIt)
{
    for (const std::string &line :
         {""s, "TCP4"s, "UNKNOWNS"s, "tcp4 192.0.2.7 10.0.0.1 1 25"s, "UDP4 192.0.2.7 10.0.0.1 1 25"s,
          "TCP4 192.0.2.7 10.0.0.1 1"s, "TCP4 192.0.2.7 10.0.0.1 1 25 "s, "TCP4  192.0.2.7 10.0.0.1 1 25"s,
          "TCP4 192.0.2.07 10.0.0.1 1 25"s, "TCP4 192.0.2.7 ::1 1 25"s, "TCP6 192.0.2.7 10.0.0.1 1 25"s,
          "TCP4 192.0.2.7 10.0.0.1 01 25"s, "TCP4 192.0.2.7 10.0.0.1 65536 25"s, "TCP4 192.0.2.7 10.0.0.1 1 -1"s,
          "TCP4 192.0.2.7\0x 10.0.0.1 1 25"s, "UNKNOWN " + std::string(92, 'x')}) {
        expect_refused("PROXY " + line + "\r\n", "malformed");
    }
    expect_refused("PROXY TCP4 192.0.2.7 10.0.0.1 1 25\n", "malformed");
}

TEST(ProxyHeader, OtherProtocolsAreToldByTheirFirstBytes)
{
    for (const char *text : {"E", "\x16", "proxy ", "PROXY\r", "\r\nEHLO"}) {
        expect_refused(text, "absent");
    }
}

TEST(ProxyHeader, Version2NamesItsClientAtEverySplit)
{
    expect_client(v2(0x21, 0x11, v4_block), "192.0.2.7 54321");
    expect_client(v2(0x21, 0x21, v6_block("\x20\x01\x0d\xb8" + std::string(11, '\0') + "\x07")), "2001:db8::7 54321");
    expect_client(v2(0x21, 0x21, v6_block(std::string(10, '\0') + "\xff\xff\xc0\x00\x02\x07"s)), "192.0.2.7 54321");
    expect_client(v2(0x21, 0x11, v4_block + tlv(2, "mail.test") + tlv(4, "") + tlv(0xea, "\3x")), "192.0.2.7 54321");
    expect_client(v2(0x21, 0x11, v4_block + tlv(4, std::string(PROXY_HEADER_BYTES_MAX - 31, '\0'))), "192.0.2.7 54321");
}

TEST(ProxyHeader, Version2WithoutAClientOfTcpIsSkippedWhole)
{
    for (const std::string &header : {v2(0x20, 0, ""), v2(0x20, 0x11, v4_block), v2(0x20, 0xff, "x"), v2(0x21, 0, "x"),
                                      v2(0x21, 0x12, v4_block), v2(0x21, 0x31, std::string(216, 'x'))}) {
        expect_client(header, " 0");
    }
}

TEST(ProxyHeader, Version2IsRefusedWhereItsNumbersDoNotFit)
{
    const std::string crc = tlv(3, "1234");
    for (const std::string &header :
         {v2(0x11, 0x11, v4_block), v2(0x22, 0x11, v4_block), v2(0x21, 0x41, v4_block), v2(0x21, 0x13, v4_block),
          v2(0x21, 0x11, v4_block.substr(1)), v2(0x21, 0x21, v4_block), v2(0x21, 0x11, v4_block + "\4\0"s),
          v2(0x21, 0x11, v4_block + "\4\0\2x"s), v2(0x21, 0x11, v4_block + tlv(3, "123")),
          v2(0x21, 0x11, v4_block + crc + crc), v2(0x20, 0, std::string(PROXY_HEADER_BYTES_MAX - 15, 'x'))}) {
        expect_refused(header, "malformed");
    }
}

TEST(ProxyHeader, TheChecksumCoversWhatStandsBeforeAndBehindIt)
{
    const std::string header = v2(0x21, 0x11, v4_block + tlv(3, "\x41\x02\x32\xa7"s) + tlv(2, "mail.test"));
    expect_client(header, "192.0.2.7 54321");
    for (size_t at : {size_t{16}, size_t{31}, header.size() - 1}) {
        std::string damaged = header;
        damaged[at] ^= 1;
        expect_refused(damaged, "checksum");
    }
}

} // namespace

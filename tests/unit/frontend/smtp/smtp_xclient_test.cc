extern "C" {
#include "frontend/smtp/syntax/smtp_xclient.h"
}

#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "frontend/net/peer.h"
}

namespace
{

/* "code: address port name helo proto" after these arguments, when an earlier command has told everything. */
std::string after(const std::string &args)
{
    smtp_xclient c = {};
    EXPECT_EQ(smtp_xclient_parse(slice_str("ADDR=192.0.2.1 PORT=9 NAME=n.test HELO=h PROTO=SMTP"), &c).code, 220);
    int code = smtp_xclient_parse(slice_make(args.data(), args.size()), &c).code;
    char ip[INET6_ADDRSTRLEN];
    peer_text(&c.peer, ip);
    return std::to_string(code) + ": " + ip + " " + std::to_string(peer_port(&c.peer)) + " " + c.name + " " + c.helo +
           " " + std::to_string(c.proto);
}

TEST(SmtpXclient, WhatIsNotNamedStays)
{
    EXPECT_EQ(after("ADDR=192.0.2.7"), "220: 192.0.2.7 0 n.test h 1");
    EXPECT_EQ(after("port=65535  addr=ipv6:2001:DB8::7"), "220: 2001:db8::7 65535 n.test h 1");
    EXPECT_EQ(after("ADDR=IPV6:::ffff:192.0.2.7 PROTO=esmtp"), "220: 192.0.2.7 0 n.test h 2");
    EXPECT_EQ(after("ADDR=::1 NAME=far.test"), "220: ::1 0 far.test h 1");
    EXPECT_EQ(after("REVERSE_NAME=r.test DESTADDR=10.0.0.1 DESTPORT=25"), "220: 192.0.2.1 9 n.test h 1");
}

TEST(SmtpXclient, ValuesAreXtext)
{
    EXPECT_EQ(after("HELO=a+20b+2B+3D NAME=far+2Etest"), "220: 192.0.2.1 9 far.test a b+= 1");
    EXPECT_EQ(after("HELO=a+b+2"), "220: 192.0.2.1 9 n.test a+b+2 1");
    EXPECT_EQ(after("HELO=" + std::string(255, 'x')), "220: 192.0.2.1 9 n.test " + std::string(255, 'x') + " 1");
}

TEST(SmtpXclient, UnavailableForgets)
{
    EXPECT_EQ(after("NAME=[TempUnavail] HELO=[UNAVAILABLE] PORT=[unavailable] PROTO=[UNAVAILABLE]"),
              "220: 192.0.2.1 0   0");
    EXPECT_EQ(after("ADDR=[UNAVAILABLE] PORT=7"), "220:  0 n.test h 1");
}

TEST(SmtpXclient, OneBadAttributeAndNothingChanges)
{
    const std::string too_long = "HELO=" + std::string(256, 'x');
    for (const char *bad : {"LOGIN=alice", "LOGIN=[UNAVAILABLE]", "TTL=3", "ADDR", "ADDR=", "=x", "ADDR=[192.0.2.7]",
                            "ADDR=IPV6:192.0.2.7", "ADDR=far.test", "PORT=65536", "PORT=-1", "NAME=a+0D+0Ab",
                            "NAME=a)b", "NAME=[192.0.2.7]", "HELO=a+00", "PROTO=QMQP", too_long.c_str()}) {
        EXPECT_EQ(after(std::string("ADDR=192.0.2.7 HELO=new ") + bad), "501: 192.0.2.1 9 n.test h 1") << bad;
    }
}

} // namespace

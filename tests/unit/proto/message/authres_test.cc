extern "C" {
#include "proto/message/authres.h"
}

#include <gtest/gtest.h>

#include <string>

namespace
{

bool ours(const std::string &value)
{
    struct msg_authres a = {};
    struct slice name = slice_str("mail.example.test");
    for (char c : value) {
        enum msg_authres_verdict v = msg_authres_feed(&a, name, (uint8_t)c);
        if (v != MSG_AUTHRES_MORE) {
            return v == MSG_AUTHRES_OURS;
        }
    }
    return msg_authres_finish(&a, name) == MSG_AUTHRES_OURS;
}

} // namespace

TEST(Authres, TheIdIsFoundBehindWhatMayStandBeforeIt)
{
    for (const char *v :
         {" mail.example.test; spf=pass", "mail.example.test;none", " MAIL.Example.TEST; spf=pass",
          " mail.example.test 1; x", " (c) mail.example.test; x", "\r\n\t(a (b) \\) c)\r\n mail.example.test\r\n ; x",
          " mail.example.test(x); y", " \"mail.example.test\"; x", " \"ma\\il.example.test\" 1; x",
          " mail.example.test./1; x", " mail.example.test\r\n", " \"mail.example.test"}) {
        EXPECT_TRUE(ours(v)) << v;
    }
}

TEST(Authres, OthersIdsAreOthers)
{
    for (const char *v :
         {" other.test; spf=pass", " mail.example.testx; x", " mail.example.tes; x", " xmail.example.test; x",
          " (mail.example.test) other.test; x", "", " ;mail.example.test", " \"other.test\" mail.example.test",
          " mail.example.test.other.test; x", " (never closed mail.example.test", "=x"}) {
        EXPECT_FALSE(ours(v)) << v;
    }
}

TEST(Authres, WhatAReaderCouldDecodeIntoOurIdIsOurs)
{
    for (const char *v : {" =?utf-8?q?mail.example.test?=; x", " mail.=?utf-8?b?ZXhhbXBsZQ==?=.test; x",
                          " (=?utf-8?q?=29_mail.example.test=3B?=) other.test", " \"=?utf-8?q?mail.example.test?=\"",
                          " \u00a0mail.example.test; x", " mail.example.test\u200b; x", " mail.example.test=x"}) {
        EXPECT_TRUE(ours(v)) << v;
    }
    for (const char *v : {" spf=pass (=?utf-8?q?x?=)", " mail=x", " (f\u00fcr) other.test; x", " k\u00f6ln.test; x"}) {
        EXPECT_FALSE(ours(v)) << v;
    }
}

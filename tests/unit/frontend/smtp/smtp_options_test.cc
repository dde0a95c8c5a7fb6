extern "C" {
#include "frontend/smtp/syntax/smtp_options.h"
}

#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "proto/mail/queue.h"
}

namespace
{

constexpr uint64_t NOW_MS = 1795251600000; /* 2026-11-21T09:00:00Z */

class SmtpOptions : public testing::Test
{
  protected:
    int parse_mail(const std::string &text)
    {
        return smtp_options_parse_mail(slice_str(text.c_str()), &offer, &mail).code;
    }
    int parse_rcpt(const std::string &text)
    {
        return smtp_options_parse_rcpt(slice_str(text.c_str()), &offer, &rcpt).code;
    }
    smtp_offer offer = {SMTP_OFFER_ESMTP | SMTP_OFFER_DSN | SMTP_OFFER_SCHEDULE | SMTP_OFFER_REQUIRETLS, NOW_MS};
    smtp_mail_options mail = {};
    smtp_rcpt_options rcpt = {};
};

} // namespace

TEST_F(SmtpOptions, AllOfMailAtOnce)
{
    ASSERT_EQ(parse_mail(" size=9 SMTPUTF8 ret=hdrs ENVID=a+2Bb HOLDFOR=60 BY=+120;rT MT-PRIORITY=-9 REQUIRETLS"), 250);
    EXPECT_EQ(mail.size, 9u);
    EXPECT_TRUE(mail.utf8);
    EXPECT_STREQ(mail.envid, "a+2Bb");
    EXPECT_EQ(mail.release_ms, NOW_MS + 60000);
    EXPECT_EQ(mail.by_ms, NOW_MS + 120000);
    EXPECT_EQ(mail.priority, -9);
    EXPECT_EQ(mail.flags, QUEUE_FLAG_RET_HEADERS | QUEUE_FLAG_BY_RETURN | QUEUE_FLAG_BY_TRACE | QUEUE_FLAG_REQUIRETLS);
}

TEST_F(SmtpOptions, HoldUntilIsNeverEarlierThanItSays)
{
    for (const char *time : {"2026-11-21T09:01:00Z", "2026-11-21t09:01:00.000z", "2026-11-21T09:00:59.001Z",
                             "2026-11-21T10:31:00+01:30", "2026-11-20T23:01:00-10:00", "2026-11-21T09:00:60Z"}) {
        ASSERT_EQ(parse_mail(std::string("HOLDUNTIL=") + time), 250) << time;
        EXPECT_EQ(mail.release_ms, NOW_MS + 60000) << time;
    }
    ASSERT_EQ(parse_mail("HOLDUNTIL=0001-01-01T00:00:00Z BY=-5;N"), 250);
    EXPECT_EQ(mail.release_ms, 0u);
}

TEST_F(SmtpOptions, BadValuesAre501)
{
    for (const char *text : {"RET", "RET=ALL", "RET=FULL RET=HDRS", "ENVID", "ENVID=a+0D+0A", "ENVID=a+2", "ENVID=+2g",
                             "ENVID=+C3", "REQUIRETLS=1", "MT-PRIORITY=10", "MT-PRIORITY=-", "MT-PRIORITY"}) {
        EXPECT_EQ(parse_mail(text), 501) << text;
    }
    for (const char *text : {"BY=5", "BY=0;R", "BY=5;T", "BY=5;RTT", "BY=1234567890;N", "HOLDFOR=-1", "HOLDFOR=2592001",
                             "HOLDFOR=0 HOLDUNTIL=2026-11-21T09:01:00Z", "HOLDFOR=60 BY=30;R"}) {
        EXPECT_EQ(parse_mail(text), 501) << text;
    }
    for (const char *time : {"2026-11-31T09:00:00Z", "2026-11-21T24:00:00Z", "2026-11-21T09:60:00Z", "2026-11-21",
                             "2026-11-21T09:01:00", "2026-11-21T09:01:00.Z", "2027-11-21T09:00:00Z"}) {
        EXPECT_EQ(parse_mail(std::string("HOLDUNTIL=") + time), 501) << time;
    }
    for (const char *text :
         {"NOTIFY", "NOTIFY=NEVER,DELAY", "NOTIFY=,", "NOTIFY=", "ORCPT=rfc822;a=b", "NOTIFY=DELAY NOTIFY=NEVER",
          "ORCPT=a@b", "ORCPT=;a", "ORCPT=rfc822;", "ORCPT=rfc822;a+0Ab", "ORCPT=utf-8;\xc3\xa9@b"}) {
        EXPECT_EQ(parse_rcpt(text), 501) << text;
    }
}

TEST_F(SmtpOptions, ValuesMayBeAsLargeAsTheirLimits)
{
    EXPECT_EQ(parse_mail("HOLDFOR=2592000 ENVID=" + std::string(100, 'x')), 250);
    EXPECT_EQ(parse_mail("ENVID=" + std::string(101, 'x')), 501);
    EXPECT_EQ(parse_rcpt("ORCPT=rfc822;" + std::string(493, 'x')), 250);
    EXPECT_EQ(parse_rcpt("ORCPT=rfc822;" + std::string(494, 'x')), 501);
}

TEST_F(SmtpOptions, OnlyWhatIsOfferedIsKnown)
{
    offer.what = SMTP_OFFER_DSN | SMTP_OFFER_UTF8;
    EXPECT_EQ(parse_mail("REQUIRETLS"), 555);
    EXPECT_EQ(parse_rcpt("ORCPT=utf-8;\xc3\xa9@b notify=delay,Success"), 250);
    EXPECT_EQ(rcpt.notify, QUEUE_NOTIFY_DELAY | QUEUE_NOTIFY_SUCCESS);
    offer.what = SMTP_OFFER_ESMTP;
    EXPECT_EQ(parse_mail("HOLDFOR=5"), 555);
    EXPECT_EQ(parse_rcpt("NOTIFY=NEVER"), 555);
}

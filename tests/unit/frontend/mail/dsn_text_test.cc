extern "C" {
#include "frontend/mail/dsn/dsn_text.h"
}

#include <gtest/gtest.h>

#include <random>
#include <string>
#include <vector>

extern "C" {
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
}

namespace
{

const std::string HEADER = "Message-ID:\r\n <1@near.test>\r\nSubject: hello\r\n";
const std::string BOUNDARY = "\r\n--" + std::string(32, '0');

class Dsn : public ::testing::Test
{
  protected:
    Pb__Brand brand = PB__BRAND__INIT;

    enum err write()
    {
        std::vector<Pb__QueueRcpt *> rcpts(recipients, &rcpt);
        const Pb__QueueWork *notices[] = {&work};
        rcpt.address = address.data();
        rcpt.orcpt = orcpt.data();
        reply.text = said.data();
        reply.host = (char *)"mx.far.test";
        reply.remote = true;
        parcel.rcpts = rcpts.data();
        parcel.n_rcpts = recipients;
        parcel.reply = &reply;
        work.parcel = &parcel;
        work.message = &message;
        struct dsn_text dsn = {"mail.near.test",
                               nullptr,
                               "a@near.test",
                               {},
                               0,
                               notices,
                               1,
                               slice_str(original.c_str()),
                               whole,
                               false,
                               brief,
                               false,
                               &brand};
        SCOPED_BUF(out, 1 << 20);
        TRY(dsn_text_write(&dsn, &out));
        text.assign((const char *)buf_slice(&out).p, out.len);
        return OK;
    }
    ::testing::AssertionResult has(const std::string &part)
    {
        if (write() == OK && text.find(part) != std::string::npos) {
            return ::testing::AssertionSuccess();
        }
        return ::testing::AssertionFailure() << text;
    }
    Pb__QueueRcpt rcpt = PB__QUEUE_RCPT__INIT;
    Pb__QueueReply reply = PB__QUEUE_REPLY__INIT;
    Pb__QueueParcel parcel = PB__QUEUE_PARCEL__INIT;
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    Pb__QueueWork work = PB__QUEUE_WORK__INIT;
    std::string address = "b@far.test", orcpt = "rfc822;b+2Bx@far.test", said = "550 5.1.1 unknown";
    std::string original = HEADER + "\r\ncontent\r\n", text;
    bool whole = true, brief = false;
    size_t recipients = 1;
};

TEST_F(Dsn, AFailureHasTheFieldsOfRfc3464AndTheMessage)
{
    reply.status = (char *)"5.1.1";
    message.envid = (char *)"a+3Db+";
    EXPECT_TRUE(has("\r\n\r\nOriginal-Envelope-Id: a=b+\r\nReporting-MTA: dns; mail.near.test\r\n"));
    EXPECT_TRUE(has("\r\n\r\nOriginal-Recipient: rfc822;b+x@far.test\r\nFinal-Recipient: rfc822; b@far.test\r\n"
                    "Action: failed\r\nStatus: 5.1.1\r\nRemote-MTA: dns; mx.far.test\r\n"
                    "Diagnostic-Code: smtp; 550 5.1.1 unknown\r\n" +
                    BOUNDARY));
    EXPECT_TRUE(has("\r\nIn-Reply-To: <1@near.test>\r\n"));
    EXPECT_TRUE(has("message/rfc822\r\n\r\n" + original + BOUNDARY + "--\r\n"));
}

TEST_F(Dsn, TheLargestShortNoticeOfOneParcelPassesTheQuota)
{
    std::string longest(80, '"');
    brand.name = longest.replace(0, 2, "ü").data();
    brief = true;
    recipients = QUEUE_PARCEL_RCPTS_MAX;
    orcpt = "x";
    address = std::string(QUEUE_PARCEL_BYTES_MAX / QUEUE_PARCEL_RCPTS_MAX - 12, 'a');
    said = std::string(QUEUE_REPLY_BYTES_MAX, 'r');
    original = "Subject: folded\r\n\tonce\rBcc: x\r\n";
    for (const char *name : {"From", "To", "Date", "Message-ID", "X-Other"}) {
        original += std::string(name) + ": " + std::string(15000, 'x') + "\r\n";
    }
    original += "\r\ncontent\r\n";
    EXPECT_TRUE(has("\r\nSubject: folded onceBcc: x\r\n"));
    EXPECT_FALSE(has("content\r\n"));
    EXPECT_LE(text.size(), QUEUE_SHORT_NOTICE_BYTES_MAX);
}

TEST_F(Dsn, OnlyTheHeaderComesBackWhenTheContentMayNot)
{
    const std::string header_only = "text/rfc822-headers\r\n\r\n" + HEADER + BOUNDARY;
    for (uint32_t flags :
         {QUEUE_FLAG_RET_HEADERS, QUEUE_FLAG_RET_FULL | QUEUE_FLAG_REQUIRETLS, QUEUE_FLAG_DSN_LEAVES}) {
        message.flags = flags;
        EXPECT_TRUE(has(header_only));
    }
    message.flags = QUEUE_FLAG_RET_FULL;
    parcel.action = PB__QUEUE_ACTION__ACTION_DELAYED;
    EXPECT_TRUE(has(header_only));
    EXPECT_TRUE(has("Action: delayed\r\nStatus: 4.0.0\r\n"));
    EXPECT_FALSE(has("Until:")) << "the mail has left the queue";
    work.expires_ms = 86400000;
    EXPECT_TRUE(has("Will-Retry-Until: Fri, "));
    parcel.action = PB__QUEUE_ACTION__ACTION_FAILED;
    whole = false;
    original = HEADER + "X-Long: cut he";
    EXPECT_TRUE(has(header_only));
}

TEST_F(Dsn, AnAddressInUtf8MakesItGlobalAndAReplyDoesNot)
{
    said = "550 gelöscht";
    EXPECT_TRUE(has("Reply:  550 gelöscht\r\n"));
    EXPECT_TRUE(has("Diagnostic-Code: smtp; 550 gel??scht\r\n"));
    address = "bö@far.test";
    EXPECT_TRUE(has("report-type=global-delivery-status;"));
    EXPECT_TRUE(has("Final-Recipient: utf-8; bö@far.test\r\n"));
    EXPECT_TRUE(has("Content-Type: message/global\r\n"));
}

TEST_F(Dsn, TextOfOthersBeginsNoLineAndMakesNoneTooLong)
{
    const std::string pieces[] = {"\r\nEvil",           "\nEvil", "+0D+0AEvil", " ", "\xff", std::string(99, ' '),
                                  std::string(700, 'x')};
    std::mt19937 random(1);
    for (int round = 0; round < 300; round++) {
        said.clear();
        for (int i = 0; i < 6; i++) {
            said += pieces[random() % std::size(pieces)];
        }
        address = orcpt = said;
        ASSERT_EQ(write(), OK);
        EXPECT_EQ(text.find("\nEvil"), std::string::npos);
        EXPECT_EQ(text.find('\xff'), std::string::npos);
        for (size_t at = 0, end; (end = text.find("\r\n", at)) != std::string::npos; at = end + 2) {
            ASSERT_LE(end - at, 998u);
            ASSERT_TRUE(end == at || text.find_first_not_of(' ', at) < end) << "a line of spaces";
        }
    }
}

} // namespace

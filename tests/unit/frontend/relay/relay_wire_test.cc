#include "tests/unit/frontend/relay/relay_wire.hh"

#include <gtest/gtest.h>

extern "C" {
#include "frontend/relay/client/relay_envelope.h"
#include "frontend/relay/state/relay_parcel.h"
#include "proto/base/b64.h"
#include "proto/base/scope.h"
}

namespace
{

using namespace std::string_literals;

ParsedReply at_every_split(const std::string &input)
{
    ParsedReply whole = parse_reply(input, input.size());
    for (size_t piece = 1; piece < input.size(); piece++) {
        EXPECT_EQ(parse_reply(input, piece).summary(), whole.summary()) << piece;
    }
    return whole;
}

std::string repeated(const std::string &text, size_t n)
{
    std::string out;
    while (n-- > 0) {
        out += text;
    }
    return out;
}

std::string text_of(const buf &b)
{
    return std::string(buf_slice(&b).p, buf_slice(&b).p + b.len);
}

TEST(RelayReply, ItBecomesAStatusAndOneCleanLine)
{
    const std::string cases[][3] = {
        {"250\r\n", "2.0.0", "250"},
        {"250 2.1.5 ok\n", "2.1.5", "250 2.1.5 ok"},
        {"550-5.7.26 first\r\n550-\r\n550 5.7.26 second\r\n", "5.7.26", "550 5.7.26 first second"},
        {"450 5.1.1 of another class\r\n", "4.0.0", "450 5.1.1 of another class"},
        {"550 5.1.1.1 is listed\r\n", "5.0.0", "550 5.1.1.1 is listed"},
        {"550 5.1234.1234\r\n", "5.0.0", "550 5.1234.1234"},
        {"220-2.0.0 wait\r\n421 busy\r\n", "4.0.0", "421 2.0.0 wait busy"},
        {"550 köln\r\x1b[0m\0 \xc2\x9b \xc3\r\n"s, "5.0.0", "550 köln??[0m? ?? ?"},
        {"550 x" + repeated("ö", 300) + "\r\n", "5.0.0", "550 x" + repeated("ö", 247)},
    };
    for (const auto &[input, status, text] : cases) {
        ParsedReply p = at_every_split(input + "221 the next\r\n");
        EXPECT_TRUE(p.reply.complete) << input;
        EXPECT_EQ(p.consumed, input.size());
        EXPECT_EQ(p.reply.code, std::stoul(text));
        EXPECT_EQ(p.reply.status, status);
        EXPECT_EQ(p.reply.text, text);
    }
}

TEST(RelayReply, GarbageAndEndlessRepliesAreRefused)
{
    for (const std::string &input :
         {"\r\n"s, "25\r\n"s, "2500 ok\r\n"s, "150 ok\r\n"s, "600 ok\r\n"s, "+OK\r\n"s, "250-a\r\nb\r\n"s,
          repeated("250-\n", RELAY_REPLY_LINES_MAX + 1), "250 " + std::string(RELAY_REPLY_LINE_BYTES_MAX, 'x')}) {
        EXPECT_EQ(at_every_split(input).status, ERR_PROTOCOL) << input;
    }
}

TEST(RelayReply, ExtensionsAreWholeWordsAfterTheFirstLine)
{
    relay_capabilities capabilities =
        at_every_split("250-DSN\r\n250-size 1000\r\n250-AUTH=PLAIN-CLIENTTOKEN login\r\n250-STARTTLSX\r\n"
                       "250-DELIVERBY 60,more\r\n250 Pipelining \r\n")
            .reply.capabilities;
    EXPECT_EQ(capabilities.extensions, unsigned{RELAY_SIZE | RELAY_AUTH_LOGIN | RELAY_DELIVERBY | RELAY_PIPELINING});
    EXPECT_EQ(capabilities.size_max, 1000u);
    EXPECT_EQ(capabilities.deliver_by_s_min, 60u);
}

TEST(RelayStuff, EveryShortTextLeavesWithWholeLineEndsAndDoubledDots)
{
    EXPECT_EQ(stuffed("a\n.\r.b", 6), "a\r\n..\r\n..b\r\n.\r\n");
    EXPECT_EQ(stuffed("", 1), ".\r\n");
    for (unsigned digits = 0; digits < 4096; digits++) {
        std::string text;
        for (unsigned i = 0; i < 6; i++) {
            text += "a.\r\n"[digits >> 2 * i & 3];
        }
        for (size_t piece = 1; piece <= text.size(); piece++) {
            ASSERT_EQ(stuffed(text, piece), stuffed_by_lines(text)) << piece;
        }
        text.insert(0, 1021, 'x');
        ASSERT_EQ(stuffed(text, text.size()), stuffed_by_lines(text));
    }
}

TEST(RelayAuth, Base64IsPadded)
{
    SCOPED_BUF(out, 100);
    for (const char *text : {"", "f", "fo", "foobar", "\xfb\xff\xfe"}) {
        ASSERT_EQ(b64_encode(&out, slice_str(text)), OK);
    }
    EXPECT_EQ(text_of(out), "Zg==Zm8=Zm9vYmFy+//+");
}

class RelayEnvelope : public testing::Test
{
  protected:
    static constexpr uint64_t NOW_MS = 1'000'000;
    static constexpr uint32_t ALL = UINT32_MAX;
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    Pb__QueueRcpt rcpt = PB__QUEUE_RCPT__INIT;
    std::string from = "a@here.test", to = "b@there.test", envid, orcpt;
    relay_capabilities capabilities{};

    /* The commands, or the obstacle's status. */
    std::string with(uint32_t extensions)
    {
        Pb__QueueRcpt *rcpts[] = {&rcpt};
        Pb__QueueParcel content = PB__QUEUE_PARCEL__INIT;
        Pb__QueueWork work = PB__QUEUE_WORK__INIT;
        relay_parcel parcel{};
        message.reverse_path = from.data();
        message.envid = envid.data();
        rcpt.address = to.data();
        rcpt.orcpt = orcpt.data();
        content.rcpts = rcpts;
        content.n_rcpts = 1;
        work.message = &message;
        work.parcel = &content;
        work.size = 100;
        parcel.work = &work;
        const relay_message sent = relay_parcel_message(&parcel);
        capabilities.extensions = extensions;
        relay_envelope e = relay_envelope_make(&sent, &capabilities, NOW_MS);
        if (const relay_obstacle *obstacle = relay_envelope_obstacle(&e, &rcpt)) {
            return obstacle->status;
        }
        SCOPED_BUF(out, 1000);
        EXPECT_EQ(relay_envelope_mail(&e, &out), OK);
        EXPECT_EQ(relay_envelope_rcpt(&e, &rcpt, &out), OK);
        return text_of(out);
    }
};

TEST_F(RelayEnvelope, OnlyParametersThatTheServerOffersAreSent)
{
    from = "";
    envid = "id+2B1";
    orcpt = "rfc822;c@there.test";
    message.flags = QUEUE_FLAG_RET_HEADERS | QUEUE_FLAG_BY_TRACE;
    message.prefix.len = 30;
    message.skip = 10;
    message.priority = -3;
    message.deliver_by_ms = NOW_MS - 5000;
    rcpt.notify = QUEUE_NOTIFY_SUCCESS | QUEUE_NOTIFY_FAILURE;
    EXPECT_EQ(with(0), "MAIL FROM:<>\r\nRCPT TO:<b@there.test>\r\n");
    EXPECT_EQ(with(ALL), "MAIL FROM:<> SIZE=120 RET=HDRS ENVID=id+2B1 BY=-5;NT MT-PRIORITY=-3\r\n"
                         "RCPT TO:<b@there.test> NOTIFY=SUCCESS,FAILURE ORCPT=rfc822;c@there.test\r\n");
    EXPECT_NE(with(RELAY_DSN).find("NOTIFY=SUCCESS,FAILURE,DELAY "), std::string::npos);
}

TEST_F(RelayEnvelope, ABounceIsNotGivenUpForWantOfRequireTls)
{
    message.flags = QUEUE_FLAG_REQUIRETLS;
    EXPECT_EQ(with(0), "5.7.30");
    from = "";
    EXPECT_EQ(with(0), "MAIL FROM:<>\r\nRCPT TO:<b@there.test>\r\n");
    EXPECT_EQ(with(RELAY_REQUIRETLS), "MAIL FROM:<> REQUIRETLS\r\nRCPT TO:<b@there.test>\r\n");
}

TEST_F(RelayEnvelope, OnlyALocalPartOrTheHeaderNeedsSmtpUtf8)
{
    from = to = "a@köln.test";
    EXPECT_EQ(with(RELAY_SMTPUTF8), "MAIL FROM:<a@xn--kln-sna.test>\r\nRCPT TO:<a@xn--kln-sna.test>\r\n");
    to = "jö@köln.test";
    EXPECT_EQ(with(RELAY_SMTPUTF8), "MAIL FROM:<a@köln.test> SMTPUTF8\r\nRCPT TO:<jö@köln.test>\r\n");
    EXPECT_EQ(with(0), "5.6.7");
    to = from;
    message.flags = QUEUE_FLAG_UTF8;
    EXPECT_EQ(with(0), "5.6.7");
}

TEST_F(RelayEnvelope, NoValueCanAddACommandOrAParameter)
{
    envid = "x\r\nRSET";
    orcpt = "rfc822;x NOTIFY=NEVER";
    EXPECT_EQ(with(RELAY_DSN), with(0));
    to = "b@there.test>\r\nRCPT TO:<c@there.test";
    EXPECT_EQ(with(ALL), "5.1.3");
}

TEST_F(RelayEnvelope, ADeadlineForReturnNeedsAServerThatKeepsIt)
{
    message.flags = QUEUE_FLAG_BY_RETURN;
    message.deliver_by_ms = NOW_MS + 60'000;
    EXPECT_EQ(with(RELAY_DELIVERBY), "MAIL FROM:<a@here.test> BY=60;R\r\nRCPT TO:<b@there.test>\r\n");
    EXPECT_EQ(with(0), "5.3.3");
    capabilities.deliver_by_s_min = 61;
    EXPECT_EQ(with(ALL), "5.3.3");
    message.deliver_by_ms = NOW_MS;
    EXPECT_EQ(with(ALL), "5.4.7");
}

} // namespace

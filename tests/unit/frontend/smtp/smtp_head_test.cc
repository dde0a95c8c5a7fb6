extern "C" {
#include "frontend/smtp/syntax/smtp_head.h"
}

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace
{

/* Says "Sender: who" unless the last From: or a Sender: has "me". */
err sender(void *, const smtp_head_people *people, buf *out)
{
    auto has = [](slice s) { return std::string((const char *)s.p, s.n).find("me") != std::string::npos; };
    return has(people->from) || has(people->sender) ? OK : buf_append_str(out, "Sender: who\r\n");
}

enum { PLAIN, ADD, AUTHORS, REPAIR };

std::string filter(const std::string &in, size_t split, int add, uint32_t *out_received)
{
    smtp_head h;
    smtp_head_init(&h);
    h.hostname = slice_str("mx.test");
    h.sender = add == AUTHORS ? sender : nullptr;
    h.checks_id = add == REPAIR;
    if (add == ADD || add == REPAIR) {
        h.add_date = slice_str("Date: D\r\n");
        h.add_message_id = slice_str("Message-ID: <M>\r\n");
    }
    buf out;
    buf_init(&out, 1 << 20);
    EXPECT_EQ(smtp_head_feed(&h, slice_make(in.data(), split), &out), OK);
    EXPECT_EQ(smtp_head_feed(&h, slice_make(in.data() + split, in.size() - split), &out), OK);
    EXPECT_EQ(smtp_head_finish(&h, &out), OK);
    slice s = buf_slice(&out);
    std::string r(reinterpret_cast<const char *>(s.p), s.n);
    buf_fini(&out);
    *out_received = h.received;
    smtp_head_fini(&h);
    return r;
}

void expect(const std::string &in, int add, const std::string &want, uint32_t received)
{
    for (size_t split = 0; split <= in.size(); split++) {
        uint32_t n = 0;
        ASSERT_EQ(filter(in, split, add, &n), want) << split;
        ASSERT_EQ(n, received) << split;
    }
}

TEST(SmtpHead, bcc_fields_are_taken_out_and_kept_at_every_split)
{
    const std::string bcc = "BCC :\r\n a@b,\r\n\tc@d\r\n", resent = "Resent-Bcc: e@f\r\n";
    const std::string in = bcc + "From: me\r\n" + resent + "\r\nBcc: text\r\n";
    for (size_t split = 0; split <= in.size(); split++) {
        smtp_head h;
        buf out;
        smtp_head_init(&h);
        buf_init(&out, 1 << 20);
        h.sender = sender;
        h.keeps_bcc = true;
        EXPECT_EQ(smtp_head_feed(&h, slice_make(in.data(), split), &out), OK);
        EXPECT_EQ(smtp_head_feed(&h, slice_make(in.data() + split, in.size() - split), &out), OK);
        EXPECT_TRUE(slice_eq_str(buf_slice(&out), "From: me\r\n\r\nBcc: text\r\n")) << split;
        EXPECT_TRUE(slice_eq_str(smtp_head_bcc(&h), (bcc + resent).c_str())) << split;
        buf_fini(&out);
        smtp_head_fini(&h);
    }
}

} // namespace

TEST(SmtpHead, NothingChangesWhenNothingIsToBeAdded)
{
    for (const char *in : {"", "\r\n", "A: b\r\n\r\nbody", "no header at all\r\n", "A: b", "A", " x\r\n\r\n", "\n",
                           "A: b\n\nDate: x\n", "averyveryveryveryverylongnamethatgoesonandon: x\r\n\r\n", ": x\r\n"}) {
        expect(in, false, in, 0);
    }
}

TEST(SmtpHead, CountsReceivedInTheHeaderOnly)
{
    expect(
        "Received: a\r\n b\r\nRECEIVED :c\r\nReceived-SPF: x\r\n Received: d\r\nX: Received: e\r\n\r\nReceived: f\r\n",
        false,
        "Received: a\r\n b\r\nRECEIVED :c\r\nReceived-SPF: x\r\n Received: d\r\nX: Received: e\r\n\r\nReceived: f\r\n",
        2);
}

TEST(SmtpHead, AddsWhatIsMissingAtTheEndOfTheHeader)
{
    expect("Subject: x\r\n\r\nbody\r\n", true, "Subject: x\r\nDate: D\r\nMessage-ID: <M>\r\n\r\nbody\r\n", 0);
    expect("dAtE: x\r\n\r\nMessage-ID: y\r\n", true, "dAtE: x\r\nMessage-ID: <M>\r\n\r\nMessage-ID: y\r\n", 0);
    expect("Message-Id: x\r\n\r\n", true, "Message-Id: x\r\nDate: D\r\n\r\n", 0);
    expect("Date: x\r\nMessage-ID:\r\n <y>\r\n\r\nb", true, "Date: x\r\nMessage-ID:\r\n <y>\r\n\r\nb", 0);
    expect("Subject: only a header\r\n", true, "Subject: only a header\r\nDate: D\r\nMessage-ID: <M>\r\n", 0);
    expect("", true, "Date: D\r\nMessage-ID: <M>\r\n", 0);
}

TEST(SmtpHead, AnInvalidMessageIdIsReplacedAndARepeatedOneIsRemoved)
{
    const std::string rest = "Date: x\r\n", body = "\r\nMessage-ID: <>\r\n", valid = "message-id : (c)\r\n <a@b> \r\n";
    for (const std::string id :
         {"", " <>", "\r\n <\r\n >", " x", " <x>", " <@>", " <a@>", " <a@b", " a@b>", " (a@b)"}) {
        const std::string field = "Message-ID:" + id + "\r\n";
        expect(field + rest + body, REPAIR, rest + "Message-ID: <M>\r\n" + body, 0);
        expect(rest + field, REPAIR, rest + "Message-ID: <M>\r\n", 0);
        expect(field + valid + rest + field + valid + body, REPAIR, valid + rest + body, 0);
    }
    expect("Message-ID: a@b\r\n" + rest + body, REPAIR, rest + "Message-ID: <a@b>\r\n" + body, 0);
    for (size_t bytes : {size_t{SMTP_HEAD_BAD_IDS_BYTES_MAX}, size_t{SMTP_HEAD_FIELD_BYTES_MAX}}) {
        uint32_t n;
        const std::string in = "Message-ID: " + std::string(bytes, 'x') + "\r\n" + rest + body;
        EXPECT_EQ(filter(in, 100, REPAIR, &n), in);
    }
}

TEST(SmtpHead, AMessageIdThatASignatureCoversIsNeitherReplacedNorAdded)
{
    const std::string bad = "Message-ID: <>\r\n", end = "Date: x\r\n\r\n";
    for (const std::string &signature : std::vector<std::string>{
             "DKIM-Signature: h=from :\r\n Message-Id; b=x\r\n", "ARC-Message-Signature: h=message-id\r\n",
             "DKIM-Signature: x\r\n", "DKIM-Signature: h=" + std::string(SMTP_HEAD_VALUE_BYTES, 'x') + "\r\n"}) {
        expect(signature + end, REPAIR, signature + end, 0);
        expect(signature + bad + end, REPAIR, signature + bad + end, 0);
        expect(bad + signature + end, REPAIR, signature + "Date: x\r\n" + bad + "\r\n", 0);
    }
    const std::string other = "DKIM-Signature: h=from:x-message-id; bh=message-id\r\n";
    expect(other + bad + end, REPAIR, other + "Date: x\r\nMessage-ID: <M>\r\n\r\n", 0);
}

TEST(SmtpHead, KeepsTheMessageIdForTheLog)
{
    struct {
        std::string in, id;
        bool add;
    } const cases[] = {
        {"Message-ID: <a.b:1@c>\r\nX: <y>\r\n\r\nMessage-ID: <z>\r\n", "<a.b:1@c>", false},
        {"message-id :\r\n\t<a@c>\r\nMessage-ID: <second@c>\r\n\r\n", "<a@c>", true},
        {"Subject: x\r\n\r\n", "", false},
        {"Subject: x\r\n\r\n", "<M>", true},
        {"Message-ID: <" + std::string(5000, 'a') + ">\r\n\r\n", "<" + std::string(SMTP_HEAD_ID_BYTES - 1, 'a'), false},
    };
    for (const auto &c : cases) {
        for (size_t split = 0; split <= c.in.size(); split += c.in.size() > 1000 ? 97 : 1) {
            smtp_head h;
            smtp_head_init(&h);
            if (c.add) {
                h.add_message_id = slice_str("Message-ID: <M>\r\n");
            }
            buf out;
            buf_init(&out, 1 << 20);
            ASSERT_EQ(smtp_head_feed(&h, slice_make(c.in.data(), split), &out), OK);
            ASSERT_EQ(smtp_head_feed(&h, slice_make(c.in.data() + split, c.in.size() - split), &out), OK);
            ASSERT_EQ(smtp_head_finish(&h, &out), OK);
            buf_fini(&out);
            slice id = smtp_head_id(&h);
            ASSERT_EQ(std::string(reinterpret_cast<const char *>(id.p), id.n), c.id) << split;
            smtp_head_fini(&h);
        }
    }
}

TEST(SmtpHead, ABodyWithoutHeaderGetsAnEmptyLineBeforeIt)
{
    expect("hello world\r\nDate: no\r\n", true, "Date: D\r\nMessage-ID: <M>\r\n\r\nhello world\r\nDate: no\r\n", 0);
    expect("A: b\r\nhello\r\n", true, "A: b\r\nDate: D\r\nMessage-ID: <M>\r\n\r\nhello\r\n", 0);
}

TEST(SmtpHead, TakesOutAuthenticationResultsOfOurNameOnly)
{
    const std::string other = "Authentication-Results: other.test; spf=pass\r\n",
                      body = "\r\nAuthentication-Results: mx.test; x\r\n";
    for (const std::string ours : {"Authentication-Results: mx.test; spf=pass\r\n",
                                   "authentication-results :\r\n (a\r\n b) MX.Test;\r\n\tdkim=pass\r\n",
                                   "Authentication-Results: \"mx.test\"; x\r\n", "Authentication-Results: mx.test\r\n",
                                   "Authentication-Results                                        : mx.test; x\r\n"}) {
        expect("A: b\r\n" + ours + other + body, PLAIN, "A: b\r\n" + other + body, 0);
        expect(ours + ours + "A: b\r\n" + body, PLAIN, "A: b\r\n" + body, 0);
    }
    for (const std::string kept :
         {"Authentication-Results:\r\n", "Authentication-Results: (mx.test\r\n", "Authentication-Results\r\n",
          "X-Authentication-Results: mx.test; x\r\n", "Authentication-Results: mx.test.evil; x\r\n"}) {
        expect(kept + body, PLAIN, kept + body, 0);
    }
}

TEST(SmtpHead, AFieldThatNeverSaysWhoseItIsGoes)
{
    uint32_t n;
    std::string field =
        "Authentication-Results: (" + std::string(2 * SMTP_HEAD_FIELD_BYTES_MAX, 'x') + ") mx.test; x\r\n";
    for (size_t split : {size_t(0), size_t(30), field.size() / 2, field.size()}) {
        EXPECT_EQ("A: b\r\n\r\nc", filter(field + "A: b\r\n\r\nc", split, PLAIN, &n));
    }
}

TEST(SmtpHead, SaysWhoSentItWhereTheHeaderDoesNot)
{
    expect("From: me\r\nSender: boss\r\nA: b\r\n\r\nc", AUTHORS, "From: me\r\nSender: boss\r\nA: b\r\n\r\nc", 0);
    expect("Sender: boss\r\n x\r\nA: b\r\nFrom:\r\n me\r\n\r\nc", AUTHORS,
           "Sender: boss\r\n x\r\nA: b\r\nFrom:\r\n me\r\n\r\nc", 0);
    expect("From: boss\r\nSender: me\r\n\r\nc", AUTHORS, "From: boss\r\nSender: me\r\n\r\nc", 0);
    expect("From: boss\r\nA: b\r\n\r\nc", AUTHORS, "From: boss\r\nA: b\r\nSender: who\r\n\r\nc", 0);
    expect("Sender: boss\r\n x\r\nFrom: boss\r\nsender : y\r\nA: b\r\n\r\nSender: z\r\n", AUTHORS,
           "From: boss\r\nA: b\r\nSender: who\r\n\r\nSender: z\r\n", 0);
    expect("", AUTHORS, "Sender: who\r\n", 0);
}

/* The rest of so long a header is not buffered. The fields until then decide. */
TEST(SmtpHead, AHeaderOfAnyLengthGetsThrough)
{
    uint32_t n;
    std::string many;
    while (many.size() < 3 * SMTP_HEAD_AUTHORS_BYTES_MAX) {
        many += "To: somebody@example.test\r\n";
    }
    EXPECT_EQ("From: boss\r\n" + many + "Sender: who\r\n\r\nc",
              filter("From: boss\r\nSender: boss\r\n" + many + "Sender: x\r\n\r\nc", 100000, AUTHORS, &n));
    EXPECT_EQ("From: me\r\nSender: boss\r\n" + many + "\r\nc",
              filter("From: me\r\nSender: boss\r\n" + many + "\r\nc", 100000, AUTHORS, &n));
}

TEST(SmtpHead, the_first_from_address_is_kept_whole_or_not_at_all_at_every_split)
{
    const std::pair<std::string, const char *> cases[] = {
        {"FROM : \"x@y\" (c)\r\n\t<a@b.test>, c@d\r\nFrom: e@f\r\n", "a@b.test"},
        {"From: Shop, Inc. <a@b.test>\r\n", "a@b.test"},
        {"From: a@b.test\r\nTo: c@d\r\n", "a@b.test"},
        {"Resent-From: a@b\r\n\r\nFrom: c@d\r\n", ""},
        {"From: \"a\x1b\"@b\r\n", ""},
        {"From: a\xff@b\r\n", ""},
        {"From: " + std::string(253, 'a') + "@b\r\n", ""},
        {"From: " + std::string(1010, 'n') + " <a@bank.test.other.test>\r\n", ""}};
    for (const auto &[in, want] : cases) {
        for (size_t split = 0; split <= in.size(); split++) {
            char from[TRACE_FROM_BYTES_MAX + 1];
            smtp_head h;
            buf out;
            smtp_head_init(&h);
            buf_init(&out, 1 << 20);
            EXPECT_EQ(smtp_head_feed(&h, slice_make(in.data(), split), &out), OK);
            EXPECT_EQ(smtp_head_feed(&h, slice_make(in.data() + split, in.size() - split), &out), OK);
            smtp_head_from(&h, from);
            buf_fini(&out);
            smtp_head_fini(&h);
            ASSERT_STREQ(want, from) << in;
        }
    }
}

TEST(SmtpHead, AnyAuthorBesidesTheFirstIsNoticed)
{
    const std::pair<std::string, bool> cases[] = {{"From: \"b@x.test\" <a@x.test>\r\n", false},
                                                  {"Subject: no author\r\n", false},
                                                  {"From: a@x.test, b@x.test\r\n", true},
                                                  {"From: a@x.test\r\nFrom: b@x.test\r\n", true},
                                                  {"From: " + std::string(1100, 'n') + " <a@x.test>\r\n", true}};
    for (const auto &[in, want] : cases) {
        char from[TRACE_FROM_BYTES_MAX + 1];
        smtp_head h;
        buf out;
        smtp_head_init(&h);
        buf_init(&out, 1 << 20);
        EXPECT_EQ(smtp_head_feed(&h, slice_make(in.data(), in.size()), &out), OK);
        smtp_head_from(&h, from);
        EXPECT_EQ(want, smtp_head_has_other_authors(&h, from)) << in;
        buf_fini(&out);
        smtp_head_fini(&h);
    }
}

extern "C" {
#include "proto/message/sort_text.h"
}

#include <string>
#include <vector>

#include <gtest/gtest.h>

extern "C" {
#include "proto/message/message.h"
}

namespace
{

slice view_of(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

class SortText : public ::testing::Test
{
  protected:
    SortText()
    {
        msg_sort_scratch_init(&scratch);
    }
    ~SortText() override
    {
        msg_sort_scratch_fini(&scratch);
    }
    static std::string envelope_of(const std::string &header)
    {
        msg_parser *p = nullptr;
        msg_record r = {};
        buf record;
        buf_init(&record, 1 << 20);
        EXPECT_EQ(OK, msg_parser_new(&msg_limits_default, &p));
        EXPECT_EQ(OK, msg_parser_feed(p, view_of(header + "\r\n\r\n")));
        EXPECT_EQ(OK, msg_parser_finish(p, &record));
        EXPECT_EQ(OK, msg_record_decode(buf_slice(&record), &r));
        std::string envelope(r.envelope.p, r.envelope.p + r.envelope.n);
        msg_parser_free(p);
        buf_fini(&record);
        return envelope;
    }
    /* With a "*" in front for a reply or forward. */
    std::string subject(const std::string &value)
    {
        slice text;
        bool reply;
        EXPECT_EQ(OK, msg_sort_subject(&scratch, view_of(value), &text, &reply));
        std::string base(text.p, text.p + text.n);
        enum err e = msg_sort_envelope_subject(&scratch, view_of(envelope_of("Subject:" + value)), &text);
        EXPECT_TRUE(e == ERR_NOTFOUND || (e == OK && base == std::string(text.p, text.p + text.n))) << value;
        return (reply ? "*" : "") + base;
    }
    /* "mailbox|display" */
    std::string address(const std::string &header, msg_envelope_item item)
    {
        const std::string envelope = envelope_of(header);
        slice text;
        EXPECT_EQ(OK, msg_sort_mailbox(&scratch, view_of(envelope), item, &text));
        std::string both = std::string(text.p, text.p + text.n) + "|";
        EXPECT_EQ(OK, msg_sort_display(&scratch, view_of(envelope), item, &text));
        return both + std::string(text.p, text.p + text.n);
    }
    static std::vector<uint64_t> references(const std::string &value, const std::string &in_reply_to = "")
    {
        uint64_t ids[MSG_SORT_REFERENCES_MAX];
        return {ids, ids + msg_sort_references(view_of(value), view_of(in_reply_to), ids)};
    }
    msg_sort_scratch scratch;
};

TEST_F(SortText, ABaseSubjectIsDecodedAndKnowsWhetherItWasAReply)
{
    EXPECT_EQ("", subject(""));
    EXPECT_EQ("A \"B\" \\C", subject(" a\r\n\t \"b\"  \\c "));
    EXPECT_EQ("X", subject("[list] x"));
    EXPECT_EQ("[LIST]", subject("[a][list]"));
    EXPECT_EQ("REX: X", subject("Rex: x"));
    for (const char *reply : {"Re: x", "[list] RE [2]: fw:x", "x (Fwd) ", "[Fwd: x]", "=?utf-8?q?Re=3A=C2=A0x?="}) {
        EXPECT_EQ("*X", subject(reply)) << reply;
    }
    EXPECT_EQ("A\xcc\x88PFEL", subject("\xc3\xa4pfel"));
    EXPECT_EQ("A\xcc\x88PFEL", subject("=?iso-8859-1?q?=C4pfel?="));
}

TEST_F(SortText, OnlyASpaceBeforeTheFirstFoldStays)
{
    EXPECT_EQ("A B  C D", subject(" a b \r\n\tc \r\n d"));
    EXPECT_EQ("A B C", subject(" a  b \r\n c"));
    EXPECT_EQ("A  B", subject(" =?utf-8?q?a?= \r\n b"));
    EXPECT_EQ("*A", subject(" Re: \n a"));
    EXPECT_EQ("AB", subject("=?utf-8?q?a?= \r\n =?utf-8?q?b?="));
}

TEST_F(SortText, AnAddressFieldIsComparedByItsFirstAddress)
{
    const std::string before =
        "Date: (\"\r\nSubject: \xc3\xa4 ) \"{3}\r\nFrom: \"a) \\\" (\" <f@x>, \xc3\xa4 <g@x>\r\n";
    EXPECT_EQ("F|A) \" (", address(before, MSG_ENVELOPE_FROM));
    EXPECT_EQ("|", address(before, MSG_ENVELOPE_TO));
    EXPECT_EQ("T|T@X", address(before + "To: t@x, Al <a@x>", MSG_ENVELOPE_TO));
    EXPECT_EQ("T|T@X", address(before + "To: \"\" <t@x>", MSG_ENVELOPE_TO));
    EXPECT_EQ("TEAM|TEAM", address(before + "To: team: a@x;", MSG_ENVELOPE_TO));
    EXPECT_EQ("C|O\xcc\x88", address(before + "To: t@x\r\nCc: =?utf-8?q?=C3=B6=00z?= <c@x>", MSG_ENVELOPE_CC));
}

TEST_F(SortText, MessageIdsAreNormalisedAndInvalidOnesLeftOut)
{
    const auto two = references("<a.b@x> <c@x>");
    ASSERT_EQ(2u, two.size());
    EXPECT_EQ(two, references("<\"a.b\"@x>,<no-at> word <> < c (why)\r\n @x > <open@x", "<d@x>"));
    EXPECT_NE(two, references("<A.b@x> <c@x>"));
    EXPECT_EQ(std::vector<uint64_t>{two[1]}, references("<no-at>", "your mail <c@x> <d@x>"));
    EXPECT_TRUE(references("", "c@x").empty());
}

TEST_F(SortText, OfTooManyReferencesTheFirstAndTheLastOnesAreKept)
{
    std::string value;
    for (int i = 0; i < 5000; i++) {
        value += " <" + std::to_string(i) + "@x>";
    }
    const auto ids = references(value);
    ASSERT_GT(ids.size(), MSG_SORT_REFERENCES_MAX / 2u);
    EXPECT_EQ(references("<0@x> <4998@x> <4999@x>"), (std::vector<uint64_t>{ids[0], ids[ids.size() - 2], ids.back()}));
}

} // namespace

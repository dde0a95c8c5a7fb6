#include "tests/unit/frontend/mail/downgraded.hh"

#include <random>

#include "tests/unit/proto/message/parse.h"

namespace
{

using std::string;

const string MIME = "MIME-Version: 1.0\r\n";
const string TEXT = "Content-Type: text/plain; charset=utf-8\r\n";
const string PRINTABLE = "Content-Transfer-Encoding: quoted-printable\r\n";
const string BASE64 = "Content-Transfer-Encoding: base64\r\n";
const string EIGHT_BIT = "Content-Transfer-Encoding: 8bit\r\n";

string multipart(const string &boundary, const string &subtype = "mixed")
{
    return "Content-Type: multipart/" + subtype + "; boundary=\"" + boundary + "\"\r\n\r\n";
}

string repeat(const string &text, size_t n)
{
    string all;
    while (n-- > 0) {
        all += text;
    }
    return all;
}

void expect_at_every_split(const string &message, const string &wanted, DowngradeOptions options = {})
{
    ASSERT_EQ(downgraded(message, 0, 1, options), wanted);
    for (size_t split = 0; split <= message.size(); split++) {
        ASSERT_EQ(downgraded(message, split, 1 << 30, options), wanted) << split;
    }
}

string field_text(const string &field)
{
    Buf out;
    EXPECT_EQ(OK, msg_header_decode(to_slice(field.substr(field.find(':') + 1)), &out.b));
    return out.str();
}

TEST(Downgrade, TextGetsAnEncodingAndTheFieldsThatItLacks)
{
    expect_at_every_split(MIME + TEXT + EIGHT_BIT + "\r\nä = \r\n-- \r\n",
                          MIME + TEXT + PRINTABLE + "\r\n=C3=A4 =3D=20\r\n=2D-=20\r\n");
    expect_at_every_split("A: b\r\n\r\nä\r\n", "A: b\r\n" + MIME + TEXT + PRINTABLE + "\r\n=C3=A4\r\n");
    expect_at_every_split("A: b\r\n\r\n\xe4\rx ", "A: b\r\n" + MIME + PRINTABLE + "\r\n=E4=0Dx=20");
    expect_at_every_split("Content-Type: image/png\r\n\r\n\xff\r\n",
                          "Content-Type: image/png\r\n" + MIME + BASE64 + "\r\n/w0K\r\n");
}

TEST(Downgrade, TextThatIsMostlyNotAsciiGrowsByAThirdOnly)
{
    const string message = MIME + TEXT + "\r\n" + repeat("Привет, мир\r\n", 20000),
                 result = downgraded(message, 0, 4099);
    EXPECT_EQ(result.find(MIME + TEXT + BASE64), 0u);
    EXPECT_LT(result.size(), message.size() * 14 / 10);
}

TEST(Downgrade, ALineMayHave998Octets)
{
    for (const string &front : {string("A: b\r\n\r\n"), PRINTABLE + "\r\n", BASE64 + "\r\n", string()}) {
        const string longest = front + "A: " + string(995, 'a') + "\r\n";
        EXPECT_EQ(downgraded(longest), longest);
        EXPECT_EQ(downgraded(longest, 0, 1), longest);
        const string longer = front + "A: " + string(996, 'a') + "\r\n";
        EXPECT_TRUE(every_server_takes(downgraded(longer)));
        EXPECT_EQ(downgraded(longer, 0, 1), downgraded(longer));
    }
}

TEST(Downgrade, OnlyTheBadLinesOfAnEncodedPartChange)
{
    const string good = "-" + string(200, 'a') + "=\r\n";
    expect_at_every_split(PRINTABLE + "\r\n" + good + "\xe4=e4 =x= \r\n" + good,
                          PRINTABLE + "\r\n" + good + "=E4=E4 =3Dx=\r\n" + good);
    expect_at_every_split(BASE64 + "\r\n" + good + "YW\xffJj\r\n", BASE64 + "\r\n" + good + "YWJj\r\n");
}

TEST(Downgrade, WhatItsAuthorHasSignedIsKeptOnRequest)
{
    const string signed_part = multipart("s", "signed") + "--s\r\n\r\nä\r\n--s--\r\n";
    const string front = multipart("b") + "--b\r\n" + signed_part + "--b\r\n" + TEXT;
    expect_at_every_split(front + "\r\nä\r\n--b--\r\n", front + PRINTABLE + "\r\n=C3=A4\r\n--b--\r\n", {false, true});
    const string with_dkim = "DKIM-Signature: v=1\r\nSubject: ä\r\n\r\nä\r\n";
    expect_at_every_split(with_dkim, with_dkim, {false, true});
    EXPECT_TRUE(every_server_takes(downgraded(signed_part) + downgraded(with_dkim)));
}

TEST(Downgrade, NamesCommentsAndParametersAreEncodedAndLocalPartsStay)
{
    const std::pair<string, string> rows[] = {
        {"Subject: Re: ä ö b", "Subject: Re: =?utf-8?b?w6Qgw7Y=?= b"},
        {"Subject: \xe4", "Subject: =?unknown-8bit?b?5A==?="},
        {"To: \"ä, b\" <a@b>, c@d (ä)", "To: =?utf-8?b?w6QsIGI=?= <a@b>, c@d (=?utf-8?b?w6Q=?=)"},
        {"Cc: ä: \"x\" <ä@b>, ö@b;", "Cc: =?utf-8?b?w6Q=?= : \"x\" <ä@b>, ö@b;"},
        {"Content-Disposition: inline; filename=\"ä;.txt\"; a=b",
         "Content-Disposition: inline;\r\n filename*=utf-8''%C3%A4%3B.txt; a=b"},
        {"Content-Disposition: inline; filename*0=\"a \"; filename*1=\"ä%\"; a=b",
         "Content-Disposition: inline;\r\n filename*0*=utf-8''a%20;\r\n filename*1*=%C3%A4%25; a=b"},
        {"Content-Disposition: inline; filename*0*=utf-8''%C3%B6; filename*1=ä",
         "Content-Disposition: inline; filename*0*=utf-8''%C3%B6;\r\n filename*1*=%C3%A4"},
        {"Content-Disposition: inline; filename*0=\xc3; filename*1=\xa4",
         "Content-Disposition: inline; filename*0=\xc3; filename*1=\xa4"},
        {"To: a@köln.test (ä), b <c@köln.test>, ä@köln.test",
         "To: a@xn--kln-sna.test (=?utf-8?b?w6Q=?=), b <c@xn--kln-sna.test>, ä@köln.test"},
        {"Received: by b for <a@köln.test>; now", "Received: by b for <a@xn--kln-sna.test>; now"},
        {"Message-ID: <ä@b>", "Message-ID: <ä@b>"},
    };
    for (const auto &[field, wanted] : rows) {
        expect_at_every_split(field + "\r\n\r\nx", wanted + "\r\n\r\nx");
    }
    const string latin = "Content-Type: text/plain; charset=ISO-8859-1\r\n";
    EXPECT_EQ(downgraded(latin + "Subject: \xe4\r\n"), latin + "Subject: =?iso-8859-1?b?5A==?=\r\n");
}

TEST(Downgrade, WithSmtputf8OnlyTheMessagesOwnHeaderKeepsItsText)
{
    const string front = "Subject: ä\r\nContent-Type: message/rfc822\r\n\r\n";
    expect_at_every_split(front + "Subject: ä\r\n", front + "Subject: =?utf-8?b?w6Q=?=\r\n", {true, false});
}

TEST(Downgrade, ASubjectReadsAsBefore)
{
    const string word = "=?utf-8?q?=C3=B6?=";
    for (const string &text :
         {word + " ä " + word + " x", repeat("ä", 700), repeat("abc ", 400) + "d", "a " + string(3000, 'b') + " c"}) {
        const string field = "Subject: " + text + "\r\n", result = downgraded(field);
        EXPECT_TRUE(every_server_takes(result));
        EXPECT_EQ(field_text(result), field_text(field));
    }
}

TEST(Downgrade, RandomMixturesOfRawTextAndEncodedWordsReadAsBefore)
{
    const string pieces[] = {" ",
                             " ",
                             "\t",
                             "a",
                             "ä",
                             "=?",
                             "?=",
                             "=?UTF-8?Q?ö_=C3=BC?=",
                             "=?utf-8?q?a b?=",
                             "=?utf-8?b?w6Q=?=",
                             "=?iso-8859-1?q?=E4?=",
                             "=?utf-8?q?" + repeat("ß", 500) + "?="};
    std::mt19937 rng(1);
    for (int round = 0; round < 2000 && !HasFailure(); round++) {
        string field = "Subject: ä";
        for (size_t n = rng() % 8; n > 0; n--) {
            field += pieces[rng() % std::size(pieces)];
        }
        field += "x\r\n";
        const string result = downgraded(field);
        EXPECT_TRUE(every_server_takes(result)) << field;
        EXPECT_EQ(field_text(result), field_text(field)) << field;
    }
}

TEST(Downgrade, AUuencodedPartKeepsItsEncoding)
{
    const string front = "Content-Transfer-Encoding: X-UUE\r\n\r\nbegin 644 ", back = ".txt\r\n#86)C\r\n`\r\nend\r\n";
    expect_at_every_split(front + "ä" + back, front + "ä" + back, {false, true});
    expect_at_every_split(front + "ä" + back, front + "__" + back);
}

TEST(Downgrade, AListWithoutSpacesIsFoldedBetweenItsItems)
{
    for (const string &item : {string("<0123456789@example.org>"), string("someone@example.org,")}) {
        string result = downgraded("References: " + repeat(item, 200) + "\r\n");
        EXPECT_TRUE(every_server_takes(result));
        for (size_t at; (at = result.find(item + "\r\n ")) != string::npos;) {
            result.erase(at + item.size(), 3);
        }
        EXPECT_EQ(result, "References: " + repeat(item, 200) + "\r\n");
    }
    EXPECT_EQ(downgraded("To: a@b," + string(3000, ' ') + "c@d" + string(3000, ' ') + "\r\n"), "To: a@b,\r\n c@d\r\n");
}

TEST(Downgrade, WhatTheParserWouldNotLookIntoPasses)
{
    const string deep = repeat("Content-Type: message/rfc822\r\n\r\n", msg_limits_default.depth_max + 5) + "\r\nä";
    const string long_header = repeat("A: b\r\n", msg_limits_default.header_bytes_max / 5) + "\r\nä";
    EXPECT_TRUE(downgraded(deep) == deep);
    EXPECT_TRUE(downgraded(long_header, 0, 5000) == long_header);
}

TEST(Downgrade, OnlyAPartWithoutAnEncodingNeedsRoomInTheSpool)
{
    const string body = "\r\n" + repeat("YWJj\r\n", 50000);
    EXPECT_TRUE(downgraded(BASE64 + body, 0, 5000, {false, false, 0}) == BASE64 + body);
    EXPECT_EQ(downgraded(TEXT + body, 0, 5000, {false, false, 0}), "ERR_FULL");
    EXPECT_TRUE(downgraded(TEXT + body, 0, 5000) == TEXT + body);
}

TEST(Downgrade, MailThatNeedsNothingKeepsItsOctets)
{
    size_t compared = 0;
    for (const string &path : mail_paths()) {
        const string mail = read_file(path);
        if (every_server_takes(mail)) {
            EXPECT_TRUE(downgraded(mail, 0, 1000) == mail) << path;
            compared++;
        }
    }
    EXPECT_GT(compared, 20u);
}

/* Writes a random tree of parts, with text that comes close to being a delimiter when its line is broken. */
struct Author {
    std::mt19937 rng;
    unsigned n_multiparts = 0;

    string text(const std::vector<string> &pieces)
    {
        string all = "x";
        for (size_t n = rng() % 12; n > 0; n--) {
            all += repeat(pieces[rng() % pieces.size()], rng() % 4 == 0 ? rng() % 400 : 1);
        }
        return all + "x\r\n";
    }

    string leaf()
    {
        const string near = string(70 + rng() % 8, 'a') + "--b0\r\n";
        switch (rng() % 4) {
        case 0:
            return TEXT + PRINTABLE + "\r\n" + text({"=C3=A4", "ä", "a b", "=\r\n", "x\r\n", "\xe4" + near});
        case 1:
            return BASE64 + "\r\n" + text({"YWJj", "\r\n", "\xe4"});
        default:
            return (rng() % 2 == 0 ? TEXT : "Content-Type: image/png\r\n") + "\r\n" +
                   text({"ä", "=", " ", "\t\r\n", "\r\n", "word ", ".", near});
        }
    }

    string part(unsigned depth)
    {
        const size_t kind = depth < 3 ? rng() % 4 : 3;
        if (kind == 0) {
            return "Content-Type: message/rfc822\r\n\r\nSubject: ä\r\n" + part(depth + 1);
        }
        if (kind == 3) {
            return leaf();
        }
        const string b = "b" + std::to_string(n_multiparts++);
        string all = multipart(b) + text({"ä", "a preamble"});
        for (size_t n = 1 + rng() % 3; n > 0; n--) {
            all += "--" + b + "\r\n";
            all += part(depth + 1);
        }
        return all + "--" + b + "--\r\n" + text({"ä", "an epilogue"});
    }
};

string decoded(const string &message, const msg_part &part)
{
    msg_decoder *d = nullptr;
    Buf out;
    EXPECT_EQ(OK, msg_decoder_new(part.encoding, nullptr, &d));
    EXPECT_EQ(OK, msg_decoder_feed(d, to_slice(message.substr(part.body_off, part.body_bytes)), &out.b));
    EXPECT_EQ(OK, msg_decoder_finish(d, &out.b));
    msg_decoder_free(d);
    return out.str();
}

TEST(Downgrade, RandomTreesKeepTheirShapeAndWhatEachPartDecodesTo)
{
    for (unsigned seed = 0; seed < 100 && !HasFailure(); seed++) {
        SCOPED_TRACE(seed);
        Author author = {std::mt19937(seed)};
        const string sent = author.part(0), result = downgraded(sent, 0, 1 + author.rng() % 3000);
        const Record before(parse(sent)), after(parse(result));
        EXPECT_TRUE(every_server_takes(result));
        EXPECT_TRUE(downgraded(sent) == result);
        ASSERT_EQ(after.r.n_parts, before.r.n_parts);
        for (uint32_t i = 0; i < after.r.n_parts; i++) {
            EXPECT_EQ(after.part(i).parent, before.part(i).parent);
            if (after.part(i).kind == MSG_PART_LEAF) {
                EXPECT_TRUE(decoded(result, after.part(i)) == decoded(sent, before.part(i))) << i;
            }
        }
    }
}

} // namespace

extern "C" {
#include "proto/message/binary.h"
}

#include <random>

extern "C" {
#include "proto/base/mem.h"
}

#include "tests/unit/proto/message/parse.h"

namespace
{

using std::string;

const string BINARY = "Content-Transfer-Encoding: binary\r\n";
const string BASE64 = "Content-Transfer-Encoding: base64\r\n";
const string EIGHT_BIT = "Content-Transfer-Encoding: 8bit\r\n";
const string MESSAGE = "Content-Type: message/rfc822\r\n";

string multipart_header(const string &boundary, const string &subtype = "mixed")
{
    return "Content-Type: multipart/" + subtype + "; boundary=\"" + boundary + "\"\r\n";
}

err convert_with(msg_binary *b, const string &message, size_t first, size_t step, buf *out)
{
    TRY(msg_binary_feed(b, slice_sub(to_slice(message), 0, first), out));
    for (size_t at = first; at < message.size(); at += step) {
        TRY(msg_binary_feed(b, slice_sub(to_slice(message), at, at + step), out));
    }
    return msg_binary_finish(b, out);
}

/* Feeds so many bytes first, and the rest in steps. The result, or the name of the error. */
string convert(const string &message, size_t first = 0, size_t step = 1 << 30)
{
    msg_binary *b = nullptr;
    Buf out;
    err e = msg_binary_new(&b);
    if (e == OK) {
        e = convert_with(b, message, first, step, &out.b);
    }
    msg_binary_free(b);
    return e == OK ? out.str() : err_name(e);
}

void expect_at_every_split(const string &message, const string &converted)
{
    ASSERT_EQ(convert(message, 0, 1), converted);
    for (size_t split = 0; split <= message.size(); split++) {
        ASSERT_EQ(convert(message, split), converted) << split;
    }
}

string repeat(const string &text, size_t n)
{
    string all;
    while (n-- > 0) {
        all += text;
    }
    return all;
}

TEST(Binary, ABodyThatEndsWithTheMessageKeepsItsLastLineEnd)
{
    expect_at_every_split("A: b\r\n" + BINARY + "C: d\r\n\r\n" + string("\0\r\n", 3),
                          "A: b\r\n" + BASE64 + "C: d\r\n\r\nAA0K");
    expect_at_every_split(BINARY + "\r\n", BASE64 + "\r\n");
}

TEST(Binary, LinesOfBase64Have76Characters)
{
    const string line = repeat("YWFh", 19), front = multipart_header("b") + "\r\n--b\r\n";
    const std::pair<size_t, string> rows[] = {
        {57, line}, {58, line + "\r\nYQ=="}, {59, line + "\r\nYWE="}, {114, line + "\r\n" + line}};
    for (const auto &[n, encoded] : rows) {
        for (const string &around : {string(), front}) {
            const string end = around.empty() ? "" : "\r\n--b--\r\n";
            expect_at_every_split(around + BINARY + "\r\n" + string(n, 'a') + end,
                                  around + BASE64 + "\r\n" + encoded + end);
        }
    }
}

TEST(Binary, TheLineEndInFrontOfADelimiterIsNotEncoded)
{
    const string front = multipart_header("b") + "\r\n--b\r\n";
    const std::pair<string, string> rows[] = {{"--b--", "--b--"},
                                              {"\r\n--b--", "\r\n--b--"},
                                              {"\r\r\n--b-- \r\n\r", "DQ==\r\n--b-- \r\n\r"},
                                              {"\n\r\n--b\r\n\r\nx", "Cg==\r\n--b\r\n\r\nx"},
                                              {"\r\n\r\n--b--\r\n", "DQo=\r\n--b--\r\n"},
                                              {"x\n--b--\n", "eA==\n--b--\n"},
                                              {"--bx\r--b\r\n--b--", "LS1ieA0tLWI=\r\n--b--"}};
    for (const auto &[body, encoded] : rows) {
        expect_at_every_split(front + BINARY + "\r\n" + body, front + BASE64 + "\r\n" + encoded);
    }
}

TEST(Binary, ContainersAreRelabelledAndDigestsHoldMessages)
{
    auto message = [](const string &container, const string &leaf, const string &body) {
        return container + multipart_header("d", "digest") + "\r\n--d\r\n" + container + "\r\n" + leaf + "\r\n" + body +
               "\r\n--d\r\n" + MESSAGE + container + "\r\n" + multipart_header("i") + "\r\n--i\r\n" + leaf + "\r\n" +
               body + "\r\n--d--\r\n--i\r\n" + BINARY + "\r\nan epilogue\r\n";
    };
    expect_at_every_split(message(BINARY, BINARY, "\n"), message(EIGHT_BIT, BASE64, "Cg=="));
}

TEST(Binary, TheFieldIsFoundInAnySpellingAndChangedEachTime)
{
    expect_at_every_split("content-transfer-encoding :(so)\r\n BINARY\r\nA: b\r\n" + EIGHT_BIT + "\r\nx",
                          "content-transfer-encoding: base64\r\nA: b\r\n" + BASE64 + "\r\neA==");
    const string front = multipart_header("b") + "\r\n--b\r\n";
    expect_at_every_split(front + BINARY + "--b\r\n" + BINARY, front + BASE64 + "--b\r\n" + BASE64);
}

TEST(Binary, MailWithoutBinaryPartsKeepsItsOctets)
{
    size_t compared = 0;
    for (const string &path : mail_paths()) {
        const string mail = read_file(path);
        if (strcasestr(mail.c_str(), "binary") == nullptr && !Record(parse(mail)).r.lacks) {
            EXPECT_TRUE(convert(mail, 0, 1000) == mail) << path;
            compared++;
        }
    }
    EXPECT_GT(compared, 20u);
}

TEST(Binary, WhatTheParserWouldNotLookIntoIsRefused)
{
    for (const string &container : {MESSAGE + "\r\n", multipart_header("b") + "\r\n--b\r\n"}) {
        const string deepest = repeat(container, msg_limits_default.depth_max);
        EXPECT_EQ(convert(deepest + BINARY + "\r\nx"), deepest + BASE64 + "\r\neA==");
        EXPECT_EQ(convert(deepest + container), "ERR_LIMIT");
    }
    const string longest = "A: " + string(msg_limits_default.header_bytes_max - 7, 'b') + "\r\n\r\n";
    EXPECT_TRUE(convert(longest) == longest);
    EXPECT_EQ(convert("A" + longest), "ERR_LIMIT");
}

/* Writes a random tree of parts. No boundary begins like another one. */
struct Author {
    std::mt19937 rng;
    std::vector<string> boundaries; /* those around the present part */
    std::vector<string> bodies;     /* of the leaves */
    unsigned n_multiparts = 0;

    string octets()
    {
        const string b = boundaries.empty() ? "b" : boundaries[rng() % boundaries.size()];
        const string near[] = {"\r",
                               "\n",
                               "\r\n",
                               "\r\n--" + b + "x",
                               "\r\n--" + b + "--x",
                               "\r\n--" + b.substr(0, b.size() - 1) + "\r\n",
                               "x\r--" + b + "\r\n",
                               "\r\n--" + b + string(600, ' ') + "\r\n"};
        string all;
        for (size_t n = rng() % 8; n > 0; n--) {
            for (size_t k = rng() % 2 * (rng() % 130); k > 0; k--) {
                all += static_cast<char>(rng());
            }
            all += near[rng() % std::size(near)];
        }
        return all + string(rng() % 2, '\0');
    }

    string header(const string &type, bool binary)
    {
        const string label = binary ? BINARY : "";
        return (rng() % 2 == 0 ? type + label : label + type) + "\r\n";
    }

    string parts(unsigned depth)
    {
        const string b = "b" + std::to_string(n_multiparts++) + ".";
        const bool digest = rng() % 3 == 0;
        string all = header(multipart_header(b, digest ? "digest" : "mixed"), rng() % 2 == 0) + "a preamble";
        boundaries.push_back(b);
        for (size_t n = 1 + rng() % 3; n > 0; n--) {
            all += "\r\n--" + b + string(rng() % 3, ' ') + "\r\n";
            all += digest ? header("", rng() % 2 == 0) : "";
            all += part(depth + 1);
        }
        boundaries.pop_back();
        return rng() % 5 == 0 ? all : all + "\r\n--" + b + "--\r\nan epilogue";
    }

    string part(unsigned depth)
    {
        const size_t kind = rng() % (depth < 4 ? 6 : 3);
        if (kind > 3) {
            return parts(depth);
        }
        if (kind == 3) {
            const string front = header(MESSAGE, rng() % 2 == 0);
            return front + part(depth + 1);
        }
        bodies.push_back(kind == 0 ? "--text\r\n\xe4\r\n" : octets());
        return header("Content-Type: image/png\r\n", kind != 0) + bodies.back();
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

void expect_lines(const string &text)
{
    for (size_t i = 1; i < text.size(); i++) {
        ASSERT_TRUE(text[i] != '\0' && (text[i - 1] == '\r') == (text[i] == '\n')) << i;
    }
    EXPECT_NE(text.back(), '\r');
}

TEST(Binary, RandomTreesKeepTheirShapeAndTheOctetsOfEachPart)
{
    for (unsigned seed = 0; seed < 500 && !HasFailure(); seed++) {
        SCOPED_TRACE(seed);
        Author author = {std::mt19937(seed), {}, {}};
        const string sent = author.part(0), stored = convert(sent, 0, 1 + author.rng() % 700);
        const Record before(parse(sent)), after(parse(stored));
        std::vector<string> bodies;
        expect_lines(stored);
        ASSERT_EQ(after.r.n_parts, before.r.n_parts);
        for (uint32_t i = 0; i < after.r.n_parts; i++) {
            const msg_part part = after.part(i);
            EXPECT_EQ(part.parent, before.part(i).parent);
            EXPECT_EQ(part.kind, before.part(i).kind);
            EXPECT_NE(part.encoding, MSG_ENC_BINARY);
            if (part.kind == MSG_PART_LEAF) {
                bodies.push_back(decoded(stored, part));
            }
        }
        EXPECT_EQ(bodies, author.bodies);
    }
}

TEST(Binary, WithoutMemoryItFailsAndChangesNothing)
{
    const string message =
        multipart_header("b") + BINARY + "\r\n--b\r\n" + BINARY + "\r\n" + string(5000, '\n') + "--b--";
    const string whole = convert(message);
    bool fired = true;
    for (uint64_t nth = 1; fired; nth++) {
        mem_fail_nth(nth);
        const string got = convert(message);
        fired = mem_fail_fired();
        mem_fail_nth(0);
        ASSERT_EQ(got, fired ? "ERR_NOMEM" : whole);
    }
}

} // namespace

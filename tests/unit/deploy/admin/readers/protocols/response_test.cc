#include <gtest/gtest.h>

extern "C" {
#include "deploy/admin/readers/protocols/imap_response.h"
#include "deploy/admin/readers/protocols/sieve_client.h"
#include "proto/base/scope.h"
#include "proto/mail/flags.h"
}

using namespace std::string_literals;

namespace
{

using Texts = std::vector<std::string>;

std::string text_of(struct slice s)
{
    return s.n == 0 ? "" : std::string((const char *)s.p, s.n);
}

struct slice slice_of(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

/* The responses in these pieces of a stream, and then the name of an error. */
Texts framed(const Texts &pieces, enum response_syntax syntax = RESPONSE_IMAP, uint64_t literal_bytes_max = 100)
{
    Texts out;
    SCOPED(response_frame_fini) struct response_frame f;
    response_frame_init(&f, syntax, literal_bytes_max);
    for (const std::string &piece : pieces) {
        size_t n = 0;
        for (struct slice in = slice_of(piece); in.n > 0; in = slice_sub(in, n, in.n)) {
            enum err e = response_frame_feed(&f, in, &n);
            if (e != OK) {
                out.push_back(err_name(e));
                return out;
            }
            if (f.complete) {
                out.push_back(text_of(response_frame_text(&f)));
            }
        }
    }
    return out;
}

void expect_at_every_split(const Texts &responses, enum response_syntax syntax)
{
    std::string all;
    for (const std::string &r : responses) {
        all += r + "\r\n";
    }
    for (size_t a = 0; a <= all.size(); a++) {
        for (size_t b : {a, a + 1, a + 2}) {
            b = std::min(b, all.size());
            ASSERT_EQ(framed({all.substr(0, a), all.substr(a, b - a), all.substr(b)}, syntax), responses) << a;
        }
    }
}

TEST(ResponseFrame, EverySplitGivesTheSameResponses)
{
    expect_at_every_split({"* 1 FETCH (BODY[] {14}\r\nc1 OK\r\n\0{3}\r\n\n UID 7 X {0}\r\n)"s,
                           "* LIST () \".\" {3}\r\nOK ", "c1 NO no such folder: a{5}", "* OK {2}", "c2 OK done"},
                          RESPONSE_IMAP);
    expect_at_every_split({"{7}\r\nkeep;\r\n", "NO {4}\r\nOK\r\n", "\"a OK b\" {2}\r\nxy", "OK"}, RESPONSE_MANAGESIEVE);
}

TEST(ResponseFrame, LinesAndLiteralsAreBounded)
{
    const std::string sixty = "{60}\r\n" + std::string(60, 'x');
    EXPECT_EQ(framed({"* X " + sixty + "\r\n* X " + sixty + "\r\n"}).size(), 2u);
    EXPECT_EQ(framed({"* X " + sixty + " " + sixty + "\r\n"}), Texts{"ERR_LIMIT"});
    EXPECT_EQ(framed({"* X {18446744073709551615}\r\n"}), Texts{"ERR_LIMIT"});
    EXPECT_EQ(framed({"* X " + std::string(RESPONSE_LINES_BYTES_MAX, 'x')}), Texts{"ERR_LIMIT"});
    EXPECT_EQ(framed(Texts(RESPONSE_LINES_BYTES_MAX / 4, "{0}\r\n")), Texts{"ERR_LIMIT"});
}

class ImapResponse : public testing::Test
{
  protected:
    ImapResponse()
    {
        arena_init(&arena, 1 << 20);
    }
    ~ImapResponse() override
    {
        arena_fini(&arena);
    }
    enum err parse(const std::string &response)
    {
        text = response;
        return imap_response_parse(slice_of(text), &arena, &r);
    }

    struct arena arena;
    std::string text;
    struct imap_response r = {};
};

TEST_F(ImapResponse, FetchHasItsItemsInAnyOrderAmongUnknownOnes)
{
    ASSERT_EQ(
        parse(
            "* 12 FETCH (MODSEQ (5) BODY[] {4}\r\na)\0\" flags (\\seen \\Recent $A  x:y \\Draft) X-GM-LABELS (\"a)\" (b)) "s +
            "INTERNALDATE \" 1-Jan-1970 02:00:07 +0200\" SAVEDATE NIL RFC822.SIZE 4 UID 4294967294)"),
        OK);
    const struct reader_message &m = r.fetched.message;
    EXPECT_EQ(r.number, 12u);
    EXPECT_EQ(r.fetched.items, unsigned{FETCHED_UID | FETCHED_FLAGS | FETCHED_DATE | FETCHED_SIZE | FETCHED_BODY});
    EXPECT_EQ(text_of(r.fetched.octets), "a)\0\""s);
    EXPECT_EQ(m.uid, 4294967294u);
    EXPECT_EQ(m.flags, FLAG_SEEN | FLAG_DRAFT);
    EXPECT_STREQ(m.keywords, "$A x:y");
    EXPECT_EQ(m.internal_s, 7);
    EXPECT_EQ(m.size, 4u);
}

TEST_F(ImapResponse, NilAndAPartAreNoBody)
{
    for (const char *body : {"BODY[] NIL", "BODY[]<0> \"ab\"", "BODY[TEXT] \"ab\""}) {
        ASSERT_EQ(parse("* 1 FETCH (UID 1 "s + body + ")"), OK);
        EXPECT_EQ(r.fetched.items & ~unsigned{FETCHED_PARTIAL}, unsigned{FETCHED_UID}) << body;
        EXPECT_EQ((r.fetched.items & FETCHED_PARTIAL) != 0, strchr(body, '<') != nullptr) << body;
    }
}

TEST_F(ImapResponse, BodystructureGivesTheSizeOfATextThatIsNoMultipart)
{
    const std::string leaf = "(\"text\" {1}\r\n) (\"a\" \"b\") NIL NIL \"7bit\" 42 3)";
    const std::pair<std::string, uint32_t> cases[] = {{leaf, 42},
                                                      {"(" + leaf + " \"mixed\" NIL NIL NIL NIL 7)", 0},
                                                      {"(\"text\" \"plain\" NIL NIL NIL \"7bit\" -1 3)", 0},
                                                      {"(\"text\")", 0}};
    for (const auto &[structure, size] : cases) {
        ASSERT_EQ(parse("* 1 FETCH (BODYSTRUCTURE " + structure + " UID 5)"), OK) << structure;
        EXPECT_EQ(r.fetched.text_size, size) << structure;
        EXPECT_EQ(r.fetched.message.uid, 5u);
    }
}

TEST_F(ImapResponse, ABadDateOrKeywordDoesNotCostTheMessage)
{
    ASSERT_EQ(parse("* 1 FETCH (INTERNALDATE \"31-Feb-2020 00:00:00 +0000\" FLAGS (gr\xc3\xbcn good) UID 3)"), OK);
    EXPECT_EQ(r.fetched.message.internal_s, 0);
    EXPECT_STREQ(r.fetched.message.keywords, "good");
    EXPECT_TRUE(r.fetched.lost_keyword);
    EXPECT_EQ(r.fetched.message.uid, 3u);
}

TEST_F(ImapResponse, ABadlyQuotedNameIsNotCutDownToAnotherFolders)
{
    for (const char *name : {"Old Mail", "Old (2019)", "Old (May 2019)", "Old (a) b", "Old )", "Old (", "Old \"Mail\"",
                             "\"Old\" Mail\"", "\"Old\" (2019)\"", "\"Old\" (a (b)", "{3}\r\nOld Mail"}) {
        EXPECT_EQ(parse("* LIST () \"/\" "s + name), ERR_PROTOCOL) << name;
        EXPECT_EQ(parse("* LSUB () \"/\" "s + name), ERR_PROTOCOL) << name;
        EXPECT_EQ(parse("* STATUS "s + name + " (MESSAGES 1)"), ERR_PROTOCOL) << name;
    }
}

TEST_F(ImapResponse, SpacesAndExtendedDataMayFollowAListedName)
{
    for (const char *rest : {"Old  ", "Old ()", "Old (CHILDINFO (\"SUBSCRIBED\")) ", "Old (\"OLDNAME\" ({1}\r\n)))",
                             "\"Old\" (x-a 1:* x-b (c (d \")\")) x-e ())"}) {
        ASSERT_EQ(parse("* LIST () \"/\" "s + rest), OK) << rest;
        EXPECT_EQ(text_of(r.mailbox), "Old");
    }
}

TEST_F(ImapResponse, ListHasNamesInEveryForm)
{
    const std::pair<const char *, const char *> names[] = {{"INBOX.[a]%", "INBOX.[a]%"},
                                                           {"\"a \\\"b\\\\\" (CHILDINFO (\"SUBSCRIBED\"))", "a \"b\\"},
                                                           {"{3}\r\na b", "a b"},
                                                           {"a(b)", "a(b)"},
                                                           {"NIL", "NIL"}};
    for (auto [sent, name] : names) {
        ASSERT_EQ(parse("* LIST (\\HasChildren \\Junk \\Trash) \".\" "s + sent), OK) << sent;
        EXPECT_EQ(text_of(r.mailbox), name);
        EXPECT_EQ(r.listed.special_use, SPECIAL_USE_JUNK);
        EXPECT_FALSE(r.listed.noselect);
    }
    ASSERT_EQ(parse("* LSUB (\\NonExistent) NIL a"), OK);
    EXPECT_TRUE(r.listed.noselect);
    EXPECT_EQ(r.listed.separator, '\0');
}

TEST_F(ImapResponse, NamespacesHaveTheirKinds)
{
    ASSERT_EQ(parse("* NAMESPACE ((\"INBOX.\" \".\" \"X\" (\"y\"))(\"#mh/\" \"/\")) NIL ((\"\" \".\"))"), OK);
    ASSERT_EQ(r.n, 3u);
    EXPECT_EQ(text_of(r.namespaces[0].prefix), "INBOX.");
    EXPECT_EQ(r.namespaces[1].kind, IMAP_NAMESPACE_PERSONAL);
    EXPECT_EQ(r.namespaces[1].separator, '/');
    EXPECT_EQ(r.namespaces[2].kind, IMAP_NAMESPACE_PUBLIC);
}

TEST_F(ImapResponse, CountsComeFromStatusAndFromCodes)
{
    ASSERT_EQ(
        parse("* STATUS \"a\" (MAILBOXID (x) MESSAGES 2 UIDVALIDITY 4294967295 HIGHESTMODSEQ 9223372036854775807) "),
        OK);
    EXPECT_EQ(r.counts.messages, 2u);
    EXPECT_EQ(r.counts.uidvalidity, UINT32_MAX);
    EXPECT_EQ(r.counts.highestmodseq, uint64_t{INT64_MAX});
    ASSERT_EQ(parse("* OK [UIDNEXT 9] next"), OK);
    EXPECT_EQ(r.counts.uidnext, 9u);
    ASSERT_EQ(parse("* OK no folder [UIDNEXT 9]"), OK);
    EXPECT_EQ(r.counts.uidnext, 0u);
}

TEST_F(ImapResponse, AnAclHasPairs)
{
    ASSERT_EQ(parse("* ACL INBOX \"-a b\" lr $group \"\""), OK);
    ASSERT_EQ(r.n, 2u);
    EXPECT_STREQ(r.rights[0].identifier, "-a b");
    EXPECT_STREQ(r.rights[1].letters, "");
}

TEST_F(ImapResponse, WhatIsBrokenIsRefused)
{
    for (const std::string &broken :
         {""s, "+ go on"s, "c1 FETCH (UID 1)"s, "c1 MAYBE"s, "* EXISTS"s, "* 4294967296 EXISTS"s, "* 1 FETCH (UID 0)"s,
          "* 1 FETCH (UID 1"s, "* 1 FETCH (UID)"s, "* 1 FETCH (BODY[] {9}\r\nab)"s, "* 1 FETCH (UID 1) UID 2)"s,
          "* 1 FETCH (X " + std::string(99, '(') + std::string(100, ')'), "* LIST () \".\" \"a\"(b)"s,
          "* LIST () \"..\" a"s, "* OK [UIDVALIDITY 4294967296] x"s, "* NAMESPACE NIL"s, "* ACL a bob"s,
          "* ACL a {5}\r\nbob\0x lr"s}) {
        EXPECT_EQ(parse(broken), ERR_PROTOCOL) << broken;
    }
}

TEST(SieveClient, AStringIsNeverAStatus)
{
    SCOPED_ARENA(arena, 1000);
    struct sieve_line line;
    ASSERT_EQ(sieve_client_parse(slice_str("\"OK\" active"), &arena, &line), OK);
    EXPECT_EQ(line.kind, SIEVE_LINE_STRING);
    EXPECT_TRUE(line.active);
    ASSERT_EQ(sieve_client_parse(slice_str("{9}\r\nOK ACTIVE"), &arena, &line), OK);
    EXPECT_EQ(text_of(line.text), "OK ACTIVE");
    EXPECT_FALSE(line.active);
    ASSERT_EQ(sieve_client_parse(slice_str("no (NONEXISTENT) \"x\""), &arena, &line), OK);
    EXPECT_EQ(line.kind, SIEVE_LINE_NO);
    EXPECT_EQ(sieve_client_parse(slice_str("\"a\" b"), &arena, &line), ERR_PROTOCOL);
}

TEST(SieveClient, ANameThatCyrusHasNotEscapedReachesToTheLastQuote)
{
    SCOPED_ARENA(arena, 1000);
    struct sieve_line line;
    ASSERT_EQ(sieve_client_parse(slice_str(R"("a "b" c" ACTIVE)"), &arena, &line), OK);
    EXPECT_EQ(text_of(line.text), R"(a "b" c)");
    EXPECT_TRUE(line.active && line.unescaped);
    ASSERT_EQ(sieve_client_parse(slice_str(R"("a\")"), &arena, &line), OK);
    EXPECT_EQ(text_of(line.text), R"(a\)");
    EXPECT_FALSE(line.active);
    ASSERT_EQ(sieve_client_parse(slice_str(R"("a \"b\"")"), &arena, &line), OK);
    EXPECT_EQ(text_of(line.text), R"(a "b")");
    EXPECT_FALSE(line.unescaped);
    EXPECT_EQ(sieve_client_parse(slice_str(R"(" ACTIVE)"), &arena, &line), ERR_PROTOCOL);
}

} // namespace

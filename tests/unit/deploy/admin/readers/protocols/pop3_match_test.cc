extern "C" {
#include "deploy/admin/readers/protocols/pop3_match.h"
}

#include <gtest/gtest.h>

namespace
{

using Messages = std::vector<struct match_message>;

/* For each message of IMAP its UIDL and its place: "a:1 b:0 -". */
std::string matched(Messages pop3, Messages imap)
{
    struct match_side p = {pop3.data(), pop3.size()}, i = {imap.data(), imap.size()};
    for (enum match_by by : {MATCH_BY_UIDL, MATCH_BY_HEADER_AND_SIZE, MATCH_BY_HEADER, MATCH_BY_SIZE, MATCH_BY_ORDER}) {
        EXPECT_EQ(pop3_match_pair(&p, &i, by), OK);
    }
    std::vector<struct reader_message> messages(imap.size());
    for (struct reader_message &m : messages) {
        m.uidl = "stale";
    }
    struct reader_list inbox = {};
    inbox.messages = messages.data();
    inbox.n = messages.size();
    pop3_match_apply(&p, &inbox);
    std::string text;
    for (const struct reader_message &m : messages) {
        text += m.uidl == nullptr ? " -" : " " + std::string(m.uidl) + ":" + std::to_string(m.place);
    }
    return text.substr(1);
}

TEST(Pop3Match, TheOrderOfUidsNeedsNoPlaces)
{
    EXPECT_EQ(matched({{"a", 5, 1}, {"b", 5, 2}}, {{nullptr, 5, 1}, {nullptr, 5, 2}}), "a:0 b:0");
}

TEST(Pop3Match, OnlyMessagesInFrontOfTheAscendingRestGetPlaces)
{
    EXPECT_EQ(matched({{"c"}, {"b"}, {"a"}, {"d"}}, {{"a"}, {"b"}, {"c"}, {"d"}}), "a:0 b:2 c:1 d:0");
}

TEST(Pop3Match, AKnownUidlGoesBeforeTheHeaderAndTheHeaderBeforeTheSize)
{
    EXPECT_EQ(matched({{"a", 5, 1}, {"b", 5, 1}}, {{nullptr, 5, 1}, {"a", 5, 1}}), "b:0 a:1");
    EXPECT_EQ(matched({{"a", 5, 1}, {"b", 6, 2}}, {{nullptr, 5, 2}, {nullptr, 6, 1}}), "b:0 a:1");
    EXPECT_EQ(matched({{"a", 5, 1}, {"b", 6, 1}}, {{nullptr, 6, 1}, {nullptr, 5, 1}}), "b:0 a:1");
    EXPECT_EQ(matched({{"a", 5}, {"b", 6}}, {{nullptr, 6}, {nullptr, 5}}), "b:0 a:1");
}

TEST(Pop3Match, DuplicatesAndRepeatedUidlsKeepTheirOrder)
{
    EXPECT_EQ(matched({{"a", 5, 1}, {"b", 5, 1}, {"c", 5, 1}}, {{nullptr, 5, 1}, {nullptr, 5, 1}}), "a:0 b:0");
    EXPECT_EQ(matched({{"a"}, {"a"}}, {{"a"}, {"a"}}), "a:0 a:0");
}

TEST(Pop3Match, OrderAloneCountsOnlyIfAsManyAreLeft)
{
    EXPECT_EQ(matched({{"a", 1}, {"b", 2}}, {{"old", 3}, {nullptr, 4}}), "a:0 b:0");
    EXPECT_EQ(matched({{"a", 1}}, {{"old", 3}, {nullptr, 4}}), "- -");
}

TEST(Pop3Match, AnExpungedMessageTakesNobodysUidl)
{
    EXPECT_EQ(matched({{"a", 5}}, {{nullptr, 5, 0, 0, true}, {nullptr, 5}}), "- a:0");
}

TEST(Pop3Match, TheDigestIgnoresWhatServersChange)
{
    auto digest = [](const char *text) { return pop3_match_digest(slice_str(text)); };
    const uint64_t plain = digest("To: a,\r\n b\r\nSubject: x\r\n\r\n");
    EXPECT_EQ(digest("X-UIDL: 1\n 2\nTo: a, b\nstatus: RO\nSubject: x\x80\n\nbody\n"), plain);
    EXPECT_EQ(digest("To: a, b\r\nSubject: x"), plain);
    EXPECT_NE(digest("To: a,\r\n c\r\nSubject: x\r\n\r\n"), plain);
    EXPECT_NE(digest(""), 0u);
}

} // namespace

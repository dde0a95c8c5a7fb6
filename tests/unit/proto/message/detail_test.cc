extern "C" {
#include "proto/message/detail.h"
}

#include <gtest/gtest.h>

#include <string>

namespace
{

/* The names that a local part may stand for besides itself, the longest first. */
std::string names(const char *delimiters, const std::string &text)
{
    detail_delimiters d;
    std::string all;
    const slice local = slice_str(text.c_str());
    size_t shortest = local.n;
    EXPECT_EQ(OK, detail_delimiters_parse(delimiters, &d));
    for (size_t at = local.n; (at = detail_find_before(&d, local, at)) < local.n; shortest = at) {
        all += text.substr(0, at) + ";";
        EXPECT_TRUE(detail_local_has_name(&d, local, slice_sub(local, 0, at)));
    }
    EXPECT_EQ(shortest, detail_find_first(&d, local));
    EXPECT_LE(detail_find_possible(local), shortest);
    return all;
}

TEST(Detail, EachDelimiterMayBeginOne)
{
    EXPECT_EQ("a-b_c;a-b;a;", names("+-_", "a-b_c+d"));
    EXPECT_EQ("a-b_c;", names("+", "a-b_c+d"));
    EXPECT_EQ("", names("", "a-b_c+d"));
    EXPECT_EQ("+a;;", names("+", "+a+"));
}

TEST(Detail, TheNamesOfListsAndSrsAddressesStayWhole)
{
    for (const char *whole : {"Owner-list", "dev-team-REQUEST", "MAILER-DAEMON", "double-bounce", "SRS0=h=t=d=l"}) {
        EXPECT_EQ("", names("+-=", whole));
    }
    EXPECT_EQ("owner-list;", names("+-", "owner-list-x"));
    EXPECT_EQ("list-request;", names("+-", "list-request+x"));
    EXPECT_EQ("anna;", names("+-", "anna+my-request"));
}

TEST(Detail, OnlyPunctuationThatRoutesNothingIsADelimiter)
{
    detail_delimiters d;
    for (const char *bad : {"a", "1", "+ -", "+,-", "@", "%", "!", "\"", "ä"}) {
        EXPECT_EQ(ERR_INVAL, detail_delimiters_parse(bad, &d)) << bad;
        EXPECT_STREQ("+", detail_delimiters_stored(bad).text);
    }
    ASSERT_EQ(OK, detail_delimiters_parse(DETAIL_POSSIBLE_DELIMITERS DETAIL_POSSIBLE_DELIMITERS, &d));
    EXPECT_STREQ(DETAIL_POSSIBLE_DELIMITERS, d.text);
}

} // namespace

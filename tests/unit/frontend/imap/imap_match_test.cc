#include "imap_fixture.h"

#include <random>

extern "C" {
#include "frontend/imap/mailboxes/imap_match.h"
}

namespace
{

bool match(const std::string &pattern, const std::string &name)
{
    uint64_t left = UINT64_MAX;
    return imap_match(S(pattern), S(name), &left);
}

uint64_t cost(const std::string &pattern, const std::string &name)
{
    uint64_t left = UINT64_MAX;
    (void)imap_match(S(pattern), S(name), &left);
    return UINT64_MAX - left;
}

TEST(ImapMatch, StarCrossesTheSeparatorAndPercentDoesNot)
{
    EXPECT_TRUE(match("*", "a/b/c"));
    EXPECT_TRUE(match("*", ""));
    EXPECT_FALSE(match("%", "a/b"));
    EXPECT_TRUE(match("%", "a"));
    EXPECT_TRUE(match("a/%", "a/b"));
    EXPECT_FALSE(match("a/%", "a/b/c"));
    EXPECT_FALSE(match("a/%", "a"));
    EXPECT_TRUE(match("%/%", "a/b"));
    EXPECT_TRUE(match("a*", "a/b/c"));
    EXPECT_TRUE(match("*c", "a/b/c"));
    EXPECT_TRUE(match("%b*", "ab/c"));
    EXPECT_FALSE(match("a", "A"));
    EXPECT_FALSE(match("", "a"));
    EXPECT_TRUE(match("", ""));
}

TEST(ImapMatch, InboxHasNoCase)
{
    EXPECT_TRUE(match("inbox", "INBOX"));
    EXPECT_TRUE(match("InB%", "INBOX"));
    EXPECT_TRUE(match("inbox/*", "INBOX/a"));
    EXPECT_FALSE(match("inbox/A", "INBOX/a"));
    EXPECT_FALSE(match("inboxes", "INBOXES"));
}

TEST(ImapMatch, ManyWildcardsTakeNoLongTime)
{
    std::string pattern;
    for (int i = 0; i < 500; i++) {
        pattern += i % 2 ? "*a" : "%a";
    }
    EXPECT_FALSE(match(pattern + "b", std::string(4000, 'a')));
    EXPECT_TRUE(match(pattern, std::string(4000, 'a')));
    EXPECT_FALSE(match(std::string(IMAP_PATTERN_BYTES_MAX + 1, '*'), "a"));
}

TEST(ImapMatch, CostsNoMoreThanItMust)
{
    std::string path;
    for (int i = 0; i < 16; i++) {
        path += std::string(255, 'a') + "/";
    }
    const std::string a100(100, 'a');
    for (const std::string &pattern : {std::string("*"), std::string("%/%"), std::string("*a*a*a*a*b"),
                                       std::string("*%a%a%a%a%b"), std::string("a*b"), std::string("*/%a%b")}) {
        EXPECT_LT(cost(pattern, path), 20 * path.size()) << pattern;
    }
    for (const std::string &pattern : {"*" + a100 + "b", "*%" + a100 + "b", "*/%" + a100 + "b"}) {
        EXPECT_LT(cost(pattern, path), 2 * path.size() * pattern.size()) << pattern;
    }
    uint64_t left = 100;
    EXPECT_FALSE(imap_match(S("*"), S(path), &left)) << "given up";
    EXPECT_EQ(left, 0u);
}

/* The obvious recursion, exponential but right. */
bool naive(const char *p, const char *n)
{
    if (*p == 0) {
        return *n == 0;
    }
    if (*p == '*' || *p == '%') {
        return naive(p + 1, n) || (*n != 0 && (*p == '*' || *n != '/') && naive(p, n + 1));
    }
    return *p == *n && naive(p + 1, n + 1);
}

TEST(ImapMatch, AgreesWithTheObviousRecursion)
{
    const char letters[] = "ab/*%";
    for (unsigned p = 0; p < 5 * 5 * 5 * 5 * 5; p++) {
        std::string pattern;
        for (unsigned v = p, i = 0; i < 5; i++, v /= 5) {
            pattern += letters[v % 5];
        }
        for (unsigned n = 0; n < 3 * 3 * 3 * 3; n++) {
            std::string name;
            for (unsigned v = n, i = 0; i < 4; i++, v /= 3) {
                name += letters[v % 3];
            }
            ASSERT_EQ(naive(pattern.c_str(), name.c_str()), match(pattern, name)) << pattern << " " << name;
        }
    }
}

TEST(ImapMatch, AgreesWithTheObviousRecursionOnLongerOnes)
{
    std::mt19937 random(7);
    int matched = 0;
    for (int i = 0; i < 60000; i++) {
        std::string pattern;
        std::string name;
        for (unsigned n = random() % 9; n > 0; n--) {
            pattern += "aab/**%%"[random() % 8];
        }
        for (unsigned n = random() % 11; n > 0; n--) {
            name += "aab/"[random() % 4];
        }
        bool want = naive(pattern.c_str(), name.c_str());
        matched += want ? 1 : 0;
        ASSERT_EQ(want, match(pattern, name)) << pattern << " " << name;
    }
    EXPECT_GT(matched, 5000);
}

} // namespace

extern "C" {
#include "frontend/smtp/checks/smtp_sender_lists.h"
}

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace
{

constexpr auto kNot = SENDER_LISTED_NOT, kBlocked = SENDER_LISTED_BLOCKED, kAllowed = SENDER_LISTED_ALLOWED;

struct Lists {
    std::vector<const char *> blocked, allowed;

    enum sender_listed of(const char *sender, const std::string &header = "", const struct verdicts *v = nullptr)
    {
        Pb__Senders lists = PB__SENDERS__INIT;
        enum sender_listed listed = kNot;
        lists.blocked = const_cast<char **>(blocked.data());
        lists.n_blocked = blocked.size();
        lists.allowed = const_cast<char **>(allowed.data());
        lists.n_allowed = allowed.size();
        const struct sender_lists all = {&lists, nullptr, ""};
        EXPECT_EQ(sender_lists_match(&all, sender, slice_str(header.c_str()), v, &listed), OK);
        return listed;
    }
};

struct verdicts unproved()
{
    struct verdicts v = {};
    v.spf.domain = v.dmarc.domain = "";
    return v;
}

TEST(SmtpLists, TheMostSpecificEntryCounts)
{
    Lists l = {{"@a.test", "@bad.good.a.test", "x@good.a.test", "friend+ads@a.test"},
               {"@good.a.test", "friend@a.test"}};
    const std::pair<const char *, enum sender_listed> cases[] = {{"y@A.test", kBlocked},
                                                                 {"y@sub.a.test", kBlocked},
                                                                 {"y@aa.test", kNot},
                                                                 {"y@good.a.test", kAllowed},
                                                                 {"y@bad.good.a.test", kBlocked},
                                                                 {"X+tag@good.a.test", kBlocked},
                                                                 {"\"x\"@good.a.test", kBlocked},
                                                                 {"xy@good.a.test", kAllowed},
                                                                 {"friend+news@a.test", kAllowed},
                                                                 {"friend@sub.a.test", kBlocked},
                                                                 {"friend+ads@a.test", kBlocked},
                                                                 {"", kNot},
                                                                 {"a.test", kNot}};
    for (const auto &[sender, listed] : cases) {
        EXPECT_EQ(l.of(sender), listed) << sender;
    }
}

TEST(SmtpLists, AnAuthorIsBlockedHoweverItIsWritten)
{
    Lists l = {{"x@xn--kln-sna.test"}, {"list@b.test"}};
    for (std::string from : {"From: X@köln.test", "from: \"a@b.test\" (c)\r\n <\"x\"@xn--kln-sna.test.>",
                             "From: a@b.test, g: x@köln.test;", "From: a@b.test\r\nFrom: <x@köln.test"}) {
        EXPECT_EQ(l.of("list@b.test", "To: y@b.test\r\n" + from + "\r\n"), kBlocked) << from;
    }
    EXPECT_EQ(l.of("", "From: \"x@köln.test\" <y@b.test>\r\nTo: x@köln.test\r\n"), kNot);
    EXPECT_EQ(l.of("x@köln.test", "From: list@b.test\r\n"), kBlocked);
}

TEST(SmtpLists, AnAllowedAuthorMustBeProved)
{
    Lists l = {{}, {"@a.test"}};
    const std::string from = "From: x@a.test\r\n";
    struct verdicts v = unproved();
    EXPECT_EQ(l.of("", from), kAllowed);
    EXPECT_EQ(l.of("", "From: y@b.test, x@a.test\r\n"), kNot);
    EXPECT_EQ(l.of("x@a.test", from, &v), kNot);

    v.dmarc.verdict = VERDICT_PASS;
    v.dmarc.domain = "b.test";
    EXPECT_EQ(l.of("", from, &v), kNot);
    v.dmarc.domain = "a.test";
    EXPECT_EQ(l.of("", from, &v), kAllowed);

    v = unproved();
    v.dkim.n = 2;
    v.dkim.list[0].verdict = VERDICT_PASS;
    v.dkim.list[0].domain = "b.test";
    v.dkim.list[1].verdict = VERDICT_FAIL;
    v.dkim.list[1].domain = "a.test";
    EXPECT_EQ(l.of("", from, &v), kNot);
    v.dkim.list[1].verdict = VERDICT_PASS;
    EXPECT_EQ(l.of("", from, &v), kAllowed);
    v.dmarc.ambiguous = true;
    EXPECT_EQ(l.of("", from, &v), kNot);
}

TEST(SmtpLists, AnAllowedEnvelopeNeedsItsOwnSpf)
{
    Lists l = {{}, {"list@a.test"}};
    struct verdicts v = unproved();
    v.spf.verdict = VERDICT_SOFTFAIL;
    v.spf.domain = "a.test";
    EXPECT_EQ(l.of("list+7@a.test", "From: y@b.test\r\n", &v), kNot);
    v.spf.verdict = VERDICT_PASS;
    EXPECT_EQ(l.of("list+7@a.test", "From: y@b.test\r\n", &v), kAllowed);
    v.spf.of_helo = true;
    EXPECT_EQ(l.of("", "From: list@a.test\r\n", &v), kNot);
}

} // namespace

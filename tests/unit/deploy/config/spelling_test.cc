extern "C" {
#include "deploy/config/spelling.h"
}

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace
{

/* Returns the name that the hint suggests, or "". */
std::string suggested(const std::string &typed, const std::vector<std::string> &names)
{
    struct spelling s = {};
    s.typed = slice_make(typed.data(), typed.size());
    for (const std::string &name : names) {
        spelling_offer(&s, slice_make(name.data(), name.size()));
    }
    const std::string hint = spelling_hint(&s);
    EXPECT_TRUE(hint.empty() || hint == std::string("; did you mean '") + s.name + "'?") << hint;
    return hint.empty() ? "" : s.name;
}

} // namespace

TEST(Spelling, EachKindOfTypoIsOneEdit)
{
    for (const char *typed : {"usr", "userr", "usar", "uesr", "suer", "USER"}) {
        EXPECT_EQ("user", suggested(typed, {"alias", "user", "queue"})) << typed;
    }
    EXPECT_EQ("--dry-run", suggested("--dry_ran", {"--dry-run"}));
}

TEST(Spelling, TheClosestNameWinsAndThenTheFirst)
{
    EXPECT_EQ("imaps.listen", suggested("imaps.lisen", {"imap.listen", "imaps.listen", "pop3s.listen"}));
    EXPECT_EQ("list", suggested("lost", {"list", "last"}));
}

TEST(Spelling, LongerWordsMayHaveMoreEditsUpToThree)
{
    EXPECT_EQ("", suggested("ax", {"ay"}));
    EXPECT_EQ("", suggested("abcdefg", {"abcdexy"}));
    EXPECT_EQ("abcdefxy", suggested("abcdefgh", {"abcdefxy"}));
    EXPECT_EQ("abcdefghijklmnxyz", suggested("abcdefghijklmnopq", {"abcdefghijklmnxyz"}));
    EXPECT_EQ("", suggested("abcdefghijklmnopq", {"abcdefghijklmwxyz"}));
}

TEST(Spelling, CorrectPartsAllowNoFurtherEdits)
{
    EXPECT_EQ("", suggested("user recover", {"user remove", "cluster recover"}));
    EXPECT_EQ("user add", suggested("usr add", {"user add"}));
    EXPECT_EQ("", suggested("auth.secure", {"auth.insecure"}));
    EXPECT_EQ("", suggested("PILLARBOX_TLS_CERT", {"PILLARBOX_TLS_KEY"}));
    EXPECT_EQ("", suggested("--abcdef", {"--abcdxy"}));
}

TEST(Spelling, AnAbbreviationBeatsATypo)
{
    EXPECT_EQ("queue status", suggested("queue stat", {"queue start", "queue status"}));
    EXPECT_EQ("user add", suggested("user ad", {"user add"}));
    EXPECT_EQ("", suggested("user r", {"user remove"}));
}

TEST(Spelling, ACorrectEmptyOrOverlongWordGetsNoSuggestion)
{
    const std::string longest(SPELLING_BYTES_MAX, 'a');
    EXPECT_EQ("", suggested("user", {"users", "user"}));
    EXPECT_EQ("", suggested("", {"a"}));
    EXPECT_EQ(longest, suggested(longest.substr(1) + "b", {longest}));
    EXPECT_EQ("", suggested(longest + "a", {longest}));
    EXPECT_EQ("", suggested(longest, {longest + "a"}));
}

TEST(Spelling, OptionsAreTakenFromAUsageLine)
{
    for (const std::string option : {"--config", "--direct", "--force", "--last"}) {
        struct spelling s = {};
        const std::string typed = option + "x";
        s.typed = slice_str(typed.c_str());
        spelling_offer_options(&s, "[--config FILE] [--direct] (--force) --last");
        EXPECT_EQ(option, s.name);
    }
}

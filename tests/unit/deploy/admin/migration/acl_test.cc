extern "C" {
#include "deploy/admin/migration/import/acl.h"
}

#include <gtest/gtest.h>

extern "C" {
#include "proto/mail/rights.h"
}

namespace
{

using Lines = std::vector<struct reader_right>;
using Entries = std::vector<struct acl_entry>;

/* The names "new" and "far" are those of no user yet, and of a user in another domain. */
Entries narrowed(const Lines &lines)
{
    Entries entries;
    for (const struct reader_right &line : lines) {
        struct acl_entry e = acl_entry_parse(&line);
        if (e.user == std::string("new")) {
            e.kind = ACL_UNKNOWN;
        } else if (e.user == std::string("far")) {
            e.kind = ACL_STRANGER;
        }
        entries.push_back(e);
    }
    acl_narrow(entries.data(), entries.size());
    return entries;
}

std::string text_of(const Entries &entries)
{
    std::string text;
    char letters[RIGHTS_TEXT_BYTES];
    for (const struct acl_entry &e : entries) {
        if (e.granted != 0) {
            text += std::string(text.empty() ? "" : " ") + e.user + "=" + rights_format(e.granted, false, letters);
        }
    }
    return text;
}

std::string granted(const Lines &lines)
{
    return text_of(narrowed(lines));
}

TEST(Acl, UsersAndAnyoneKeepTheirRights)
{
    EXPECT_EQ(granted({{"bob", "lrswipkxtecdan0"}, {"cat", "i"}, {"anyone", "lr"}}), "bob=lrwstipekxa cat=i anyone=lr");
    EXPECT_EQ(granted({{"authenticated", "lr"}}), "authenticated=lr");
    EXPECT_EQ(granted({}), "");
}

TEST(Acl, OthersGetNothing)
{
    for (const char *name : {"$staff", "!$staff", "group:staff", "#$staff", "anonymous", "owner", "#owner", "", "-",
                             "#", "#bob", "#anyone", "-bob", "-anyone", "new", "far"}) {
        EXPECT_EQ(granted({{name, "lr"}}), "") << name;
    }
}

TEST(Acl, AnOldLetterCountsOnlyWithoutItsNewOnesAndNeverDeletesAFolder)
{
    EXPECT_EQ(granted({{"bob", "lrtd"}, {"cat", "kc"}, {"dan", "xcd"}}), "bob=lrt cat=k dan=x");
    EXPECT_EQ(granted({{"bob", "cd"}, {"cat", "ctd"}}), "bob=tek cat=tk");
    EXPECT_EQ(granted({{"bob", "lkxte"}, {"-bob", "c"}, {"cat", "lkxte"}, {"-cat", "d"}}), "bob=lte cat=lk");
}

TEST(Acl, ANegativeEntryNarrowsAllWhomItMayConcern)
{
    EXPECT_EQ(granted({{"bob", "lrw"}, {"-bob", "w"}, {"cat", "lrw"}, {"anyone", "lrw"}}), "bob=lr cat=lrw anyone=lrw");
    EXPECT_EQ(granted({{"-bob", "r"}, {"cat", "lr"}, {"anyone", "lr"}}), "cat=lr anyone=l");
    EXPECT_EQ(granted({{"-group:staff", "w"}, {"bob", "lrw"}, {"anyone", "lw"}}), "bob=lr anyone=l");
    EXPECT_EQ(granted({{"-anyone", "r"}, {"bob", "lr"}}), "bob=l");
}

TEST(Acl, AnEntryThatReplacesThatOfAnyoneNarrowsIt)
{
    EXPECT_EQ(granted({{"anyone", "lr"}, {"bob", ""}}), "");
    EXPECT_EQ(granted({{"anyone", "lr"}, {"$staff", "l"}, {"bob", "lr"}}), "anyone=l bob=lr");
    EXPECT_EQ(granted({{"anyone", "lr"}, {"!$staff", "l"}, {"bob", "lr"}}), "anyone=l bob=l");
    EXPECT_EQ(granted({{"#anyone", "l"}, {"bob", "lr"}}), "bob=l");
    EXPECT_EQ(granted({{"#bob", "l"}, {"bob", "lr"}, {"#cat", "r"}, {"anyone", "lr"}}), "bob=l anyone=r");
}

TEST(Acl, AUserWhoIsNotHereYetNarrowsAnyoneAndOneOfAnotherDomainDoesNot)
{
    EXPECT_EQ(granted({{"anyone", "lr"}, {"-new", "r"}}), "anyone=l");
    EXPECT_EQ(granted({{"anyone", "lr"}, {"new", "l"}}), "anyone=l");
    EXPECT_EQ(granted({{"anyone", "lr"}, {"-far", "r"}, {"owner", "l"}}), "anyone=lr");
}

TEST(Acl, AUserWhoseRightsAreRefusedNarrowsAnyone)
{
    Entries entries = narrowed({{"bob", "l"}, {"anyone", "lr"}});
    ASSERT_EQ(text_of(entries), "bob=l anyone=lr");
    entries[0].kind = ACL_REFUSED;
    acl_narrow(entries.data(), entries.size());
    EXPECT_EQ(text_of(entries), "anyone=l");
}

TEST(Acl, AnyoneDoesNotKeepTheRightToPostAlone)
{
    EXPECT_EQ(granted({{"anyone", "p"}, {"bob", "p"}}), "bob=p");
    EXPECT_EQ(granted({{"anyone", "lp"}}), "anyone=lp");
}

/* --- against the rules of the two servers --- */

const char *const NAMES[] = {"anyone", "$staff", "bob", "new", "!$staff"}; /* as Dovecot ranks them */

bool is_meant(const std::string &name, const std::string &user, bool in_group)
{
    return name == "anyone" || name == user || (in_group && name.find('$') != std::string::npos);
}

/* Cyrus adds all entries that mean the user, and in Dovecot the last one counts. */
uint32_t at_source(const Entries &entries, const std::string &user, bool in_group, bool adds)
{
    uint32_t positive = 0, negative = 0;
    for (const struct acl_entry &e : entries) {
        if (is_meant(e.user, user, in_group) && e.negative) {
            negative |= e.rights;
        } else if (is_meant(e.user, user, in_group)) {
            positive = e.rights | (adds ? positive : 0);
        }
    }
    return positive & ~negative;
}

uint32_t here(const Entries &entries, const std::string &user)
{
    uint32_t own = 0, anyone = 0;
    for (const struct acl_entry &e : entries) {
        own |= e.user == user ? e.granted : 0;
        anyone |= e.kind == ACL_ANYONE ? e.granted : 0;
    }
    return own != 0 ? own : anyone;
}

/* Each name has one of these pairs of a positive and a negative entry. */
TEST(Acl, NoAclOfFiveNamesGivesAnybodyMoreThanItsServerDid)
{
    const char *const pairs[][2] = {{nullptr, nullptr}, {"", nullptr}, {"l", nullptr}, {"lr", nullptr},
                                    {nullptr, "r"},     {"lr", "r"},   {"r", "r"}};
    const std::string negated[] = {"-anyone", "-$staff", "-bob", "-new", "-!$staff"};
    size_t with_access = 0;
    for (unsigned acl = 0; acl < 7 * 7 * 7 * 7 * 7; acl++) {
        Lines lines;
        for (unsigned i = 0, rest = acl; i < 5; i++, rest /= 7) {
            if (pairs[rest % 7][0] != nullptr) {
                lines.push_back({NAMES[i], pairs[rest % 7][0]});
            }
            if (pairs[rest % 7][1] != nullptr) {
                lines.push_back({negated[i].c_str(), pairs[rest % 7][1]});
            }
        }
        const Entries entries = narrowed(lines);
        for (const char *user : {"bob", "new", "cat"}) {
            const uint32_t rights = here(entries, user);
            with_access += rights != 0;
            for (unsigned way = 0; rights != 0 && way < 4; way++) {
                ASSERT_EQ(rights & ~at_source(entries, user, way & 1, way & 2), 0u) << acl << " " << user << " " << way;
            }
        }
    }
    EXPECT_GT(with_access, 5000u);
}

} // namespace

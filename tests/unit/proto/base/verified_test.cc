extern "C" {
#include "proto/base/verified.h"
}

#include <gtest/gtest.h>

#include <cstring>
#include <set>

namespace
{

struct verified login(uint64_t account, uint64_t version, uint8_t digest, uint64_t since_ms = 0, uint64_t key = 1)
{
    struct verified v = {};
    v.account.v = account;
    v.shard.v = (uint32_t)account % 4;
    v.version = version;
    v.since_ms = since_ms;
    v.key = key;
    memset(v.digest, digest, sizeof(v.digest));
    return v;
}

class Verified : public ::testing::Test
{
  protected:
    struct verified_table *t = nullptr;
    struct verified out = {};

    void open(uint32_t entries, uint64_t lifetime_ms = 1000)
    {
        ASSERT_EQ(verified_open(entries, lifetime_ms, &t), OK);
    }
    void put(const struct verified &v)
    {
        verified_put(t, &v);
    }
    /* The version for which the password was verified; 0: none. */
    uint64_t version(uint64_t account, uint8_t digest, uint64_t now = 0)
    {
        struct verified v = login(account, 0, digest);
        return verified_lookup(t, &v, now, &out) == VERIFIED_SAME ? out.version : 0;
    }
    verified_match match(const struct verified &v, uint64_t now = 0)
    {
        return verified_lookup(t, &v, now, &out);
    }
    void TearDown() override
    {
        verified_close(t);
    }
};

} // namespace

TEST_F(Verified, AnswersTheVersionOnlyForTheSamePassword)
{
    open(10);
    put(login(1, 7, 1));
    EXPECT_EQ(version(1, 1), 7u);
    EXPECT_EQ(version(1, 2), 0u);
    EXPECT_EQ(version(2, 1), 0u);
    put(login(1, 8, 2));
    EXPECT_EQ(version(1, 1), 0u) << "a new password replaces the old one";
    EXPECT_EQ(version(1, 2), 8u);
    put(login(1, 7, 1));
    EXPECT_EQ(version(1, 2), 8u) << "what is older comes too late";
}

TEST_F(Verified, TellsAnotherPasswordFromNothingKnown)
{
    open(10);
    put(login(1, 7, 1));
    EXPECT_EQ(match(login(1, 0, 2)), VERIFIED_OTHER);
    EXPECT_EQ(out.version, 7u);
    EXPECT_EQ(match(login(2, 0, 2)), VERIFIED_UNKNOWN);
    EXPECT_EQ(match(login(1, 0, 1, 0, 99)), VERIFIED_UNKNOWN) << "digests of two keys say nothing of each other";
}

TEST_F(Verified, ADigestIsForgottenWhenItIsGuessedAt)
{
    open(10);
    put(login(1, 7, 1));
    for (int i = 0; i < VERIFIED_WRONG_MAX - 1; i++) {
        EXPECT_EQ(match(login(1, 0, 2)), VERIFIED_OTHER);
    }
    EXPECT_EQ(version(1, 1), 7u) << "the right one begins the count anew";
    for (int i = 0; i < VERIFIED_WRONG_MAX; i++) {
        EXPECT_EQ(match(login(1, 0, 2)), VERIFIED_OTHER);
    }
    EXPECT_EQ(match(login(1, 0, 1)), VERIFIED_UNKNOWN);
}

TEST_F(Verified, EntriesEndWithTheirLifetimeHoweverOftenTheyAreUsed)
{
    open(10);
    put(login(1, 7, 1, 5));
    EXPECT_EQ(version(1, 1, 1004), 7u);
    EXPECT_EQ(version(1, 1, 1005), 0u);
    put(login(1, 7, 1, 2000));
    EXPECT_EQ(version(1, 1, 1999), 7u) << "another thread looked at the clock first";
}

TEST_F(Verified, TheLeastRecentlyUsedGoesFirst)
{
    open(2);
    put(login(1, 1, 1));
    put(login(2, 2, 2));
    EXPECT_EQ(version(1, 1), 1u);
    put(login(3, 3, 3));
    EXPECT_EQ(version(2, 2), 0u);
    EXPECT_EQ(version(1, 1), 1u);
    EXPECT_EQ(version(3, 3), 3u);
}

TEST_F(Verified, NoEntriesMeansNoMemory)
{
    open(0);
    put(login(1, 1, 1));
    EXPECT_EQ(version(1, 1), 0u);
}

TEST_F(Verified, AnAccountHasAnEntryForEachOfItsLastKeys)
{
    open(1000, 100000);
    put(login(2, 7, 1));
    for (uint64_t key = 1; key <= VERIFIED_KEYS_MAX + 3; key++) {
        put(login(1, 7, 1, key, key));
    }
    for (uint64_t key = 1; key <= VERIFIED_KEYS_MAX + 3; key++) {
        EXPECT_EQ(match(login(1, 0, 1, 0, key)), key <= 3 ? VERIFIED_UNKNOWN : VERIFIED_SAME) << key;
    }
    EXPECT_EQ(version(2, 1), 7u);
}

TEST_F(Verified, APasswordInUseOutlastsTheAddressesOfItsLogins)
{
    open(1000, 100000);
    put(login(1, 7, 1));
    for (uint64_t address = 2; address < 3 * VERIFIED_KEYS_MAX; address++) {
        ASSERT_EQ(version(1, 1, address), 7u) << address;
        put(login(1, 7, 2, address, address));
    }
}

TEST_F(Verified, AListHasEveryAccountOnce)
{
    open(10000);
    for (uint64_t a = 1; a <= 5000; a++) {
        put(login(a, 1, 1));
    }
    std::multiset<uint64_t> seen;
    struct verified_place page[200];
    size_t at = 0;
    for (size_t n = verified_list(t, &at, page, 200); n > 0; n = verified_list(t, &at, page, 200)) {
        for (size_t i = 0; i < n; i++) {
            seen.insert(page[i].account.v);
            EXPECT_EQ(page[i].shard.v, page[i].account.v % 4);
        }
    }
    EXPECT_EQ(seen.size(), 5000u);
    EXPECT_EQ(std::set<uint64_t>(seen.begin(), seen.end()).size(), 5000u);
}

extern "C" {
#include "frontend/auth/credentials_digest.h"
}

#include <gtest/gtest.h>

#include <set>
#include <string>

extern "C" {
#include "frontend/auth/credentials_app.h"
#include "frontend/auth/credentials_token.h"
#include "proto/base/scope.h"
}

TEST(ImportDigest, TellsNothingWithoutItsKey)
{
    SCOPED_ARENA(arena, 65536);
    const digest_key none = {}, key = digest_key_of(slice_str("one secret")),
                     other = digest_key_of(slice_str("another"));
    const slice text = slice_str("{PLAIN}password");
    Pb__ImportDigest *d = nullptr, *again = nullptr;
    ASSERT_EQ(OK, credentials_digest_make(&key, text, rng_system(), &arena, &d));
    ASSERT_EQ(OK, credentials_digest_make(&key, text, rng_system(), &arena, &again));
    EXPECT_NE(0, memcmp(d->digest.data, again->digest.data, d->digest.len)) << "two users with one password";
    EXPECT_EQ(DIGEST_SAME, credentials_digest_compare(d, &key, text));
    EXPECT_EQ(DIGEST_OTHER, credentials_digest_compare(d, &key, slice_str("{PLAIN}passwore")));
    EXPECT_EQ(DIGEST_UNKNOWN, credentials_digest_compare(d, &other, text));
    EXPECT_EQ(DIGEST_UNKNOWN, credentials_digest_compare(d, &none, text));
    d->key = 0;
    EXPECT_EQ(DIGEST_OTHER, credentials_digest_compare(d, &none, text)) << "the right guess, without the key";
}

TEST(ImportDigest, OneWithoutAKeyIsComparedEverywhere)
{
    SCOPED_ARENA(arena, 65536);
    const digest_key none = {}, key = digest_key_of(slice_str("one secret"));
    const slice text = slice_str("$6$salt$hash");
    Pb__ImportDigest empty = PB__IMPORT_DIGEST__INIT, *d = nullptr;
    ASSERT_EQ(OK, credentials_digest_make(&none, text, rng_system(), &arena, &d));
    EXPECT_EQ(DIGEST_SAME, credentials_digest_compare(d, &key, text));
    EXPECT_EQ(DIGEST_UNKNOWN, credentials_digest_compare(&empty, &key, text));
    EXPECT_EQ(DIGEST_UNKNOWN, credentials_digest_compare(nullptr, &key, text));
}

TEST(ImportDigest, AStretchedOneNeedsNoSecretAndIsNoQuickTest)
{
    SCOPED_ARENA(arena, 65536);
    const digest_key none = {}, stretched = {DIGEST_KEY_STRETCHED, {}};
    const slice text = slice_str("{PLAIN-MD5}5ebe2294ecd0e0f08eab7690d2a6ee69");
    Pb__ImportDigest *d = nullptr;
    ASSERT_EQ(OK, credentials_digest_make(&stretched, text, rng_system(), &arena, &d));
    EXPECT_EQ(DIGEST_SAME, credentials_digest_compare(d, &none, text));
    EXPECT_EQ(DIGEST_OTHER, credentials_digest_compare(d, &none, slice_str("another")));
    d->key = 0;
    EXPECT_EQ(DIGEST_OTHER, credentials_digest_compare(d, &none, text));
}

TEST(AppPassword, HasItsFormAndUsesEverySymbolAtEveryPlace)
{
    struct rng rng;
    std::set<std::pair<size_t, char>> seen;
    rng_seeded_init(&rng, 1);
    for (int i = 0; i < 1000; i++) {
        char password[APP_PASSWORD_BYTES + 1];
        app_password_make(&rng, password);
        char parsed[APP_PASSWORD_BYTES + 1];
        ASSERT_TRUE(app_password_parse(slice_str(password), parsed)) << password;
        ASSERT_STREQ(password, parsed);
        for (size_t at = 0; at < APP_PASSWORD_BYTES; at++) {
            seen.emplace(at, password[at]);
        }
    }
    EXPECT_EQ(26u * 32 + 4, seen.size());
}

TEST(AppPassword, CapitalsDashesAndBlanksDoNotCount)
{
    char parsed[APP_PASSWORD_BYTES + 1];
    for (const char *typed : {"aaaaabbbbbcccccdddddeeeee2", "AAAAA-BBBBB-CCCCC-DDDDD-EEEEE2",
                              " aaaa abbb\tbbcc\u00a0cccd--ddddeeeee2\r\n"}) {
        ASSERT_TRUE(app_password_parse(slice_str(typed), parsed)) << typed;
        EXPECT_STREQ("aaaaa-bbbbb-ccccc-ddddd-eeeee2", parsed);
    }
    for (const char *other :
         {"", "aaaaa-bbbbb-ccccc-ddddd-eeeee", "aaaaa-bbbbb-ccccc-ddddd-eeeee8", "aaaaaabbbbb-ccccc-ddddd-eeeeee"}) {
        EXPECT_FALSE(app_password_parse(slice_str(other), parsed)) << other;
    }
}

TEST(AppPassword, TakesTheDashesAndBlanksOfPhonesAndDigitsThatLookLikeLetters)
{
    char parsed[APP_PASSWORD_BYTES + 1];
    const auto parses = [&](const std::string &gap) {
        const std::string typed = "1l0oi" + gap + "bbbbb-ccccc-ddddd-eeeee2" + gap;
        return app_password_parse(slice_str(typed.c_str()), parsed);
    };
    for (const char *gap : {"", "\u00ad", "\u2009", "\u200b", "\u2010", "\u2011", " \u2013 ", "\u2014", "\u2015",
                            "\u202f", "\u2212", "\u3000", "\u30fc", "\ufeff", "\uff0d"}) {
        ASSERT_TRUE(parses(gap)) << gap;
        EXPECT_STREQ("llooi-bbbbb-ccccc-ddddd-eeeee2", parsed);
    }
    for (const char *other : {"_", "\u00e4", "\u2016", "\xe2\x80", "\x93"}) {
        EXPECT_FALSE(parses(other)) << other;
    }
}

TEST(Totp, HasTheCodesOfRfc6238AndTakesNoneTwice)
{
    const slice secret = slice_str("12345678901234567890");
    char text[TOTP_SECRET_SYMBOLS + 1];
    totp_secret_text(secret.p, text);
    EXPECT_STREQ("GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ", text);
    EXPECT_EQ(1U, totp_step_find(secret, slice_str("287 082"), 59, 0));
    EXPECT_EQ(666666666U, totp_step_find(secret, slice_str("353130"), 20000000000, 0));
    const int64_t at_s = 1234567890;
    const uint64_t step = at_s / TOTP_STEP_S;
    for (int off = -2; off <= 2; off++) {
        EXPECT_EQ(abs(off) < 2 ? step : 0, totp_step_find(secret, slice_str("005924"), at_s + off * TOTP_STEP_S, 0));
    }
    EXPECT_EQ(0U, totp_step_find(secret, slice_str("005924"), at_s, step));
    for (const char *wrong : {"", "5924", "0005924", "00592x"}) {
        EXPECT_EQ(0U, totp_step_find(secret, slice_str(wrong), at_s, 0)) << wrong;
    }
}

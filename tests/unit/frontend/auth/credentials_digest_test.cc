#include "frontend/auth/credentials_digest.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "frontend/auth/credentials_app.h"
#include "proto/base/scope.h"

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

TEST(AppPassword, HasItsFormAndUsesEverySymbolAtEveryPlace)
{
    struct rng rng;
    std::set<std::pair<size_t, char>> seen;
    rng_seeded_init(&rng, 1);
    for (int i = 0; i < 1000; i++) {
        char password[APP_PASSWORD_BYTES + 1];
        app_password_make(&rng, password);
        ASSERT_TRUE(app_password_has_form(slice_str(password))) << password;
        for (size_t at = 0; at < APP_PASSWORD_BYTES; at++) {
            seen.emplace(at, password[at]);
        }
    }
    EXPECT_EQ(26u * 32 + 4, seen.size());
    for (const char *other :
         {"", "aaaaa-bbbbb-ccccc-ddddd-eeeee", "aaaaa-bbbbb-ccccc-ddddd-eeeee1", "aaaaaabbbbb-ccccc-ddddd-eeeeee"}) {
        EXPECT_FALSE(app_password_has_form(slice_str(other))) << other;
    }
}

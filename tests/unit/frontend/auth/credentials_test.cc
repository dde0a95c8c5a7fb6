extern "C" {
#include "frontend/auth/auth.h"
}

#include <gtest/gtest.h>

#include <ctime>
#include <string>

extern "C" {
#include "proto/base/rng.h"
}

namespace
{
struct Made {
    struct arena arena;
    Pb__Credentials c;
    Made() : c(PB__CREDENTIALS__INIT)
    {
        arena_init(&arena, 1 << 20);
    }
    ~Made()
    {
        arena_fini(&arena);
    }
};

std::string text(ProtobufCBinaryData b)
{
    return std::string(reinterpret_cast<const char *>(b.data), b.len);
}
} // namespace

TEST(Credentials, MadeOnesVerifyTheirPasswordAndNoOther)
{
    Made m;
    ASSERT_EQ(credentials_make(slice_str("correct horse"), rng_system(), &m.arena, &m.c), OK);
    EXPECT_EQ(text(m.c.argon2id).rfind("$argon2id$v=19$m=19456,t=2,p=1$", 0), 0u) << text(m.c.argon2id);
    EXPECT_EQ(m.c.crypt.len, 0u);
    EXPECT_EQ(credentials_verify(&m.c, slice_str("correct horse")), OK);
    EXPECT_EQ(credentials_verify(&m.c, slice_str("correct hors")), ERR_AUTH);
    EXPECT_EQ(credentials_verify(&m.c, slice_str("")), ERR_AUTH);
}

/* A thief of the rows would guess against SCRAM's PBKDF2 with its few rounds. */
TEST(Credentials, NothingCheaperThanArgon2idIsMadeOfAPassword)
{
    Made m;
    ASSERT_EQ(credentials_make(slice_str("pencil"), rng_system(), &m.arena, &m.c), OK);
    EXPECT_EQ(m.c.scram_iterations, 0u);
    for (ProtobufCBinaryData b : {m.c.crypt, m.c.scram_salt, m.c.scram_sha256_stored, m.c.scram_sha256_server,
                                  m.c.scram_sha1_stored, m.c.scram_sha1_server}) {
        EXPECT_EQ(b.len, 0u);
    }
}

TEST(Credentials, AWrongPasswordCostsAnArgon2idHashWhoeverItIs)
{
    auto cpu_us = [](const Pb__Credentials &c) {
        struct timespec from, to;
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &from);
        EXPECT_EQ(credentials_verify(&c, slice_str("wrong")), ERR_AUTH);
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &to);
        return (to.tv_sec - from.tv_sec) * 1000000 + (to.tv_nsec - from.tv_nsec) / 1000;
    };
    Made made, imported, nobody;
    ASSERT_EQ(credentials_make(slice_str("x1"), rng_system(), &made.arena, &made.c), OK);
    ASSERT_EQ(
        credentials_import(slice_str("$1$abcdefgh$fzmjzFdo5nMtBG8gtud5e0"), nullptr, &imported.arena, &imported.c), OK);
    long usual = cpu_us(made.c);
    EXPECT_GT(cpu_us(imported.c), usual / 3);
    EXPECT_GT(cpu_us(nobody.c), usual / 3);
}

TEST(Credentials, ImportsCryptSchemesWithAndWithoutPrefix)
{
    static const struct {
        const char *hash;
        const char *password;
    } cases[] = {
        {"$6$saltstring$svn8UoSVapNtMuq1ukKS4tPQd8iKwSMHWjl/O817G3uBnIFNjnQJuesI68u4OTLiBFdcbYEdFCoEOfaS35inz1",
         "Hello world!"},
        {"{SHA512-CRYPT}$6$saltstring$svn8UoSVapNtMuq1ukKS4tPQd8iKwSMHWjl/"
         "O817G3uBnIFNjnQJuesI68u4OTLiBFdcbYEdFCoEOfaS35inz1",
         "Hello world!"},
        {"$5$saltstring$5B8vYYiY.CVt1RlTTf8KbXBH3hsxY/GNooZaBBGWEc5", "Hello world!"},
        {"{BLF-CRYPT}$2b$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW", "U*U"},
        {"{CRYPT}$y$j9T$abcdefgh$WtA2I5exIyQv5b7uDMgPs3N8zOQY6ZtcplRdKJSUiBC", "Hello world!"},
        {"$1$abcdefgh$fzmjzFdo5nMtBG8gtud5e0", "Hello world!"},
    };
    for (const auto &t : cases) {
        Made m;
        ASSERT_EQ(credentials_import(slice_str(t.hash), nullptr, &m.arena, &m.c), OK) << t.hash;
        EXPECT_EQ(credentials_verify(&m.c, slice_str(t.password)), OK) << t.hash;
        EXPECT_EQ(credentials_verify(&m.c, slice_str("other")), ERR_AUTH) << t.hash;
    }
}

TEST(Credentials, ImportedArgon2idKeepsItsText)
{
    Made a;
    Made b;
    ASSERT_EQ(credentials_make(slice_str("x1"), rng_system(), &a.arena, &a.c), OK);
    std::string hash = "{ARGON2ID}" + text(a.c.argon2id) + "\n";
    ASSERT_EQ(credentials_import(slice_make(hash.data(), hash.size()), nullptr, &b.arena, &b.c), OK);
    EXPECT_EQ(text(b.c.argon2id), text(a.c.argon2id));
    EXPECT_EQ(credentials_verify(&b.c, slice_str("x1")), OK);
}

TEST(Credentials, WhatCannotBeVerifiedIsNotImported)
{
    for (const char *h : {"{CRAM-MD5}0123", "{SSHA.ROT13}abc", "{CRYPT}$9$x", "{CRYPT}_J9..abcdabcdefghijk"}) {
        Made m;
        EXPECT_EQ(credentials_import(slice_str(h), nullptr, &m.arena, &m.c), ERR_UNSUPPORTED) << h;
    }
}

TEST(Credentials, AHashThatNobodyCouldLogInWithIsNotImported)
{
    const std::string good = "$6$saltstring$svn8UoSVapNtMuq1ukKS4tPQd8iKwSMHWjl/"
                             "O817G3uBnIFNjnQJuesI68u4OTLiBFdcbYEdFCoEOfaS35inz1";
    for (const std::string &h :
         {std::string("$6$"), std::string("$6$saltstring"), good.substr(0, good.size() - 1), good + "x",
          good + ":0:99999", std::string("$2b$05$CCCCCCCCCCCCCCCCCCCCC."), std::string("$y$j9T$abcdefgh"),
          std::string("$argon2id$"), std::string("$argon2id$v=19$m=19456,t=2,p=1$c2FsdHNhbHQ")}) {
        Made m;
        EXPECT_EQ(credentials_import(slice_make(h.data(), h.size()), nullptr, &m.arena, &m.c), ERR_INVAL) << h;
    }
}

TEST(Credentials, APasswordWithNulDoesNotMatchItsBeginning)
{
    Made m;
    ASSERT_EQ(credentials_import(slice_str("$5$saltstring$5B8vYYiY.CVt1RlTTf8KbXBH3hsxY/GNooZaBBGWEc5"), nullptr,
                                 &m.arena, &m.c),
              OK);
    EXPECT_EQ(credentials_verify(&m.c, slice_make("Hello world!\0x", 14)), ERR_AUTH);
}

TEST(Credentials, BrokenStoredHashesAreRefusedNotCrashed)
{
    Made m;
    m.c.crypt.data = (uint8_t *)"$6$";
    m.c.crypt.len = 3;
    EXPECT_EQ(credentials_verify(&m.c, slice_str("x")), ERR_AUTH);
    m.c.argon2id.data = (uint8_t *)"$argon2id$";
    m.c.argon2id.len = 10;
    EXPECT_EQ(credentials_verify(&m.c, slice_str("x")), ERR_AUTH);
}

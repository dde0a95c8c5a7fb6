extern "C" {
#include "frontend/auth/credentials_hash.h"
}

#include <crypt.h>
#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <string>
#include <vector>

extern "C" {
#include "frontend/auth/auth.h"
#include "proto/base/scope.h"
}

#include "tests/support/thorough.hh"

namespace
{
struct Vector {
    std::string password, hash;
};

std::vector<Vector> doveadm_vectors()
{
    std::vector<Vector> all;
    std::ifstream in(PB_TEST_DATA "/passwords/doveadm.tsv");
    for (Vector v; std::getline(in, v.password, '\t') && std::getline(in, v.hash);) {
        all.push_back(v);
    }
    EXPECT_GT(all.size(), 50u);
    return all;
}

struct slice view(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

enum err parsed(const std::string &text, const char *scheme = nullptr)
{
    struct password_hash h;
    return hash_parse(view(text), scheme, &h);
}

struct Imported {
    struct arena arena;
    Pb__Credentials c = PB__CREDENTIALS__INIT;
    explicit Imported(const std::string &text, const char *scheme = nullptr)
    {
        arena_init(&arena, 1 << 20);
        EXPECT_EQ(credentials_import(view(text), scheme, &arena, &c), OK) << text;
    }
    ~Imported()
    {
        arena_fini(&arena);
    }
    bool takes(const std::string &password) const
    {
        return credentials_verify(&c, view(password)) == OK;
    }
    std::string exported() const
    {
        SCOPED_BUF(out, 1024);
        EXPECT_EQ(credentials_export(&c, &out), OK);
        return std::string(reinterpret_cast<const char *>(buf_slice(&out).p), out.len);
    }
};

const std::string md5_of_pass = "1a1dc91c907325c69271ddf0c944bc72";
const std::string argon2_tail = "$c2FsdHNhbHRzYWx0c2FsdA$" + std::string(43, 'A');
} // namespace

TEST(PasswordHash, WhatDovecotWritesTakesItsPasswordAndNoOther)
{
    std::set<std::string> schemes;
    for (const Vector &v : doveadm_vectors()) {
        Imported i(v.hash);
        EXPECT_TRUE(i.takes(v.password)) << v.hash;
        /* Each wrong password costs an Argon2 hash, so the short run tries one for each scheme. */
        if (schemes.insert(v.hash.substr(0, v.hash.find('}'))).second || is_thorough()) {
            EXPECT_FALSE(i.takes("x" + v.password)) << v.hash;
        }
        EXPECT_EQ(Imported(i.exported()).exported(), i.exported());
    }
}

TEST(PasswordHash, OnlyOurOwnArgon2idIsNotReplaced)
{
    for (const Vector &v : doveadm_vectors()) {
        struct password_hash h;
        ASSERT_EQ(hash_parse(view(v.hash), nullptr, &h), OK);
        Imported i(v.hash);
        EXPECT_EQ(i.c.argon2id.len > 0, h.kind == HASH_CLEAR) << v.hash;
        EXPECT_EQ(i.c.crypt.len > 0, h.kind != HASH_CLEAR) << v.hash;
        EXPECT_EQ(i.exported().find(v.password), std::string::npos);
    }
}

TEST(PasswordHash, AHashThatWasCutIsRefused)
{
    for (const Vector &v : doveadm_vectors()) {
        struct password_hash h;
        ASSERT_EQ(hash_parse(view(v.hash), nullptr, &h), OK);
        if (h.kind != HASH_CLEAR) {
            EXPECT_EQ(parsed(v.hash.substr(0, v.hash.size() - 1)), ERR_INVAL) << v.hash;
            EXPECT_EQ(parsed(v.hash + ":0"), ERR_INVAL) << v.hash;
        }
    }
}

TEST(PasswordHash, AllSpellingsOfAHashAreOne)
{
    for (const std::string &text :
         {"{MD5}" + md5_of_pass, "{md5raw}" + md5_of_pass, "{Plain-Md5.hex}" + md5_of_pass + " ",
          std::string("{MD5}Gh3JHJBzJcaScd3wyUS8cg=="), std::string("{PLAIN-MD5}1A1DC91C907325C69271DDF0C944BC72")}) {
        EXPECT_EQ(Imported(text).exported(), "{PLAIN-MD5}" + md5_of_pass);
    }
    EXPECT_TRUE(Imported(md5_of_pass, "plain-md5").takes("pass"));
}

TEST(PasswordHash, TextWithoutASchemeIsNotGuessed)
{
    for (const char *text : {"", "secret", "EdTmIxqVfOcU2", "{a b}c", "$9$x", md5_of_pass.c_str()}) {
        EXPECT_EQ(parsed(text), ERR_NOTFOUND) << text;
    }
    EXPECT_TRUE(Imported("EdTmIxqVfOcU2", "CRYPT").takes("pass word"));
    EXPECT_TRUE(Imported("$1$abcdefgh$fzmjzFdo5nMtBG8gtud5e0", "PLAIN").takes("Hello world!"));
    EXPECT_TRUE(Imported("{PLAIN}$1$abc ").takes("$1$abc "));
}

TEST(PasswordHash, TheDefaultsOfCryptAreTaken)
{
    for (const char *prefix : {"$y$", "$gy$", "$7$", "$2b$", "$6$", "$5$", "$1$"}) {
        std::string hash = crypt("pw", crypt_gensalt(prefix, 0, nullptr, 0));
        EXPECT_TRUE(Imported(hash).takes("pw")) << hash;
    }
}

TEST(PasswordHash, CostsAreBounded)
{
    const std::string key = "KioqKioqKioqKioqKioqKioqKio=";
    for (const std::string &text :
         {"$2y$16$" + std::string(53, 'a'), "$6$rounds=2000001$salt$" + std::string(86, 'a'),
          "$y$jFT$salt$" + std::string(43, 'a'), "$y$j9T/z$salt$" + std::string(43, 'a'),
          "$7$zU..../....salt$" + std::string(43, 'a'), "$7$CU....zzzzzsalt$" + std::string(43, 'a'),
          "$argon2id$v=19$m=262145,t=1,p=1" + argon2_tail, "$argon2i$v=19$m=65536,t=33,p=1" + argon2_tail,
          "$argon2id$v=19$m=65536,t=1,p=17" + argon2_tail, "{PBKDF2}$1$salt$2000001$" + std::string(40, 'a'),
          "{SCRAM-SHA-1}99999999999,c2FsdA==," + key + "," + key}) {
        EXPECT_EQ(parsed(text), ERR_LIMIT) << text;
    }
    EXPECT_EQ(parsed("$2y$15$" + std::string(53, 'a')), OK);
    EXPECT_EQ(parsed("$argon2id$v=19$m=262144,t=8,p=16" + argon2_tail), OK);
}

TEST(PasswordHash, CostsAboveTheUsualOnesAreNoted)
{
    const std::string sha = "$salt$" + std::string(86, 'a'), key = "$" + std::string(40, 'a');
    const std::pair<std::string, std::string> bounds[] = {
        {"$2y$13$" + std::string(53, 'a'), "$2y$14$" + std::string(53, 'a')},
        {"$6$rounds=700000" + sha, "$6$rounds=700001" + sha},
        {"$y$jBT$salt$" + std::string(43, 'a'), "$y$jCT$salt$" + std::string(43, 'a')},
        {"$argon2id$v=19$m=65536,t=8,p=1" + argon2_tail, "$argon2id$v=19$m=65536,t=9,p=1" + argon2_tail},
        {"$argon2id$v=19$m=65536,t=1,p=1" + argon2_tail, "$argon2id$v=19$m=65537,t=1,p=1" + argon2_tail},
        {"{PBKDF2}$1$salt$700000" + key, "{PBKDF2}$1$salt$700001" + key}};
    for (const auto &[usual, costly] : bounds) {
        for (const std::string &text : {usual, costly}) {
            password_hash h;
            ASSERT_EQ(OK, hash_parse(slice_str(text.c_str()), nullptr, &h)) << text;
            EXPECT_EQ(text == costly, h.costly) << text;
        }
    }
}

TEST(PasswordHash, TheSchemeOfCredentialsIsNamed)
{
    auto named = [](const Pb__Credentials *c) {
        struct credentials_scheme s = credentials_scheme_of(c);
        return s.name + std::string(s.imported ? " imported" : "") + (s.weak ? " weak" : "");
    };
    EXPECT_EQ(named(nullptr), "none");
    EXPECT_EQ(named(&static_cast<const Imported &>(Imported("{PLAIN}x")).c), "ARGON2ID");
    EXPECT_EQ(named(&static_cast<const Imported &>(Imported("{MD5}" + md5_of_pass)).c), "PLAIN-MD5 imported weak");
    EXPECT_EQ(named(&static_cast<const Imported &>(Imported("$2y$12$" + std::string(53, 'a'))).c),
              "BLF-CRYPT imported");
}

TEST(PasswordHash, AStoredClearPasswordLetsNobodyIn)
{
    Pb__Credentials c = PB__CREDENTIALS__INIT;
    c.crypt = {8, (uint8_t *)"{PLAIN}x"};
    EXPECT_EQ(credentials_verify(&c, slice_str("x")), ERR_AUTH);
}

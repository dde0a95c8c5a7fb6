extern "C" {
#include "frontend/auth/auth.h"
}

#include <gtest/gtest.h>

#include <string>

namespace
{
enum err plain(const std::string &m, std::string *user, std::string *password, std::string *authzid = nullptr)
{
    auth_request r = {};
    auto text = [](slice s) { return std::string(s.p, s.p + s.n); };
    enum err e = auth_sasl_plain(slice_make(m.data(), m.size()), &r);
    *user = text(r.user);
    *password = text(r.password);
    if (authzid != nullptr) {
        *authzid = text(r.authzid);
    }
    return e;
}
} // namespace

TEST(SaslPlain, TakesUserAndPassword)
{
    std::string u, p;
    EXPECT_EQ(plain(std::string("\0tim\0tanstaaftanstaaf", 21), &u, &p), OK);
    EXPECT_EQ(u, "tim");
    EXPECT_EQ(p, "tanstaaftanstaaf");
    EXPECT_EQ(plain(std::string("tim\0tim\0pw", 10), &u, &p), OK);
}

TEST(SaslPlain, TakesTheAuthzid)
{
    std::string u, p, z;
    EXPECT_EQ(plain(std::string("Ursel\0Kurt\0xipj3plmq", 20), &u, &p, &z), OK);
    EXPECT_EQ(z, "Ursel");
    EXPECT_EQ(u, "Kurt");
}

TEST(SaslPlain, MalformedMessagesAreRefused)
{
    std::string u, p;
    for (const std::string &m :
         {std::string(""), std::string("user"), std::string("\0user", 5), std::string("\0\0pw", 4),
          std::string("\0user\0", 6), std::string("\0user\0pw\0x", 10)}) {
        EXPECT_EQ(plain(m, &u, &p), ERR_INVAL) << m.size();
    }
}

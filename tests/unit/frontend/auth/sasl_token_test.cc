#include <gtest/gtest.h>

#include <algorithm>
#include <string>

extern "C" {
#include "frontend/auth/sasl.h"
#include "proto/base/scope.h"
}

namespace
{
/* "USER TOKEN", or "refused". In the message | stands for the separator. */
std::string taken(enum sasl_step mechanism, std::string message)
{
    SCOPED(sasl_fini) struct sasl s;
    sasl_login login;
    std::replace(message.begin(), message.end(), '|', '\1');
    sasl_init(&s, mechanism);
    if (sasl_respond(&s, slice_make(message.data(), message.size()), &login) != OK) {
        return "refused";
    }
    const auth_request &r = login.request;
    EXPECT_TRUE(login.complete && r.password.n == 0 && r.authzid.n == 0);
    return std::string(r.user.p, r.user.p + r.user.n) + " " + std::string(r.token.p, r.token.p + r.token.n);
}
} // namespace

TEST(SaslToken, OauthbearerGivesUserAndToken)
{
    EXPECT_EQ(taken(SASL_OAUTHBEARER, "n,a=u@x.test,|host=h|port=143|auth=Bearer t0.k==||"), "u@x.test t0.k==");
    EXPECT_EQ(taken(SASL_OAUTHBEARER, "y,,|auth=bearer  t||"), " t");
    EXPECT_EQ(taken(SASL_OAUTHBEARER, "n,a=a=2Cb=3D2C=,|auth=Bearer t||"), "a,b=2C= t");
    EXPECT_EQ(taken(SASL_OAUTHBEARER, "n,a=u,|auth=||"), "u ");
}

TEST(SaslToken, Xoauth2GivesUserAndToken)
{
    EXPECT_EQ(taken(SASL_XOAUTH2, "user=a=b@x.test|auth=Bearer t||"), "a=b@x.test t");
    EXPECT_EQ(taken(SASL_XOAUTH2, "auth=Bearer t|user=u||"), "u t");
}

TEST(SaslToken, MalformedAndAmbiguousMessagesAreRefused)
{
    for (const char *m : {"p=tls-unique,,|auth=Bearer t||", "n,u,|auth=Bearer t||", "n,a=u|auth=Bearer t||",
                          "n,a=u,a=v,|auth=Bearer t||", "n,,|host=h||", "n,,|auth=Basic t||", "n,,|auth=Bearer t u||",
                          "n,,|auth=Bearer t|auth=Bearer u||", "n,,|auth=Bearer t||x", "n,,|auth=Bearer t\r\nu||"}) {
        EXPECT_EQ(taken(SASL_OAUTHBEARER, m), "refused") << m;
    }
    EXPECT_EQ(taken(SASL_OAUTHBEARER, "n,a=" + std::string(2000, 'u') + ",|auth=Bearer t||"), "refused");
    EXPECT_EQ(taken(SASL_XOAUTH2, "auth=Bearer t||"), "refused");
    EXPECT_EQ(taken(SASL_XOAUTH2, "user=u|user=v|auth=Bearer t||"), "refused");
}

TEST(SaslToken, NoShortenedMessageIsTaken)
{
    for (const auto &[mechanism, m] : {std::pair(SASL_OAUTHBEARER, std::string("n,a=u,|auth=Bearer token||")),
                                       std::pair(SASL_XOAUTH2, std::string("user=u|auth=Bearer token||"))}) {
        for (size_t n = 0; n < m.size(); n++) {
            EXPECT_EQ(taken(mechanism, m.substr(0, n)), "refused") << m.substr(0, n);
        }
    }
}

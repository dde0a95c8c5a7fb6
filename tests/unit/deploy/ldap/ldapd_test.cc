#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "deploy/ldap/ldapd_config.h"
#include "deploy/ldap/ldapd_filter.h"
#include "deploy/ldap/ldapd_request.h"
#include "proto/base/scope.h"
}

namespace
{
std::string text(slice s)
{
    return std::string(s.p, s.p + s.n);
}

std::string filter(const char *pattern, const std::string &user)
{
    SCOPED_BUF(out, 1024);
    EXPECT_EQ(ldapd_filter_write(pattern, slice_make(user.data(), user.size()), &out), OK);
    return text(buf_slice(&out));
}

std::string post(const std::string &body, const std::string &fields = "")
{
    return "POST / HTTP/1.1\r\nHost: a\r\n" + fields + "content-length: " + std::to_string(body.size()) + "\r\n\r\n" +
           body;
}

/* "USER PASSWORD BEARER", "more", or the error. */
std::string request(const std::string &input)
{
    ldapd_request r;
    SCOPED_ARENA(arena, 2 * LDAPD_REQUEST_BYTES_MAX);
    const enum err e = ldapd_request_parse(slice_make(input.data(), input.size()), &arena, &r);
    if (e != OK) {
        return err_text(e);
    }
    return r.complete ? std::string(r.user) + " " + r.password + " " + text(r.bearer) : "more";
}

const std::string BODY = R"({"user":"a@x.test","password":"p\u0022\u00e4","protocol":"imap"})";
const std::string REQUIRED = "url: ldap://a ldaps://b\nbase: dc=test\n";

std::string refusal(const std::string &yaml)
{
    ldapd_config c;
    SCOPED_ARENA(arena, 64 * 1024);
    SCOPED_BUF(why, 1024);
    const enum err e = ldapd_config_parse(slice_str(yaml.c_str()), &arena, &c, &why);
    EXPECT_EQ(e, why.len == 0 ? OK : ERR_INVAL);
    return text(buf_slice(&why));
}
} // namespace

TEST(LdapdFilter, TheUsersTextIsOnlyEverAValue)
{
    EXPECT_EQ(filter("(|(a=%u)(b=%n)(c=%d)(d=%%u))", "A.b@x.test"), "(|(a=A.b@x.test)(b=A.b)(c=x.test)(d=%u))");
    EXPECT_EQ(filter("(mail=%u)", "*)(uid=\\%d"), R"((mail=\2a\29\28uid\3d\5c\25d))");
    EXPECT_EQ(filter("(uid=%n)", std::string("a\0\xc3\xa4@x", 6)), R"((uid=a\00\c3\a4))");
}

TEST(LdapdFilter, APatternMustNameTheUser)
{
    for (const char *pattern : {"", "(uid=*)", "(o=%d)", "(uid=%%u)", "(uid=%u%x)", "(uid=%u)%"}) {
        EXPECT_FALSE(ldapd_filter_valid(pattern)) << pattern;
    }
}

TEST(LdapdRequest, ItIsCompleteWithItsLastByte)
{
    const std::string whole = post(BODY, "Authorization: bearer  t0ken \r\n");
    for (size_t n = 0; n < whole.size(); n++) {
        EXPECT_EQ(request(whole.substr(0, n)), "more") << n;
    }
    EXPECT_EQ(request(whole), "a@x.test p\"\xc3\xa4 t0ken");
}

TEST(LdapdRequest, AmbiguousAndLongOnesAreRefused)
{
    for (const std::string &input :
         {"GET" + post(BODY).substr(4), post(""), post("[]"), post(BODY, "Transfer-Encoding: chunked\r\n"),
          post(BODY, "Content-Length: 1\r\n"), post(R"({"user":"a"})"), post(R"({"user":"","password":"p"})"),
          post(R"({"user":"a","password":"\u0000p"})"), post(R"({"user":"a","user":"b","password":"p"})")}) {
        EXPECT_EQ(request(input), err_text(ERR_PROTOCOL)) << input;
    }
    EXPECT_EQ(request(std::string(LDAPD_REQUEST_BYTES_MAX, 'x')), err_text(ERR_LIMIT));
    EXPECT_EQ(request("POST / HTTP/1.0\r\nContent-Length: 18446744073709551615\r\n\r\n"), err_text(ERR_LIMIT));
}

TEST(LdapdConfig, EachFaultIsNamed)
{
    const std::pair<std::string, std::string> cases[] = {
        {"", "the configuration must consist of lines"},
        {"url: [", "line 2: invalid YAML"},
        {"url: ldap://a\n", "the key base is required"},
        {"url: https://a\nbase: dc=test\n", "url must be"},
        {REQUIRED + "base: dc=other\n", "line 3: this key is unknown or appears twice"},
        {REQUIRED + "domains: [a]\n", "line 3: the value of a key must be"},
        {REQUIRED + "listen: 0.0.0.0:8389\n", "listen must be a loopback address"},
        {REQUIRED + "probe_interval: 0\n", "probe_interval must be"},
        {REQUIRED + "probe_interval: 1m\n", "probe_interval must be"},
        {REQUIRED + "tls: no\n", "tls must be"},
        {REQUIRED + "bind_dn: cn=reader\n", "bind_dn and bind_password must be set together"},
        {REQUIRED + "filter: (uid=*)\n", "filter must contain"},
    };
    for (const auto &[yaml, why] : cases) {
        EXPECT_EQ(refusal(yaml).substr(0, why.size()), why);
    }
    EXPECT_EQ(refusal(REQUIRED + "listen: '[::1]:1'\n"), "");
}

TEST(LdapdConfig, AFilterThatIgnoresTheDomainServesOnlyListedDomains)
{
    EXPECT_NE(refusal(REQUIRED + "filter: (uid=%n)\n"), "");
    EXPECT_NE(refusal(REQUIRED + "filter: (|(mail=%u)(uid=%n)(o=%%d))\n"), "");
    EXPECT_EQ(refusal(REQUIRED + "filter: (&(uid=%n)(o=%d))\n"), "");
    EXPECT_EQ(refusal(REQUIRED + "filter: (uid=%n)\ndomains: a.test\n"), "");
    ldapd_config c = {};
    c.domains = "a.test  B.test";
    EXPECT_TRUE(ldapd_config_has_domain_of(&c, "u@a.test") && ldapd_config_has_domain_of(&c, "u@b.test"));
    for (const char *user : {"u@c.test", "u@sub.a.test", "u@a.test@c.test", "u@", "a.test"}) {
        EXPECT_FALSE(ldapd_config_has_domain_of(&c, user)) << user;
    }
}

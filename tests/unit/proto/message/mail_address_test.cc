extern "C" {
#include "proto/message/mail_address.h"
}

#include <gtest/gtest.h>

#include <random>

extern "C" {
#include "proto/base/scope.h"
}

#include "tests/unit/proto/message/parse.h"

namespace
{

struct slice slice_of(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

std::string text_of(struct slice s)
{
    return std::string(s.p, s.p + s.n);
}

TEST(DomainName, each_degree_takes_its_own_names)
{
    /* One letter for each of enum domain_syntax that takes it: label, host, DNS, SMTP, or literal, remote, ours, kept.
     */
    const std::pair<std::string, const char *> names[] = {
        {"example.org", "-HDSLROK"},
        {"localhost", "l-DSLROK"},
        {"Example.org", "--DSLROK"},
        {"a_b.org", "--DSLROK"},
        {"192.0.2.1", "--DSLROK"},
        {"a-.org", "--D----K"},
        {"köln.org", "---SLROK"},
        {times(30, "あ") + ".org", "---SLROK"},
        {times(60, "ü") + ".org", "---SL--K"},
        {"☃.org", "---SL-OK"},
        {"a／b.org", "---SL--K"},
        {"[192.0.2.1]", "----LR-K"},
        {"[IPv6:::1]", "----LR-K"},
        {"[192.0.2]", "-------K"},
        {times(63, "x") + ".org", "-HDSLROK"},
        {times(64, "x") + ".org", "-------K"},
        {times(126, "x.") + "x", "-HDSLROK"},
        {times(127, "x.") + "x", "---SLR-K"},
        {times(128, "x.") + "x", "-------K"},
        {"example.org/", "-------K"},
        {"x,y.org", "-------K"},
        {"a\xff.org", "-------K"},
        {std::string("a\0b.org", 7), "-------K"},
        {"example.org.", "--------"},
        {"a..org", "--------"},
        {"*.org", "--------"},
        {"", "--------"},
    };
    for (const auto &[name, expected] : names) {
        std::string got = "lHDSLROK";
        for (int syntax = DOMAIN_HOST_LABEL; syntax <= DOMAIN_STORED; syntax++) {
            if (!domain_name_valid(slice_of(name), static_cast<enum domain_syntax>(syntax))) {
                got[syntax] = '-';
            }
        }
        EXPECT_EQ(expected, got) << name;
    }
}

TEST(MailAddress, each_degree_takes_its_own_addresses)
{
    /* Plain, remote, hosted, kept. */
    const std::pair<std::string, const char *> addresses[] = {
        {"a.b+c@köln.org", "PRHK"},
        {"a@localhost", "-RHK"},
        {"a..b@x.org", "-RHK"},
        {"jörg@x.org", "-RHK"},
        {times(65, "a") + "@x.org", "-RHK"},
        {times(129, "a") + "@x.org", "-R-K"},
        {times(256, "a") + "@x.org", "---K"},
        {"a,b@x.org", "--HK"},
        {"\"a,b\"@x.org", "-R-K"},
        {"\"a@b\"@x.org", "-R--"},
        {"a b@x.org", "---K"},
        {"SRS0=a@x.org", "PR-K"},
        {"a@[192.0.2.1]", "-R-K"},
        {"a@x.org/", "---K"},
        {"a\r\nb@x.org", "----"},
        {"a\xc2\x9bm@x.org", "-R--"},
        {"@x.org", "----"},
        {"a@", "----"},
        {"a", "----"},
    };
    for (const auto &[address, expected] : addresses) {
        std::string got = "PRHK";
        for (int syntax = MAIL_ADDRESS_PLAIN; syntax <= MAIL_ADDRESS_STORED; syntax++) {
            if (!mail_address_valid(slice_of(address), static_cast<enum mail_address_syntax>(syntax))) {
                got[syntax] = '-';
            }
        }
        EXPECT_EQ(expected, got) << address;
    }
}

TEST(MailAddress, what_is_written_is_read_back)
{
    const char *const pieces[] = {"a", ".", "\"", "\\", "@", " ", ",", "ö"};
    std::mt19937 random(1);
    for (int round = 0; round < 2000; round++) {
        std::string local;
        for (unsigned n = 1 + random() % 6; n > 0; n--) {
            local += pieces[random() % 8];
        }
        SCOPED_BUF(written, 256);
        SCOPED_BUF(read, 256);
        const enum mail_quoting quoting = round % 2 == 0 ? MAIL_QUOTE_RFC : MAIL_QUOTE_KEEP_DOTS;
        ASSERT_EQ(OK, mail_address_write(slice_of(local), slice_str("x.org"), quoting, &written));
        const struct mail_address parts = mail_address_split(buf_slice(&written));
        ASSERT_TRUE(mail_address_valid(buf_slice(&written), MAIL_ADDRESS_REMOTE)) << local;
        ASSERT_EQ(OK, mail_local_unquote(parts.local, &read));
        ASSERT_EQ(local, text_of(buf_slice(&read)));
        ASSERT_EQ("x.org", text_of(parts.domain));
    }
}

} // namespace

TEST(DomainName, TheRegisteredPartHasTwoLabelsOrThreeBelowAUsualSecondLevel)
{
    const std::pair<const char *, const char *> cases[] = {{"", ""},
                                                           {"test", "test"},
                                                           {"a.test", "a.test"},
                                                           {"x.y.a.test", "a.test"},
                                                           {"co.uk", "co.uk"},
                                                           {"x.shop.CO.uk", "shop.CO.uk"},
                                                           {"x.gmx.de", "gmx.de"},
                                                           {"x.com.test", "com.test"},
                                                           {".", "."}};
    for (const auto &c : cases) {
        EXPECT_TRUE(slice_eq_str(domain_name_registered(slice_str(c.first)), c.second)) << c.first;
    }
}

extern "C" {
#include "proto/message/idn.h"
#include "proto/message/mail_address.h"
}

#include <gtest/gtest.h>

#include <string>

namespace
{

class Idn : public testing::Test
{
  protected:
    Idn()
    {
        arena_init(&memory, 1 << 20);
    }
    ~Idn() override
    {
        arena_fini(&memory);
    }
    template <class F> std::string spell(F f, const std::string &domain)
    {
        slice out;
        err e = f(&memory, slice_make(domain.data(), domain.size()), &out);
        return e == OK ? std::string(reinterpret_cast<const char *>(out.p), out.n) : err_name(e);
    }
    std::string ascii(const std::string &domain)
    {
        return spell(idn_to_ascii, domain);
    }
    std::string people(const std::string &domain)
    {
        return spell(idn_to_unicode, domain);
    }
    bool same(const char *x, const char *y)
    {
        return mail_address_same(&memory, slice_str(x), slice_str(y));
    }
    arena memory;
};

} // namespace

TEST_F(Idn, BothSpellingsAreOneDomain)
{
    for (const char *text :
         {"köln.example", "KÖLN.Example", "xn--kln-sna.example", "XN--KLN-SNA.example", "ko\xcc\x88ln.example",
          "köln\xe3\x80\x82"
          "example"}) {
        EXPECT_EQ(ascii(text), "xn--kln-sna.example") << text;
        EXPECT_EQ(people(text), "köln.example") << text;
    }
    EXPECT_EQ(ascii("مثال.إختبار"), "xn--mgbh0fb.xn--kgbechtv");
    EXPECT_EQ(people("mail.xn--mgbh0fb.example"), "mail.مثال.example");
}

TEST_F(Idn, SharpSAndFinalSigmaAreLettersOfTheirOwn)
{
    EXPECT_EQ(ascii("straße.example"), "xn--strae-oqa.example");
    EXPECT_EQ(ascii("strasse.example"), "strasse.example");
    EXPECT_EQ(people("xn--strae-oqa.example"), "straße.example");
    EXPECT_NE(ascii("νίκος.example"), ascii("νίκοσ.example"));
}

TEST_F(Idn, AsciiNamesAreOnlyMadeLowerCase)
{
    for (const char *text :
         {"Example.TEST", "r3---sn.example", "my_host.example", "*.example", "a..b", "example.", "-a-"}) {
        std::string lower = text;
        for (char &c : lower) {
            c = static_cast<char>(ascii_lower(static_cast<uint8_t>(c)));
        }
        EXPECT_EQ(ascii(text), lower);
        EXPECT_EQ(people(text), lower);
    }
}

TEST_F(Idn, WhatIsNoDomainIsRefused)
{
    std::string label;
    for (int i = 0; i < 60; i++) {
        label += "ä";
    }
    for (const std::string &text : {std::string(), std::string("ä\0b", 4), std::string("\xff.example"), label,
                                    std::string("xn--zzzzzz99999.example"), std::string("💌.example"),
                                    std::string(IDN_DOMAIN_BYTES_MAX + 1, 'a')}) {
        EXPECT_EQ(ascii(text), "ERR_INVAL") << text;
        EXPECT_EQ(people(text), "ERR_INVAL") << text;
    }
}

TEST_F(Idn, AddressesAreComparedByBothParts)
{
    EXPECT_TRUE(same("anna@köln.example", "Anna@XN--KLN-SNA.example"));
    EXPECT_TRUE(same("a@b", "A@B"));
    EXPECT_TRUE(same("@köln.example", "@xn--kln-sna.example"));
    EXPECT_FALSE(same("anna@straße.example", "anna@strasse.example"));
    EXPECT_FALSE(same("anna@köln.example", "anna+x@köln.example"));
    EXPECT_FALSE(same("anna@köln.example", "anna"));
    EXPECT_TRUE(same("a@💌.example", "A@💌.example")) << "no domain by IDNA, but the same text";
}

extern "C" {
#include "frontend/sign/srs_address.h"
}

#include <gtest/gtest.h>

#include <algorithm>

extern "C" {
#include "proto/base/scope.h"
}

namespace
{

/* Results are addresses, or the names of errors. */
struct Forwarder {
    const char *domain;
    std::vector<std::string> secrets;
    uint32_t day = 20470; /* the two digits wrap in ten days */
    bool without_tokens = false;
    struct srs_owner owner = {0, 0};

    template <class F> std::string with_keys(F f)
    {
        SCOPED_ARENA(arena, 4096);
        std::vector<ProtobufCBinaryData> list;
        for (std::string &s : secrets) {
            list.push_back({s.size(), reinterpret_cast<uint8_t *>(s.data())});
        }
        Pb__SrsKeys keys = PB__SRS_KEYS__INIT;
        keys.keys = list.data();
        keys.n_keys = list.size();
        const struct srs srs = {&keys, day, without_tokens, owner};
        const char *out = nullptr;
        enum err e = f(&srs, &arena, &out);
        return e == OK ? out : err_name(e);
    }
    std::string forward(const std::string &a)
    {
        return with_keys([&](auto s, auto arena, auto out) {
            return srs_address_forward(s, a.c_str(), slice_str(domain), arena, out);
        });
    }
    std::string token(const std::string &a)
    {
        char text[SRS_TOKEN_BYTES];
        return with_keys([&](auto s, auto, auto out) {
            *out = text;
            return srs_address_token(s, a.c_str(), text);
        });
    }
    std::string of_token(const std::string &t)
    {
        return with_keys([&](auto s, auto arena, auto out) {
            return srs_address_of_token(s, t.c_str(), slice_str(domain), arena, out);
        });
    }
    std::string reverse(const std::string &a)
    {
        return with_keys([&](auto s, auto arena, auto out) { return srs_address_reverse(s, a.c_str(), arena, out); });
    }
};

class Srs : public testing::Test
{
  protected:
    Forwarder b{"b.test", {"one"}}, c{"c.test", {"two"}}, d{"d.test", {"three"}};
};

TEST_F(Srs, the_format_stays_as_bounces_on_their_way_have_it)
{
    EXPECT_EQ("SRS0=mpeeiym=7w=a.test=Alice@b.test", b.forward("Alice@a.test"));
}

TEST_F(Srs, the_address_of_a_private_forward_names_an_owner_that_nobody_can_change)
{
    EXPECT_EQ(0u, srs_address_owner(b.forward("alice@a.test").c_str()).account);
    for (struct srs_owner owner : {srs_owner{1, 1}, srs_owner{1024, 0}, srs_owner{UINT64_MAX, 16384}}) {
        b.owner = owner;
        const std::string made = b.forward("alice@a.test");
        EXPECT_EQ("alice@a.test", b.reverse(made));
        EXPECT_EQ(owner.account, srs_address_owner(made.c_str()).account);
        EXPECT_EQ(owner.shard, srs_address_owner(made.c_str()).shard);
        EXPECT_EQ("ERR_AUTH", b.reverse(made.substr(0, 12) + made.substr(made.find('=', 12))));
        EXPECT_EQ("ERR_AUTH", b.reverse(made.substr(0, 12) + "=" + made.substr(12)));
        EXPECT_EQ("ERR_AUTH", b.reverse(made.substr(0, 12) + "7" + made.substr(13)));
        EXPECT_EQ(b.token("jörg@a.test"), b.reverse(b.of_token(b.token("jörg@a.test"))));
        EXPECT_EQ(c.forward("alice@a.test"), b.reverse(b.forward(c.forward("alice@a.test"))));
    }
}

TEST_F(Srs, only_what_gives_a_short_ascii_address_without_quotes_fits)
{
    EXPECT_EQ(64u, b.forward(std::string(41, 'x') + "@a.test").find('@'));
    EXPECT_EQ("shop@xn--kln-sna.test", b.reverse(b.forward("shop@köln.test")));
    for (std::string a :
         {std::string(42, 'x') + "@a.test", std::string("jörg@a.test"), std::string("\"a b\"@a.test"),
          std::string("a..b@a.test"), std::string("a@[192.0.2.1]"), "SRS0=" + std::string(45, 'x') + "@a.test"}) {
        EXPECT_EQ("ERR_LIMIT", b.forward(a)) << a;
    }
}

TEST_F(Srs, a_token_depends_on_sender_and_key_and_its_address_on_the_day)
{
    const std::string token = b.token("jörg@a.test");
    std::string made = b.of_token(token);
    EXPECT_NE(token, b.token("Jörg@a.test"));
    EXPECT_NE(token, c.token("jörg@a.test"));
    std::transform(made.begin(), made.end(), made.begin(), ascii_upper);
    EXPECT_EQ(token, b.reverse(made));
    EXPECT_EQ("ERR_AUTH", c.reverse(made));
    b.day += 22;
    EXPECT_EQ(token, b.token("jörg@a.test"));
    EXPECT_EQ("ERR_EXPIRED", b.reverse(made));
}

TEST_F(Srs, without_tokens_every_sender_comes_back)
{
    b.without_tokens = true;
    for (const char *a : {"Alice@a.test", "list+u=x.test@a.test", "=@a.test", "\"two words\"@a.test",
                          "\"a\\\"@\\\\\"@a.test", "\".a\"@a.test", "\"\"@a.test", "jörg@a.test", "a@[IPv6:::1]",
                          "srs0@a.test", "SRS1=x@a.test", "\"SRS1=h=x> y==z\"@a.test"}) {
        EXPECT_EQ(a, b.reverse(b.forward(a)));
    }
}

TEST_F(Srs, later_forwarders_lead_back_to_the_first_and_add_no_length)
{
    std::string first = b.forward("alice@a.test"), second = c.forward(first), third = d.forward(second);
    EXPECT_EQ(0u, second.find("SRS1="));
    EXPECT_EQ(second.size(), third.size());
    EXPECT_EQ(first, c.reverse(second));
    EXPECT_EQ(first, d.reverse(third));
    EXPECT_EQ("SRS0+a/Bc=XY=a.test=u@x.test", c.reverse(c.forward("SRS0+a/Bc=XY=a.test=u@x.test")));
}

TEST_F(Srs, case_may_change_and_nothing_else)
{
    const std::string made = b.forward("alice@a.test");
    std::string changed = made;
    std::transform(made.begin(), made.end(), changed.begin(), ascii_upper);
    EXPECT_EQ("ALICE@A.TEST", b.reverse(changed));
    std::transform(made.begin(), made.end(), changed.begin(), ascii_lower);
    EXPECT_EQ("alice@a.test", b.reverse(changed));
    for (size_t i = 5; i < made.find('@'); i++) {
        EXPECT_EQ("ERR_AUTH", b.reverse(made.substr(0, i) + "9" + made.substr(i + 1)));
        EXPECT_EQ("ERR_AUTH", b.reverse(made.substr(0, i) + "@b.test"));
    }
    EXPECT_EQ("ERR_AUTH", b.reverse("SRS1" + made.substr(4)));
    EXPECT_EQ("ERR_AUTH", c.reverse(made));
    c.secrets.push_back("one");
    EXPECT_EQ("alice@a.test", c.reverse(made)) << "every key verifies";
}

TEST_F(Srs, an_address_lasts_21_days)
{
    const std::string made = b.forward("a@a.test");
    const uint32_t day = b.day;
    for (int age = -3; age < 30; age++) {
        b.day = day + age;
        EXPECT_EQ(age >= -1 && age <= 21 ? "a@a.test" : "ERR_EXPIRED", b.reverse(made)) << age;
    }
}

TEST_F(Srs, bad_and_overlong_addresses_are_refused)
{
    for (const char *a : {"alice", "@a.test", "a@", "a\r\nb@a.test", "a@x=y"}) {
        EXPECT_EQ("ERR_INVAL", b.forward(a));
    }
    b.without_tokens = true;
    const std::string longest = std::string(224, 'x') + "@a.test";
    EXPECT_EQ(254u, b.forward(longest).size());
    EXPECT_EQ(longest, b.reverse(b.forward(longest)));
    EXPECT_EQ("ERR_LIMIT", b.forward("x" + longest));
    EXPECT_EQ("ERR_AUTH", b.reverse("SRS0=" + longest + longest));
    EXPECT_EQ("ERR_NOTFOUND", b.reverse("srs0@b.test"));
}

} // namespace

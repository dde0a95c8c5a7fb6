extern "C" {
#include "deploy/admin/zone/zone_check.h"
}

#include <gtest/gtest.h>

extern "C" {
#include "frontend/dns/endpoint.h"
#include "proto/base/scope.h"
}

namespace
{

struct Published {
    std::string name;
    enum dns_type type;
    std::string data;
    uint16_t preference = 0;
};
using Records = std::vector<Published>;

enum err look_up(void *user, const char *name, enum dns_type type, struct arena *arena, struct dns_answer *out)
{
    const Records &all = *static_cast<Records *>(user);
    *out = {};
    out->records = static_cast<dns_record *>(arena_calloc(arena, all.size(), sizeof(dns_record)));
    for (const Published &p : all) {
        struct slice data = slice_str(p.data.c_str());
        struct ip ip;
        if (ip_parse(data, &ip) == OK) {
            data = slice_make(ip.bytes, ip.v6 ? 16 : 4);
        }
        if (p.name == name && p.type == type) {
            out->records[out->n_records].preference = p.preference;
            TRY(dns_record_set(&out->records[out->n_records++], data, arena));
        }
    }
    return strcmp(name, "silent.test") == 0 ? ERR_TIMEOUT : OK;
}

/* The status of a record that is wanted under the name of the first published one. */
std::string status(enum zone_purpose purpose, const char *wanted, Records records, const char *name = nullptr)
{
    records.insert(records.end(), {{"mail.test", DNS_A, "192.0.2.9"},
                                   {"mail.test", DNS_AAAA, "2001:db8::9"},
                                   {"same.test", DNS_A, "192.0.2.9"},
                                   {"near.test", DNS_A, "192.0.2.1"},
                                   {"near.test", DNS_AAAA, "2001:db8::1"},
                                   {"ours.test", DNS_MX, "mail.test"},
                                   {"ours.test", DNS_TXT, "v=spf1 mx -all"},
                                   {"outer.test", DNS_TXT, "v=spf1 include:relay.test -all"},
                                   {"relay.test", DNS_TXT, "v=spf1 ip4:198.51.100.0/24 -all"}});
    SCOPED_ARENA(arena, 1 << 20);
    const struct zone_dns dns = {look_up, &records, &arena};
    struct zone_facts facts = {};
    facts.mx[facts.n_mx++] = wanted;
    facts.spf_terms = wanted;
    const struct zone_record r = {purpose, name ? name : records[0].name.c_str(), records[0].type, wanted, 0, 0,
                                  nullptr};
    return zone_status_name(zone_check(&dns, &facts, &r).status);
}

std::string spf(const std::string &terms, const char *wanted = "a:mail.test")
{
    return status(ZONE_SPF, wanted, {{"d.test", DNS_TXT, "v=spf1 " + terms}, {"d.test", DNS_TXT, "v=spf10 other"}});
}

TEST(ZoneCheck, spf_is_right_however_it_covers_our_addresses)
{
    for (const char *terms :
         {"a:mail.test ~all", " +A:Mail.Test.  -ALL ", "mx:ours.test", "include:relay.test include:ours.test -all",
          "redirect=ours.test exp=why.test", "ip4:192.0.2.8/31 ip6:2001:DB8::/32 ?all", "a:near.test/28//124",
          "a:same.test a:near.test//64", "-ip4:192.0.2.1 ptr a:mail.test"}) {
        EXPECT_EQ("ok", spf(terms)) << terms;
    }
}

TEST(ZoneCheck, spf_is_wrong_where_receivers_would_not_pass_us_or_pass_everybody)
{
    for (const char *terms :
         {"-all", "ip4:192.0.2.9 -all", "ip6:::/0", "a:near.test/29//124", "~a:mail.test", "-all a:mail.test", "+all",
          "-all redirect=ours.test", "a:mail.test -all ipv4:192.0.2.1", "a:mail.test ip4:192.0.2.1/33",
          "a:mail.test, mx", "a:mail.test include:none.test", "a:mail.test include:d.test",
          "a:x.test a:y.test a:z.test a:mail.test", "a:mail.test ip4:::1"}) {
        EXPECT_EQ("wrong", spf(terms)) << terms;
    }
    EXPECT_EQ("wrong", status(ZONE_SPF, "a:mail.test", {{"ours.test", DNS_TXT, "v=spf1 mx"}})) << "two records";
    std::string ten = "a:mail.test";
    for (int i = 1; i < 10; i++) {
        ten = "a:near.test " + ten;
    }
    EXPECT_EQ("ok", spf(ten));
    EXPECT_EQ("wrong", spf("a:near.test " + ten));
}

TEST(ZoneCheck, spf_of_smarthosts_and_networks)
{
    EXPECT_EQ("ok", spf("include:outer.test -all", "include:relay.test ip4:198.51.100.128/25"));
    EXPECT_EQ("wrong", spf("include:outer.test -all", "ip4:198.51.100.0/23"));
    EXPECT_EQ("wrong", spf("-include:relay.test", "include:relay.test"));
    EXPECT_EQ("unknown", spf("exists:%{i}.d.test -all"));
    EXPECT_EQ("unknown", spf("include:silent.test a:mail.test"));
}

TEST(ZoneCheck, mail_must_come_to_us_first)
{
    auto mx = [](const char *host, uint16_t preference) {
        return status(ZONE_MX, "mail.test",
                      {{"d.test", DNS_MX, host, preference}, {"d.test", DNS_MX, "near.test", 20}});
    };
    EXPECT_EQ("ok", mx("mail.test", 5));
    EXPECT_EQ("ok", mx("same.test", 5));
    EXPECT_EQ("wrong", mx("mail.test", 20));
    EXPECT_EQ("wrong", mx("mail.test.d.test", 5));
    EXPECT_EQ("wrong", mx("", 0));
    EXPECT_EQ("wrong", status(ZONE_MX, "none.test", {{"d.test", DNS_MX, "none.test"}}));
}

TEST(ZoneCheck, a_key_is_compared_by_its_tags)
{
    auto dkim = [](const char *text) {
        return status(ZONE_DKIM, "v=DKIM1; k=rsa; p=QUJDRA==", {{"s.test", DNS_TXT, text}});
    };
    for (const char *text : {"p=QUJDRA==", "v = DKIM1;p=QUJ DRA\t== ;h=sha1 : sha256; s=email; t=s;"}) {
        EXPECT_EQ("ok", dkim(text)) << text;
    }
    for (const char *text : {"", "p=", "p=QUJD", "p=qujdra==", "p=QUJDRA==A", "p=QUJ\" \"DRA==", "p=QUJDRA==; v=DKIM1",
                             "k=ed25519; p=QUJDRA==", "h=sha1; p=QUJDRA==", "s=tlsrpt; p=QUJDRA=="}) {
        EXPECT_EQ("wrong", dkim(text)) << text;
    }
}

TEST(ZoneCheck, any_dmarc_policy_will_do_and_subdomains_inherit_it)
{
    auto dmarc = [](const char *name, const char *text) {
        return status(ZONE_DMARC, "", {{name, DNS_TXT, text}}, "_dmarc.sub.d.test");
    };
    EXPECT_EQ("ok", dmarc("_dmarc.sub.d.test", "v=DMARC1;p=Reject;adkim=s"));
    EXPECT_EQ("ok", dmarc("_dmarc.d.test", "v=DMARC1; p=none"));
    EXPECT_EQ("missing", dmarc("_dmarc.test", "v=DMARC1; p=none"));
    EXPECT_EQ("missing", dmarc("_dmarc.sub.d.test", "p=none; v=DMARC1"));
    EXPECT_EQ("wrong", dmarc("_dmarc.sub.d.test", "v=DMARC1; p=block"));
}

} // namespace

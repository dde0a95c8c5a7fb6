extern "C" {
#include "frontend/verify/spf/spf.h"
}

#include <gtest/gtest.h>
#include <yaml.h>

extern "C" {
#include "proto/base/mem.h"
#include "proto/base/scope.h"
}

#include "tests/unit/frontend/verify/published.hh"

namespace
{

struct SpfOutcome {
    std::string verdict, domain, explanation;
    bool of_helo;
};

SpfOutcome check_spf(Published &dns, const std::string &sender, const std::string &ip = "192.0.2.1",
                     const std::string &helo = "client.test", bool explain = true)
{
    SCOPED_ARENA(memory, 1024); /* only the result is left there */
    spf_query q = {{}, helo.c_str(), sender.c_str(), explain};
    spf_result r;
    EXPECT_EQ(OK, ip_parse(slice_str(ip.c_str()), &q.ip));
    spf_check(&dns, &q, &memory, &r);
    EXPECT_STRNE("", r.why);
    return {verdict_name(r.verdict), r.domain, r.explanation, r.of_helo};
}

/* --- the public suite --- */

struct Node {
    std::string key, text;
    std::vector<Node> items;

    const Node &operator[](const char *name) const
    {
        static const Node absent;
        for (const Node &item : items) {
            if (item.key == name) {
                return item;
            }
        }
        return absent;
    }
};

Node node_of(yaml_document_t *d, int index)
{
    const yaml_node_t *n = yaml_document_get_node(d, index);
    Node out;
    if (n->type == YAML_SCALAR_NODE) {
        out.text.assign(n->data.scalar.value, n->data.scalar.value + n->data.scalar.length);
    } else if (n->type == YAML_SEQUENCE_NODE) {
        for (auto *item = n->data.sequence.items.start; item < n->data.sequence.items.top; item++) {
            out.items.push_back(node_of(d, *item));
        }
    } else {
        for (auto *pair = n->data.mapping.pairs.start; pair < n->data.mapping.pairs.top; pair++) {
            out.items.push_back(node_of(d, pair->value));
            out.items.back().key = node_of(d, pair->key).text;
        }
    }
    return out;
}

std::vector<Node> scenarios()
{
    std::vector<Node> all;
    FILE *file = fopen(PB_TEST_DATA "/spf/rfc7208-tests.yml", "r");
    yaml_parser_t parser;
    yaml_document_t d;
    yaml_parser_initialize(&parser);
    yaml_parser_set_input_file(&parser, file);
    while (yaml_parser_load(&parser, &d) && yaml_document_get_root_node(&d) != nullptr) {
        all.push_back(node_of(&d, 1));
        yaml_document_delete(&d);
    }
    yaml_document_delete(&d);
    yaml_parser_delete(&parser);
    fclose(file);
    return all;
}

/* The suite's records of the obsolete type SPF stand for TXT records, unless the name has those too, or "TXT: NONE". */
void publish(Published &dns, const Node &name)
{
    std::map<std::string, dns_type> types = {{"A", DNS_A},     {"AAAA", DNS_AAAA},   {"MX", DNS_MX},  {"PTR", DNS_PTR},
                                             {"TXT", DNS_TXT}, {"CNAME", DNS_CNAME}, {"SPF", DNS_TXT}};
    for (const Node &entry : name.items) {
        if (entry["TXT"].key == "TXT") {
            types.erase("SPF");
        }
    }
    for (const Node &entry : name.items) {
        if (entry.text == "TIMEOUT") {
            dns.silence(name.key);
            continue;
        }
        const Node &record = entry.items.at(0);
        std::string data = record.text;
        for (size_t i = record.key == "MX"; i < record.items.size(); i++) {
            data += record.items[i].text;
        }
        if (types.count(record.key) > 0 && data != "NONE") {
            dns.add(name.key, types[record.key], data);
        }
    }
}

TEST(Spf, the_public_suite_passes)
{
    size_t cases = 0;
    for (const Node &scenario : scenarios()) {
        Published dns;
        for (const Node &name : scenario["zonedata"].items) {
            publish(dns, name);
        }
        for (const Node &t : scenario["tests"].items) {
            SpfOutcome got = check_spf(dns, t["mailfrom"].text, t["host"].text, t["helo"].text);
            bool right = got.verdict == t["result"].text;
            for (const Node &allowed : t["result"].items) {
                right |= got.verdict == allowed.text;
            }
            EXPECT_TRUE(right) << t.key << ": " << got.verdict;
            if (!t["explanation"].text.empty()) {
                EXPECT_EQ(t["explanation"].text, got.explanation.empty() ? "DEFAULT" : got.explanation) << t.key;
            }
            cases++;
        }
    }
    EXPECT_EQ(203u, cases);
}

/* --- what the suite leaves out --- */

std::string repeated(const std::string &text, size_t n)
{
    std::string all;
    while (n-- > 0) {
        all += text;
    }
    return all;
}

TEST(Spf, international_senders_are_asked_for_by_their_a_labels)
{
    Published dns;
    dns.add("xn--kln-sna.test", DNS_TXT, "v=spf1 exists:%{L}.%{o} include:%{l}.%{o} ~exists:%{o} -all");
    dns.add("xn--kln-sna.test", DNS_A, "127.0.0.2");
    dns.add("a%2Bb.xn--kln-sna.test", DNS_A, "127.0.0.2");
    dns.add("j%C3%B6rg.xn--kln-sna.test", DNS_A, "127.0.0.2");
    EXPECT_EQ("pass", check_spf(dns, "a+b@Köln.test").verdict);
    EXPECT_EQ("xn--kln-sna.test", check_spf(dns, "a+b@Köln.test").domain);
    EXPECT_EQ("softfail", check_spf(dns, "jörg@köln.test").verdict) << "RFC 8616: such a local part matches nothing";
}

TEST(Spf, the_domain_is_behind_the_last_at_sign_or_is_the_greeting)
{
    Published dns;
    dns.add("d.test", DNS_TXT, "v=spf1 +all");
    EXPECT_EQ("other.test", check_spf(dns, "\"a@d.test\"@other.test").domain);
    SpfOutcome bounce = check_spf(dns, "", "192.0.2.1", "D.test.");
    EXPECT_EQ("pass d.test", bounce.verdict + " " + bounce.domain);
    EXPECT_TRUE(bounce.of_helo);
    for (const char *helo : {"", "[192.0.2.1]", "a;b.test", "a\r\nb.test"}) {
        SpfOutcome got = check_spf(dns, "", "192.0.2.1", helo);
        EXPECT_EQ("none", got.verdict + got.domain) << helo;
    }
}

TEST(Spf, macros_make_names_that_no_host_has)
{
    Published dns;
    dns.add("d.test", DNS_TXT, "v=spf1 exists:%{s}.%{d99999999999999999999999} -all");
    dns.add("srs0=x+y@d.test.d.test", DNS_A, "127.0.0.2");
    EXPECT_EQ("pass", check_spf(dns, "SRS0=x+y@d.test").verdict);
    EXPECT_EQ("fail", check_spf(dns, repeated("x", 3000) + "@d.test").verdict);
    dns.add("zero.test", DNS_TXT, "v=spf1 +all exists:%{d0}");
    EXPECT_EQ("permerror", check_spf(dns, "a@zero.test").verdict);
}

TEST(Spf, an_explanation_is_fetched_on_request_and_is_fit_for_a_header_field)
{
    Published dns;
    dns.add("d.test", DNS_TXT, "v=spf1 -all exp=why.test");
    dns.add("why.test", DNS_TXT, "(%{l}) " + repeated("%{d}", 100));
    EXPECT_EQ("", check_spf(dns, "a@d.test", "192.0.2.1", "client.test", false).explanation);
    EXPECT_EQ(0u, dns.asked.count("why.test"));
    EXPECT_EQ(("??a???b?? " + repeated("d.test", 100)).substr(0, 400),
              check_spf(dns, "\"a\\\r\nb\"@d.test").explanation);
}

TEST(Spf, mx_hosts_without_ipv6_do_not_spoil_the_record)
{
    Published dns;
    dns.add("d.test", DNS_TXT, "v=spf1 mx a:six.test -all");
    dns.add("six.test", DNS_AAAA, "2001:db8::1");
    for (const char *host : {"a.test", "b.test", "c.test"}) {
        dns.add("d.test", DNS_MX, host);
        dns.add(host, DNS_A, "192.0.2.9");
    }
    EXPECT_EQ("pass", check_spf(dns, "a@d.test", "2001:db8::1").verdict);
    EXPECT_EQ(3u, dns.round_trips) << "the record, its terms, the hosts";
}

TEST(Spf, questions_go_ahead_only_for_terms_that_could_be_reached)
{
    Published dns;
    std::string record = "v=spf1 ip4:192.0.2.7";
    for (int i = 0; i < 40; i++) {
        record += " include:" + std::to_string(i) + ".test";
        dns.add(std::to_string(i) + ".test", DNS_TXT, "v=spf1 -all");
    }
    dns.add("d.test", DNS_TXT, record);
    spf_query q = {{}, "client.test", "a@D.test", false};
    spf_prefetch(&dns, &q);
    EXPECT_EQ(std::set<std::string>{"d.test"}, dns.asked);
    EXPECT_EQ("pass", check_spf(dns, "a@d.test", "192.0.2.7").verdict);
    EXPECT_EQ(1u, dns.asked.size());
    EXPECT_EQ("permerror", check_spf(dns, "a@d.test").verdict);
    EXPECT_EQ(11u, dns.asked.size());
    EXPECT_EQ(2u, dns.round_trips);
}

TEST(Spf, eleven_records_of_the_largest_size_fit)
{
    Published dns;
    std::string filler = "v=spf1 x=" + repeated("y", 64000);
    for (int i = 0; i < 10; i++) {
        dns.add(std::to_string(i) + ".test", DNS_TXT, filler + " include:" + std::to_string(i + 1) + ".test -all");
    }
    dns.add("10.test", DNS_TXT, filler + " ip4:192.0.2.0/31");
    EXPECT_EQ("pass", check_spf(dns, "a@0.test").verdict);
    EXPECT_EQ("fail", check_spf(dns, "a@0.test", "192.0.2.2").verdict);
}

TEST(Spf, lack_of_memory_is_a_temporary_error_and_never_a_fail)
{
    Published dns;
    dns.add("d.test", DNS_TXT, "v=spf1 mx include:e.test -all");
    dns.add("d.test", DNS_MX, "e.test");
    dns.add("e.test", DNS_TXT, "v=spf1 ptr");
    dns.add("1.2.0.192.in-addr.arpa", DNS_PTR, "host.e.test");
    dns.add("host.e.test", DNS_A, "192.0.2.1");
    bool failed = true;
    for (uint64_t n = 1; failed; n++) {
        mem_fail_nth(n);
        std::string verdict = check_spf(dns, "a@d.test").verdict;
        failed = mem_fail_fired();
        mem_fail_nth(0);
        EXPECT_EQ(failed ? "temperror" : "pass", verdict) << n;
    }
}

} // namespace

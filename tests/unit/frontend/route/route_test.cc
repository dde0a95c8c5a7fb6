#include <gtest/gtest.h>
#include <set>

extern "C" {
#include "frontend/backend/backend.h"
#include "frontend/net/fiber.h"
#include "frontend/net/loop.h"
#include "frontend/route/route_hops.h"
#include "frontend/route/router.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
}

namespace
{

using Texts = std::set<std::string>;

std::string words(const route_tls_plan &p)
{
    const std::string modes[] = {"off", "may", "must", "implicit"};
    const char *checks[] = {"", " pkix", " dane"};
    return p.refusal.status != nullptr ? p.refusal.status : modes[p.tls] + checks[p.check] + (p.testing ? "?" : "");
}

TEST(RouteTls, dane_goes_before_sts_and_sts_before_chance)
{
    const struct {
        route_tls_facts facts;
        const char *usual, *required;
    } table[] = {
        {{true, ROUTE_DANE_FAILED, STS_MODE_ENFORCE, true, false}, "4.7.5", "4.7.5"},
        {{true, ROUTE_DANE_USABLE, STS_MODE_ENFORCE, false, false}, "must dane", "must dane"},
        {{true, ROUTE_DANE_UNUSABLE, STS_MODE_ENFORCE, true, false}, "must pkix", "must pkix"},
        {{true, ROUTE_DANE_UNUSABLE, STS_MODE_TESTING, true, false}, "must", "must pkix"},
        {{true, ROUTE_DANE_NONE, STS_MODE_NONE, false, false}, "may", "must pkix"},
        {{false, ROUTE_DANE_NONE, STS_MODE_ENFORCE, false, false}, "4.7.5", "4.7.5"},
        {{false, ROUTE_DANE_NONE, STS_MODE_ENFORCE, true, true}, "must pkix", "must pkix"},
        {{false, ROUTE_DANE_NONE, STS_MODE_TESTING, true, false}, "may pkix?", "must pkix"},
        {{false, ROUTE_DANE_NONE, STS_MODE_TESTING, false, false}, "may pkix?", "5.7.30"},
        {{false, ROUTE_DANE_NONE, STS_MODE_NONE, true, false}, "may", "5.7.30"},
        {{false, ROUTE_DANE_NONE, STS_MODE_NONE, false, true}, "may", "4.7.5"},
    };
    for (const auto &row : table) {
        SCOPED_TRACE(&row - table);
        EXPECT_EQ(row.usual, words(route_tls_of_mx(&row.facts, 0)));
        EXPECT_EQ(row.required, words(route_tls_of_mx(&row.facts, QUEUE_FLAG_REQUIRETLS | QUEUE_FLAG_TLS_OPTIONAL)));
        EXPECT_EQ("may", words(route_tls_of_mx(&row.facts, QUEUE_FLAG_TLS_OPTIONAL)));
    }
}

TEST(RouteTls, a_smarthost_has_what_the_operator_says)
{
    auto plan = [](const char *tls, const char *user, uint16_t port, uint32_t flags) {
        Pb__Smarthost s = PB__SMARTHOST__INIT;
        s.tls = const_cast<char *>(tls);
        s.user = const_cast<char *>(user);
        return words(route_tls_of_smarthost(&s, port, flags));
    };
    EXPECT_EQ("off", plan("off", "", 25, 0));
    EXPECT_EQ("may", plan("may", "", 25, 0));
    EXPECT_EQ("must", plan("may", "user", 25, 0));
    EXPECT_EQ("must pkix", plan("verify", "", 587, QUEUE_FLAG_TLS_OPTIONAL));
    EXPECT_EQ("implicit pkix", plan("verify", "user", 465, QUEUE_FLAG_REQUIRETLS));
    EXPECT_EQ("5.7.30", plan("require", "", 25, QUEUE_FLAG_REQUIRETLS));
}

/* Or the status of the refusal. */
std::string site_of(const std::vector<std::pair<uint16_t, const char *>> &hosts, const char *domain = "a.test")
{
    SCOPED_ARENA(memory, 65536);
    std::vector<dns_record> records;
    for (auto [preference, name] : hosts) {
        records.push_back({slice_str(name), preference, 0, 0, 0, 0});
    }
    dns_answer answer = {domain, false, false, 0, records.data(), records.size()};
    route_mx mx;
    EXPECT_EQ(OK, route_mx_from_answer(domain, &answer, "Own.test", &memory, &mx));
    return mx.refusal.status != nullptr ? mx.refusal.status : mx.site_name;
}

TEST(RouteMx, a_site_is_the_sorted_hosts_that_are_better_than_we_are)
{
    EXPECT_EQ("a.test", site_of({}));
    EXPECT_EQ("x,y", site_of({{1, "y"}, {2, "x"}, {3, "y"}, {0, ""}, {0, "b?d"}}));
    EXPECT_EQ("x", site_of({{3, "z"}, {2, "a"}, {2, "own.test"}, {1, "x"}}));
    EXPECT_EQ("google", site_of({{1, "alt1.aspmx.l.google.com"}, {5, "aspmx2.googlemail.com"}}));
    EXPECT_EQ("google,www.google.com", site_of({{1, "smtp.google.com"}, {5, "www.google.com"}}));
    EXPECT_EQ("5.4.6", site_of({{1, "a"}, {1, "own.test"}}));
    EXPECT_EQ("5.4.6", site_of({}, "own.test"));
    EXPECT_EQ("5.1.10", site_of({{0, ""}}));
    EXPECT_EQ("5.4.4", site_of({{0, "b?d"}}));
}

class Hops : public ::testing::Test
{
  protected:
    route_server &add(const char *host, uint16_t preference, size_t n_v4, size_t n_v6)
    {
        route_server &s = list.emplace_back();
        s.host = s.tlsa_name = host;
        s.preference = preference;
        s.families[0].n = n_v4;
        s.families[1].n = n_v6;
        for (uint8_t i = 0; i < ROUTE_FAMILY_ADDRESSES_MAX; i++) {
            s.families[0].addresses[i] = {false, {192, 0, 2, i}};
            s.families[1].addresses[i] = {true, {0x20, 0x01, 0x0d, 0xb8, i}};
        }
        return s;
    }

    err make(arena *memory, route *out)
    {
        route_servers servers = {list.data(), list.size(), false};
        route_attempt attempt = {&query, query.domain, &rule, &rule, "own.test", 25, &random};
        return route_hops_make(&servers, &attempt, memory, out);
    }

    /* All orders that 100 attempts have, as hosts with their families; or the status. */
    Texts orders()
    {
        Texts seen;
        for (int i = 0; i < 100; i++) {
            SCOPED_ARENA(memory, 65536);
            route r = {};
            EXPECT_EQ(OK, make(&memory, &r));
            std::string order = r.n_hops == 0 ? r.status : "";
            for (size_t k = 0; k < r.n_hops; k++) {
                order += std::string(r.hops[k].host) + (r.hops[k].address.ss_family == AF_INET ? "4" : "6");
                connections.insert(r.hops[k].reuse);
            }
            seen.insert(order);
        }
        return seen;
    }

    size_t new_connections()
    {
        size_t before = connections.size();
        orders();
        return connections.size() - before;
    }

    void SetUp() override
    {
        rng_seeded_init(&random, 1);
    }

    std::vector<route_server> list;
    std::set<uint64_t> connections;
    route_query query = {"alice@example.test", "a.test", 0, 1, false};
    Pb__Route setting = PB__ROUTE__INIT;
    route_source source = {{true, {0x20, 0x01, 0x0d, 0xb8, 99}}, ""};
    route_rule rule = {"rule", &setting, 0, &source, 0};
    rng random;
};

TEST_F(Hops, only_equals_are_shuffled)
{
    add("a", 1, 1, 0);
    add("b", 1, 1, 0);
    add("c", 2, 1, 0);
    add("d", 2, 1, 0);
    EXPECT_EQ((Texts{"a4b4c4d4", "a4b4d4c4", "b4a4c4d4", "b4a4d4c4"}), orders());
}

TEST_F(Hops, five_addresses_cover_both_families_and_the_next_host)
{
    add("a", 1, 8, 8);
    EXPECT_EQ(Texts{"a4a6a4a6a4"}, orders());
    EXPECT_EQ(16u, connections.size());
    add("b", 2, 1, 0);
    EXPECT_EQ(Texts{"a4a6a4a6b4"}, orders());
    add("c", 3, 2, 2);
    add("d", 4, 1, 1);
    query.attempt = 4;
    EXPECT_EQ(Texts{"a6a4b4c6c4"}, orders());
}

TEST_F(Hops, a_family_without_a_source_address_is_not_used)
{
    add("a", 1, 1, 1);
    setting.n_sources = rule.n_sources = 1;
    EXPECT_EQ(Texts{"a6"}, orders());
    rule.n_sources = 0; /* it is another relay's */
    EXPECT_EQ(Texts{"4.3.5"}, orders());
}

TEST_F(Hops, mail_fails_only_if_no_trouble_can_pass)
{
    add("a", 1, 0, 0).refusal = {"5.4.4", ""};
    EXPECT_EQ(Texts{"5.4.4"}, orders());
    add("b", 1, 1, 0).facts.dane = ROUTE_DANE_FAILED;
    EXPECT_EQ(Texts{"4.7.5"}, orders());
    add("c", 2, 1, 0);
    EXPECT_EQ(Texts{"c4"}, orders());
}

TEST_F(Hops, a_connection_is_shared_only_where_it_has_proved_the_same)
{
    route_server &s = add("a", 1, 0, 1);
    EXPECT_EQ(1u, new_connections());
    query.domain = "b.test";
    EXPECT_EQ(0u, new_connections());
    s.facts.sts_covers = true;
    for (sts_mode mode : {STS_MODE_TESTING, STS_MODE_ENFORCE}) {
        s.facts.sts = mode;
        EXPECT_EQ(1u, new_connections());
    }
    setting.n_sources = rule.n_sources = 1;
    EXPECT_EQ(1u, new_connections());
    setting.helo = const_cast<char *>("other.test");
    EXPECT_EQ(1u, new_connections());
    tlsa record = {3, 1, 0, slice_str("key")};
    s.facts.dane = ROUTE_DANE_USABLE;
    s.tlsa = &record;
    s.n_tlsa = 1;
    EXPECT_EQ(1u, new_connections());
    query.domain = "c.test";
    EXPECT_EQ(0u, new_connections());
    record.usage = 2; /* DANE-TA also takes a certificate for the domain's name */
    EXPECT_EQ(1u, new_connections());
    query.domain = "d.test";
    EXPECT_EQ(1u, new_connections());
}

TEST_F(Hops, every_allocation_may_fail)
{
    tlsa record = {3, 1, 0, slice_str("key")};
    route_server &s = add("a", 1, 1, 0);
    s.facts.dane = ROUTE_DANE_USABLE;
    s.tlsa = &record;
    s.n_tlsa = 1;
    for (size_t limit = 0; limit < 4096; limit += 16) {
        SCOPED_ARENA(memory, limit);
        route r = {};
        if (make(&memory, &r) != ERR_NOMEM) {
            EXPECT_TRUE(slice_eq(record.data, r.hops[0].peer.records[0].data));
            return;
        }
    }
    FAIL();
}

void expect_mail_to_wait(void *arg)
{
    SCOPED_ARENA(memory, 65536);
    route_query query = {"alice@example.test", "[127.0.0.1]", 0, 1, false};
    route found = {};
    EXPECT_EQ(OK, router_find(static_cast<router *>(arg), &query, &memory, &found));
    EXPECT_EQ(0u, found.n_hops);
    EXPECT_STREQ("4.3.0", found.status);
    loop_stop(fiber_loop());
}

TEST(Router, mail_does_not_go_direct_because_the_routes_cannot_be_read)
{
    SCOPED_BUF(why, 1000);
    backend_config nobody = {"inproc://nobody", "inproc://no-events", 16, 100, 1000, nullptr};
    router_config cfg = {};
    cfg.dns = {"127.0.0.1", 100, DNS_TRUST_NEVER}; /* never asked for an address literal */
    cfg.hostname = "own.test";
    cfg.smarthosts.list = "";
    cfg.private_mx = true;
    loop_config loop_cfg = {IO_BACKEND_EPOLL, 0, 0};
    router *r = nullptr;
    loop *l = nullptr;
    ASSERT_EQ(OK, backend_open(&nobody, &cfg.backend, &why));
    ASSERT_EQ(OK, router_new(&cfg, &r, &why));
    ASSERT_EQ(OK, loop_new(&loop_cfg, &l));
    ASSERT_EQ(OK, fiber_spawn(l, expect_mail_to_wait, r));
    loop_run(l);
    router_free(r);
    backend_close(cfg.backend);
    loop_free(l);
}

} // namespace

extern "C" {
#include "frontend/dns/dns.h"
}

#include <arpa/inet.h>
#include <future>
#include <gtest/gtest.h>
#include <poll.h>
#include <unistd.h>

extern "C" {
#include "frontend/dns/dns_packet.h"
#include "frontend/dns/endpoint.h"
#include "frontend/dns/lookup_cache.h"
}

using namespace std::string_literals;

namespace
{

constexpr unsigned kSecure = 0x81a0;
const std::string kAsked = "\xc0\x0c"; /* points to the question's name, a.test */
const std::string kOther = "\1b\4test\0"s;

std::string be16(size_t v)
{
    return {char(v >> 8), char(v)};
}

std::string record(unsigned type, const std::string &data, unsigned ttl = 300, const std::string &owner = kAsked)
{
    return owner + be16(type) + be16(1) + be16(ttl >> 16) + be16(ttl) + be16(data.size()) + data;
}

std::string packet(dns_type type, const std::vector<std::string> &answers, unsigned flags = kSecure,
                   const std::string &authority = "")
{
    std::string p = be16(0) + be16(flags) + be16(1) + be16(answers.size()) + be16(!authority.empty()) + be16(0);
    p += "\1a\4test\0"s + be16(type) + be16(1);
    for (const std::string &answer : answers) {
        p += answer;
    }
    return p + authority;
}

std::string text(slice s)
{
    return std::string(s.p, s.p + s.n);
}

class Packet : public ::testing::Test
{
  protected:
    ~Packet() override
    {
        arena_fini(&memory);
    }
    err parse(dns_type type, const std::string &bytes)
    {
        std::vector<char> exact(bytes.begin(), bytes.end());
        return dns_packet_parse(slice_make(exact.data(), exact.size()), type, &memory, &a);
    }
    arena memory = {nullptr, 0, 1 << 20};
    dns_answer a = {};
};

TEST_F(Packet, aliases_are_followed_and_records_of_other_names_are_left_out)
{
    std::string p = packet(DNS_MX, {record(DNS_MX, be16(7) + "\2MX" + kAsked, 300, kOther),
                                    record(DNS_MX, be16(1) + kAsked, 1, "\1c\0"s), record(DNS_CNAME, kOther, 60)});
    ASSERT_EQ(OK, parse(DNS_MX, p));
    ASSERT_EQ(1u, a.n_records);
    EXPECT_EQ("mx.a.test", text(a.records[0].data));
    EXPECT_EQ(7, a.records[0].preference);
    EXPECT_STREQ("b.test", a.name);
    EXPECT_EQ(60u, a.ttl_s);
    for (size_t n = 0; n < p.size(); n++) {
        EXPECT_EQ(ERR_CORRUPT, parse(DNS_MX, p.substr(0, n))) << n;
    }
}

TEST_F(Packet, each_type_is_decoded)
{
    ASSERT_EQ(OK, parse(DNS_TXT, packet(DNS_TXT, {record(DNS_TXT, "\3one\0\3two"s)})));
    EXPECT_EQ("onetwo", text(a.records[0].data));
    ASSERT_EQ(OK, parse(DNS_TLSA, packet(DNS_TLSA, {record(DNS_TLSA, "\3\1\2hash")})));
    EXPECT_EQ(312, a.records[0].usage * 100 + a.records[0].selector * 10 + a.records[0].matching);
    EXPECT_EQ("hash", text(a.records[0].data));
    ASSERT_EQ(OK, parse(DNS_SRV, packet(DNS_SRV, {record(DNS_SRV, be16(1) + be16(2) + be16(993) + kOther)})));
    EXPECT_EQ(993, a.records[0].port);
    ASSERT_EQ(OK, parse(DNS_CNAME, packet(DNS_CNAME, {record(DNS_CNAME, "\4x\r\n." + kAsked, 0x80000000)})));
    EXPECT_EQ("x???.a.test", text(a.records[0].data));
    EXPECT_EQ(0u, a.ttl_s);
}

TEST_F(Packet, a_denial_lasts_as_its_soa_says)
{
    std::string soa = kAsked + kAsked + std::string(18, '\0') + be16(90);
    ASSERT_EQ(OK, parse(DNS_A, packet(DNS_A, {}, 0x8183, record(6, soa))));
    EXPECT_TRUE(a.no_name && !a.secure);
    EXPECT_EQ(90u, a.ttl_s);
    ASSERT_EQ(OK, parse(DNS_A, packet(DNS_A, {}, kSecure, record(6, soa, 20))));
    EXPECT_TRUE(!a.no_name && a.secure);
    EXPECT_EQ(20u, a.ttl_s);
}

TEST_F(Packet, failures_and_referrals_are_no_denials)
{
    EXPECT_EQ(ERR_UNAVAILABLE, parse(DNS_MX, packet(DNS_MX, {}, 0x8182)));
    EXPECT_EQ(ERR_UNAVAILABLE, parse(DNS_MX, packet(DNS_MX, {}, 0x8100, record(2, kOther))));
    EXPECT_EQ(ERR_CORRUPT, parse(DNS_MX, packet(DNS_MX, {}, 0x8380))); /* truncated */
}

TEST_F(Packet, loops_and_excess_are_refused)
{
    EXPECT_EQ(ERR_LIMIT, parse(DNS_A, packet(DNS_A, {record(DNS_CNAME, kAsked)})));
    EXPECT_EQ(ERR_CORRUPT, parse(DNS_A, packet(DNS_A, {record(DNS_A, "1234", 1, "\xc0\x18")})));
    EXPECT_EQ(ERR_CORRUPT, parse(DNS_A, packet(DNS_A, {record(DNS_A, "1234", 1, "\3xyz\xc0\x18")})));
    EXPECT_EQ(ERR_CORRUPT, parse(DNS_A, packet(DNS_A, {record(DNS_A, "12345")})));
    EXPECT_EQ(ERR_LIMIT, parse(DNS_A, packet(DNS_A, {DNS_RECORDS_MAX + 1, record(DNS_A, "1234")})));
}

/* A resolver on loopback that answers when the test says so. */
class Resolver
{
  public:
    Resolver()
    {
        sockaddr_in at = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
        socklen_t size = sizeof(at);
        EXPECT_EQ(0, bind(fd_, reinterpret_cast<sockaddr *>(&at), size));
        EXPECT_EQ(0, getsockname(fd_, reinterpret_cast<sockaddr *>(&at), &size));
        address = "127.0.0.1:" + std::to_string(ntohs(at.sin_port));
    }
    ~Resolver()
    {
        close(fd_);
    }
    bool asked(int wait_ms)
    {
        pollfd p = {fd_, POLLIN, 0};
        return poll(&p, 1, wait_ms) == 1;
    }
    void answer(unsigned flags = kSecure)
    {
        std::string p = packet(DNS_TXT, {record(DNS_TXT, "\2hi")}, flags);
        sockaddr from;
        socklen_t size = sizeof(from);
        ASSERT_TRUE(asked(60000));
        ASSERT_EQ(2, recvfrom(fd_, p.data(), 2, 0, &from, &size)); /* the id */
        ASSERT_GT(sendto(fd_, p.data(), p.size(), 0, &from, size), 0);
    }
    /* Answers whatever is asked, and returns the name in the form of the wire. */
    std::string echo(unsigned flags = kSecure, bool other_id = false)
    {
        char query[DNS_QUERY_BYTES_MAX];
        EXPECT_TRUE(asked(60000));
        from_size_ = sizeof(from_);
        ssize_t n = recvfrom(fd_, query, sizeof(query), MSG_DONTWAIT, &from_, &from_size_);
        query_.assign(query, n > 0 ? size_t(n) : 0);
        reply_again(flags, other_id);
        return query_.c_str() + 12;
    }
    std::string reply(unsigned flags) const
    {
        return query_.substr(0, 2) + be16(flags) + be16(1) + be16(1) + be16(0) + be16(0) +
               query_.substr(12, query_.size() - 23) + record(DNS_TXT, "\2hi");
    }
    void reply_again(unsigned flags = kSecure, bool other_id = false)
    {
        std::string p = reply(flags);
        p[0] = char(p[0] ^ other_id);
        EXPECT_GT(sendto(fd_, p.data(), p.size(), 0, &from_, from_size_), 0);
    }
    /* Takes one connection on the same port, and answers in two pieces. */
    void truncate_and_answer_by_tcp()
    {
        sockaddr at;
        socklen_t size = sizeof(at);
        int listener = socket(AF_INET, SOCK_STREAM, 0);
        ASSERT_EQ(0, getsockname(fd_, &at, &size));
        if (bind(listener, &at, size) != 0) { /* a connection of another test has that port */
            close(listener);
            echo();
            return;
        }
        ASSERT_EQ(0, listen(listener, 1));
        echo(kSecure | 0x200);
        int fd = accept(listener, nullptr, nullptr);
        std::string query(2 + query_.size(), 0), p = be16(reply(kSecure).size()) + reply(kSecure);
        EXPECT_EQ(ssize_t(query.size()), recv(fd, query.data(), query.size(), MSG_WAITALL));
        EXPECT_EQ(query, be16(query_.size()) + query_);
        EXPECT_EQ(1, write(fd, p.data(), 1));
        EXPECT_GT(write(fd, p.data() + 1, p.size() - 1), 0);
        close(fd);
        close(listener);
    }
    void ignore()
    {
        char byte;
        ASSERT_TRUE(asked(60000));
        ASSERT_EQ(1, recv(fd_, &byte, 1, 0));
    }
    std::string address;

  private:
    int fd_ = socket(AF_INET, SOCK_DGRAM, 0);
    std::string query_;
    sockaddr from_{};
    socklen_t from_size_ = 0;
};

class Client : public ::testing::Test
{
  protected:
    ~Client() override
    {
        dns_close(d);
    }
    err open(const std::string &servers, uint64_t timeout_ms = 60000, dns_trust trust = DNS_TRUST_LOOPBACK)
    {
        SCOPED_BUF(why, 1000);
        dns_config cfg = {servers.c_str(), timeout_ms, trust, 0, false};
        return dns_open(&cfg, &d, &why);
    }
    std::future<std::string> ask(const char *name = "a.test")
    {
        return std::async(std::launch::async, [this, name] {
            SCOPED_ARENA(memory, DNS_ANSWER_BYTES_MAX);
            dns_answer a;
            err e = dns_lookup(d, name, DNS_TXT, &memory, &a);
            return e != OK ? err_name(e) : text(a.records[0].data) + (a.secure ? " secure" : "");
        });
    }
    Resolver resolver;
    dns *d = nullptr;
};

TEST_F(Client, one_question_serves_all_who_wait_and_all_who_come_later)
{
    ASSERT_EQ(OK, open(resolver.address));
    dns_prefetch(d, "a.test", DNS_TXT);
    std::future<std::string> waiting[] = {ask(), ask("A.Test"), ask()};
    resolver.answer();
    for (auto &one : waiting) {
        EXPECT_EQ("hi secure", one.get());
    }
    EXPECT_EQ("hi secure", ask().get());
    EXPECT_FALSE(resolver.asked(0));
}

TEST_F(Client, a_resolver_that_is_not_trusted_makes_nothing_secure)
{
    ASSERT_EQ(OK, open(resolver.address, 60000, DNS_TRUST_NEVER));
    auto waiting = ask();
    resolver.answer();
    EXPECT_EQ("hi", waiting.get());
}

TEST_F(Client, the_next_resolver_is_asked_when_one_fails)
{
    Resolver second;
    ASSERT_EQ(OK, open(resolver.address + ", " + second.address));
    auto waiting = ask();
    resolver.answer(0x8182);
    second.answer();
    EXPECT_EQ("hi secure", waiting.get());
}

TEST_F(Client, a_burst_is_paced_and_not_stopped_by_unanswered_questions)
{
    ASSERT_EQ(OK, open(resolver.address, 600000));
    uint64_t began_ms = clock_mono_ms(clock_system());
    for (int i = 0; i < 1000; i++) {
        dns_prefetch(d, (std::to_string(i) + ".test").c_str(), DNS_TXT);
    }
    for (int i = 0; i < 200; i++) {
        ASSERT_NO_FATAL_FAILURE(resolver.ignore());
    }
    EXPECT_GE(clock_mono_ms(clock_system()) - began_ms, 300u);
}

TEST_F(Client, questions_that_nobody_waits_for_do_not_keep_a_look_up_waiting)
{
    ASSERT_EQ(OK, open(resolver.address, 1000));
    for (int i = 0; i < 20000; i++) { /* as many as leave in half a minute */
        dns_prefetch(d, (std::to_string(i) + ".test").c_str(), DNS_TXT);
    }
    auto waiting = ask();
    EXPECT_EQ(std::future_status::ready, waiting.wait_for(std::chrono::seconds(15)));
    dns_stop(d);
}

TEST_F(Client, a_slow_domain_and_a_slow_client_leave_places_for_the_others)
{
    SCOPED_BUF(why, 1000);
    dns_config cfg = {resolver.address.c_str(), 600000, DNS_TRUST_LOOPBACK, 20, false};
    ASSERT_EQ(OK, dns_open(&cfg, &d, &why));
    std::vector<std::future<err>> all;
    auto waits = [&](uint64_t client, const std::string &name) {
        all.push_back(std::async(std::launch::async, [this, client, name] {
            SCOPED_ARENA(memory, DNS_ANSWER_BYTES_MAX);
            dns_answer a;
            return dns_lookup_for(d, client, name.c_str(), DNS_TXT, &memory, &a);
        }));
        while (!resolver.asked(0) && all.back().wait_for(std::chrono::milliseconds(1)) != std::future_status::ready) {
        }
        if (!resolver.asked(0)) {
            return false;
        }
        resolver.ignore();
        return true;
    };
    int of_domain = 0, of_client = 0;
    for (uint64_t i = 0; i < 20; i++) {
        of_domain += waits(100 + i, std::to_string(i) + ".Slow.co.uk");
    }
    for (uint64_t i = 0; i < 20; i++) {
        of_client += waits(1, "slow" + std::to_string(i) + ".test");
    }
    EXPECT_TRUE(of_domain >= 4 && of_domain <= 5) << of_domain; /* one that has asked may not count as waiting yet */
    EXPECT_TRUE(of_client >= 6 && of_client <= 9) << of_client;
    EXPECT_TRUE(waits(2, "quick.co.uk") || waits(3, "quick.org.uk")); /* the first may meet another in a counter */
    dns_stop(d);
}

TEST_F(Client, silence_times_out)
{
    ASSERT_EQ(OK, open(resolver.address, 100));
    EXPECT_EQ("ERR_TIMEOUT", ask().get());
}

TEST_F(Client, a_stop_ends_all_waits)
{
    ASSERT_EQ(OK, open(resolver.address));
    auto waiting = ask();
    ASSERT_TRUE(resolver.asked(60000));
    dns_stop(d);
    EXPECT_EQ("ERR_SHUTDOWN", waiting.get());
    EXPECT_EQ("ERR_SHUTDOWN", ask("b.test").get());
}

TEST_F(Client, a_name_that_no_host_has_is_asked_for)
{
    ASSERT_EQ(OK, open(resolver.address));
    dns_prefetch(d, "a/b.test", DNS_TXT);
    EXPECT_TRUE(resolver.asked(60000));
    EXPECT_TRUE(dns_name_askable(slice_str("a+b=c d.test"), DNS_A));
    EXPECT_FALSE(dns_name_askable(slice_str("a+b.test"), DNS_HOST));
}

TEST_F(Client, such_a_name_goes_as_it_is_to_the_next_resolver_and_only_its_own_answer_counts)
{
    Resolver second;
    ASSERT_EQ(OK, open(resolver.address + ", " + second.address));
    auto waiting = ask("a+b=c\\ d.test");
    EXPECT_EQ("\10a+b=c\\ d\4test", resolver.echo(0x8182));
    second.echo(0x8180, true);
    second.reply_again();
    EXPECT_EQ("hi secure", waiting.get());
}

TEST_F(Client, such_a_name_gets_a_large_answer_by_tcp)
{
    ASSERT_EQ(OK, open(resolver.address));
    auto waiting = ask("a+b.test");
    resolver.truncate_and_answer_by_tcp();
    EXPECT_EQ("hi secure", waiting.get());
}

TEST_F(Client, such_a_name_is_asked_again_and_times_out)
{
    ASSERT_EQ(OK, open(resolver.address, 300));
    EXPECT_EQ("ERR_TIMEOUT", ask("a+b.test").get());
    resolver.ignore();
    resolver.ignore();
}

TEST_F(Client, bad_servers_and_names_are_refused)
{
    EXPECT_EQ(ERR_INVAL, open("localhost"));
    ASSERT_EQ(OK, open(resolver.address));
    for (const std::string &name : {""s, "a..test"s, "a.test."s, "a\tb"s, "k\xc3\xb6ln.test"s, std::string(64, 'x')}) {
        EXPECT_EQ("ERR_INVAL", ask(name.c_str()).get()) << name;
    }
}

TEST(LookupCache, values_go_by_age_and_by_least_use_but_not_from_their_holders)
{
    static uint64_t now_ms;
    static std::string made;
    struct clock time = {nullptr, [](struct clock *) { return now_ms; }};
    lookup_cache_make_fn make = [](const void *, lookup_cache_item *item) {
        made += text(item->key);
        item->value = memset(arena_alloc(&item->arena, 10000), made.back(), 10000);
        item->ttl_ms = 50;
        return OK;
    };
    lookup_cache m;
    lookup_cache_init(&m, &time, 25000);
    auto missing = [&](const std::string &keys) {
        made = "";
        for (char key : keys) {
            SCOPED_LOOKUP_CACHE_ITEM(item);
            EXPECT_EQ(OK, lookup_cache_get(&m, slice_make(&key, 1), make, nullptr, &item));
        }
        return made;
    };
    lookup_cache_item *held = nullptr;
    ASSERT_EQ(OK, lookup_cache_get(&m, slice_str("h"), make, nullptr, &held));
    EXPECT_EQ("abcb", missing("abacab"));
    now_ms += 49;
    EXPECT_EQ("", missing("ab"));
    now_ms += 1;
    EXPECT_EQ("ab", missing("ab"));
    EXPECT_EQ('h', *static_cast<const char *>(held->value));
    lookup_cache_release(&held);
    lookup_cache_fini(&m);
}

TEST(Endpoint, hosts_and_ports_are_told_apart)
{
    auto parsed = [](const char *given) {
        endpoint e;
        return endpoint_parse(slice_str(given), 25, &e) == OK ? text(e.host) + " " + std::to_string(e.port) : "bad";
    };
    EXPECT_EQ("a.test 25", parsed("a.test."));
    EXPECT_EQ("a.test 587", parsed("a.test:587"));
    EXPECT_EQ("a.test 587", parsed("[a.test]:587"));
    EXPECT_EQ("::1 25", parsed("::1"));
    EXPECT_EQ("::1 465", parsed("[::1]:465"));
    for (const char *bad : {"", ":25", "a:", "a:0", "a:65536", "[::1", "[::1]x25", "[]", "a b", "smtp://a"}) {
        EXPECT_EQ("bad", parsed(bad)) << bad;
    }
}

TEST(Endpoint, private_addresses_are_known_in_every_spelling)
{
    ip a;
    for (const char *given : {"0.0.0.0", "10.1.2.3", "100.127.0.1", "127.9.9.9", "169.254.0.1", "172.31.255.255",
                              "192.168.0.1", "224.0.0.1", "255.255.255.255", "::", "::1", "::ffff:10.0.0.1",
                              "::127.0.0.1", "64:ff9b::10.0.0.1", "2002:7f00:1::", "fd00::1", "fe80::1", "ff02::1"}) {
        ASSERT_EQ(OK, ip_parse(slice_str(given), &a));
        EXPECT_FALSE(ip_is_public(&a)) << given;
    }
    for (const char *given : {"192.0.2.1", "172.32.0.0", "100.128.0.0", "2001:db8::1", "64:ff9b::192.0.2.1"}) {
        ASSERT_EQ(OK, ip_parse(slice_str(given), &a));
        EXPECT_TRUE(ip_is_public(&a) && !ip_is_loopback(&a)) << given;
    }
}

} // namespace

extern "C" {
#include "frontend/net/net_metrics.h"
}

#include "tls_fixture.h"

using namespace net_test;

namespace
{

std::string header_of(const std::string &ip)
{
    return "PROXY TCP4 " + ip + " 10.0.0.1 54321 25\r\n";
}

Server::Options proxied()
{
    Server::Options o;
    o.proxied = true;
    return o;
}

Client behind_balancer(const Server &s, const std::string &header, const std::string &greeting = "HELLO")
{
    Client c(s.port());
    c.send(header);
    EXPECT_EQ(c.line(), greeting) << header;
    return c;
}

std::string ask(Client &c, const std::string &command)
{
    c.send(command + "\r\n");
    return c.line();
}

bool connections_become(const Server &s, unsigned n)
{
    return eventually([&] { return server_connections(s.server) == n; });
}

int64_t value_of(const metric &m)
{
    return __atomic_load_n(&m.value, __ATOMIC_RELAXED);
}

} // namespace

class ConnPeerTest : public BothBackends
{
};
NET_BOTH_BACKENDS(ConnPeerTest);

TEST_P(ConnPeerTest, the_session_opens_after_a_header_that_comes_byte_by_byte)
{
    Server s(GetParam(), proxied());
    Client c(s.port());
    for (char byte : header_of("192.0.2.7")) {
        EXPECT_EQ(s.shared.opened, 0);
        int64_t before = value_of(net_metric_bytes_in);
        c.send(std::string(1, byte));
        ASSERT_TRUE(eventually([&] { return value_of(net_metric_bytes_in) > before; }));
    }
    EXPECT_EQ(c.line(), "HELLO");
    EXPECT_EQ(ask(c, "WHO"), "192.0.2.7");
}

TEST_P(ConnPeerTest, commands_and_the_end_may_come_with_the_header)
{
    Server s(GetParam(), proxied());
    Client c(s.port());
    std::string commands;
    std::string replies = "HELLO\r\n";
    for (int i = 0; i < 2000; i++) { /* more than a header may have */
        commands += "WHO\r\n";
        replies += "192.0.2.7\r\n";
    }
    c.send(header_of("192.0.2.7") + commands);
    c.half_close();
    EXPECT_EQ(c.rest(), replies);
}

TEST_P(ConnPeerTest, a_client_hello_may_share_a_segment_with_the_header)
{
    Certs certs;
    certs.add("default.example", "default.example");
    ASSERT_EQ(certs.open(), OK);
    Server::Options o = proxied();
    o.tls = certs.ctx;
    o.implicit_tls = true;
    Server s(GetParam(), o);
    for (int flags : {int{MSG_MORE}, 0}) {
        TlsClient c(s.port());
        const std::string header = header_of("192.0.2.7");
        int64_t before = value_of(net_metric_proxy_client);
        ASSERT_EQ(send(c.plain.fd(), header.data(), header.size(), flags), (ssize_t)header.size());
        ASSERT_TRUE(flags != 0 || eventually([&] { return value_of(net_metric_proxy_client) > before; }));
        ASSERT_TRUE(c.handshake()) << c.error;
        EXPECT_EQ(c.line(), "HELLO");
        c.send("WHO\r\n");
        EXPECT_EQ(c.line(), "192.0.2.7");
    }
}

TEST_P(ConnPeerTest, no_session_opens_without_a_good_header_in_time)
{
    Server::Options o = proxied();
    o.proxy_ms = 50;
    Server s(GetParam(), o);
    int64_t before = value_of(net_metric_proxy_bad);
    for (const char *bytes : {"", "PROXY TCP4 192.", "WHO\r\n", "PROXY TCP4 x\r\nWHO\r\n"}) {
        Client c(s.port());
        std::string how;
        c.send(bytes);
        EXPECT_EQ(c.rest(&how), "");
        EXPECT_NE(how, "<timeout>");
    }
    EXPECT_EQ(value_of(net_metric_proxy_bad), before + 4);
    EXPECT_EQ(s.shared.opened, 0);
}

TEST_P(ConnPeerTest, the_limit_of_an_address_counts_the_client_and_not_the_balancer)
{
    Server::Options o = proxied();
    o.per_ip = 1;
    Server s(GetParam(), o);
    Client waiting(s.port());
    Client first = behind_balancer(s, header_of("192.0.2.7"));
    Client other = behind_balancer(s, header_of("192.0.2.8"));
    Client local = behind_balancer(s, header_of("127.0.0.1"));
    EXPECT_EQ(behind_balancer(s, header_of("192.0.2.7"), "REFUSED").line(), "<eof>");
    first.shut();
    ASSERT_TRUE(connections_become(s, 3));
    behind_balancer(s, header_of("192.0.2.7"));
}

TEST_P(ConnPeerTest, health_checks_have_no_address_and_no_share_of_one)
{
    Server::Options o = proxied();
    o.per_ip = 1;
    Server s(GetParam(), o);
    int64_t bad = value_of(net_metric_proxy_bad);
    Client(s.port()).shut();
    Client unknown = behind_balancer(s, "PROXY UNKNOWN\r\n");
    EXPECT_EQ(ask(unknown, "WHO"), "");
    Client itself(s.port());
    sockaddr_in own = {};
    socklen_t n = sizeof(own);
    ASSERT_EQ(getsockname(itself.fd(), (sockaddr *)&own, &n), 0);
    EXPECT_EQ(ask(itself, "PROXY TCP4 127.0.0.1 127.0.0.1 " + std::to_string(ntohs(own.sin_port)) + " 25"), "HELLO");
    EXPECT_EQ(ask(itself, "WHO"), "");
    ASSERT_TRUE(connections_become(s, 2));
    EXPECT_EQ(value_of(net_metric_proxy_bad), bad);
}

TEST_P(ConnPeerTest, those_that_wait_for_a_header_leave_half_of_all_places)
{
    Server::Options o = proxied();
    o.max = 4;
    Server s(GetParam(), o);
    Client a(s.port());
    Client b(s.port());
    EXPECT_EQ(Client(s.port()).line(), "REFUSED");
    a.send(header_of("192.0.2.7"));
    EXPECT_EQ(a.line(), "HELLO");
    b.shut();
    ASSERT_TRUE(connections_become(s, 1));
    Client waiting(s.port());
    behind_balancer(s, header_of("192.0.2.8"));
}

TEST_P(ConnPeerTest, a_drain_lets_the_header_come_and_the_end_of_its_grace_does_not)
{
    Server s(GetParam(), proxied());
    Client open = behind_balancer(s, header_of("192.0.2.7"));
    Client late(s.port());
    Client silent(s.port());
    ASSERT_TRUE(connections_become(s, 3));
    std::thread drain([&] { server_drain(s.server, 1000); });
    const std::string wants_gone = open.rest();
    late.send(header_of("192.0.2.8"));
    EXPECT_EQ(late.rest(), "HELLO\r\n" + wants_gone);
    EXPECT_EQ(silent.line(), "<eof>");
    drain.join();
}

TEST_P(ConnPeerTest, a_session_moves_its_connection_to_another_address)
{
    Server::Options o;
    o.per_ip = 1;
    Server s(GetParam(), o);
    Client a = behind_balancer(s, "");
    EXPECT_EQ(ask(a, "PEER 192.0.2.7"), "OK");
    EXPECT_EQ(ask(a, "PEER 192.0.2.7"), "OK") << "it does not stand in its own way";
    Client b = behind_balancer(s, "");
    EXPECT_EQ(ask(b, "PEER 192.0.2.7"), "ERR_LIMIT");
    EXPECT_EQ(ask(b, "WHO"), "127.0.0.1");
    EXPECT_EQ(Client(s.port()).line(), "REFUSED");
}

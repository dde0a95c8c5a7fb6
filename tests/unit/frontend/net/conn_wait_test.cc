extern "C" {
#include "frontend/net/net_metrics.h"
}

#include "net_fixture.h"

using namespace net_test;

namespace
{

class ConnWaitTest : public BothBackends
{
  protected:
    /* n clients that have sent `what`, and then neither send nor read. */
    std::vector<Client> crowd(uint16_t port, int n, const std::string &what, int rcvbuf = 0, uint64_t limit_ms = 8000)
    {
        std::vector<Client> all;
        uint64_t begin = now_ms();
        for (int i = 0; i < n; i++) {
            all.emplace_back(port, rcvbuf);
            EXPECT_EQ(all.back().line(), "HELLO") << i;
            all.back().send(what);
        }
        EXPECT_LT(now_ms() - begin, time_limit_ms(limit_ms)) << "the last ones waited for the first to be given up";
        return all;
    }
    void works(uint16_t port)
    {
        Client c(port);
        uint64_t begin = now_ms();
        EXPECT_EQ(c.line(), "HELLO");
        c.send("ECHO x\r\n");
        EXPECT_EQ(c.line(), "x");
        EXPECT_LT(now_ms() - begin, time_limit_ms(3000));
    }
};
NET_BOTH_BACKENDS(ConnWaitTest);
NET_ALSO_TIMED(ConnWaitTest);

} // namespace

TEST_P(ConnWaitTest, clients_that_owe_input_leave_fibers_to_others)
{
    Server::Options o;
    o.fibers = 8;
    Server s(GetParam(), o);
    std::vector<Client> silent = crowd(s.port(), 20, "LIT 3\r\n");
    works(s.port());
    EXPECT_EQ((enum err)s.shared.last_err.load(), ERR_TIMEOUT);
    EXPECT_EQ(silent.front().line(), "+");
    EXPECT_EQ(silent.front().line(), "<eof>") << "the one that was silent longest gave way";
    silent.back().send("abc");
    EXPECT_EQ(silent.back().line(), "+");
    EXPECT_EQ(silent.back().line().substr(0, 5), "LIT 3");
}

TEST_P(ConnWaitTest, clients_that_do_not_read_leave_fibers_to_others)
{
    Server::Options o;
    o.fibers = 8;
    o.stall_ms = 60000;
    Server s(GetParam(), o);
    std::vector<Client> deaf = crowd(s.port(), 20, "CHUNKS 8000000 10000\r\n", 4096);
    works(s.port());
    EXPECT_TRUE(eventually([&] { return s.shared.closed >= 20 - 6; }));
}

static void reader_stays(const Server &s)
{
    Client reads(s.port(), 65536);
    EXPECT_EQ(reads.line(), "HELLO");
    reads.send("CHUNKS 12000000 10000\r\n");
    std::vector<Client> deaf;
    size_t got = 0;
    while (got < 12000000) {
        std::string some = reads.exactly(600000);
        ASSERT_EQ(some.size(), 600000U) << got;
        got += some.size();
        deaf.emplace_back(s.port(), 4096);
        deaf.back().send("CHUNKS 8000000 10000\r\n");
    }
    EXPECT_EQ(reads.line(), "");
    EXPECT_TRUE(eventually([&] { return s.shared.closed > 0; }));
}

TEST_P(ConnWaitTest, a_client_that_reads_stays_when_others_take_the_fibers)
{
    Server::Options o;
    o.stall_ms = 60000;
    o.fibers = 8;
    reader_stays(Server(GetParam(), o));
}

TEST_P(ConnWaitTest, a_client_that_reads_stays_when_others_take_the_memory)
{
    Server::Options o;
    o.stall_ms = 60000;
    o.budget = 4 << 20;
    reader_stays(Server(GetParam(), o));
}

TEST_P(ConnWaitTest, clients_that_stand_still_share_a_budget_of_memory)
{
    /* While a command sends, after it, and while it receives. */
    for (const char *what : {"CHUNKS 8000000 10000\r\n", "BIG 5000000\r\n", "RESERVE UP\r\nLIT 900000\r\n"}) {
        Server::Options o;
        o.stall_ms = 60000;
        o.budget = 2 << 20;
        const bool ends = what[0] == 'B';
        o.high = ends ? 8 << 20 : o.high;
        Server s(GetParam(), o);
        std::vector<Client> stalled = crowd(s.port(), 20, what, 4096, o.stall_ms * 3 / 4);
        EXPECT_TRUE(eventually([&] { return s.shared.closed >= 2; })) << what;
        works(s.port());
        EXPECT_TRUE(ends || s.shared.closed < 19) << "those that fit stay";
        EXPECT_TRUE(eventually([&] {
            return __atomic_load_n(&net_metric_buffer_bytes.value, __ATOMIC_RELAXED) <= static_cast<int64_t>(o.budget);
        }));
        stalled.clear();
        s.stop();
        EXPECT_EQ(net_metric_buffer_bytes.value, 0);
    }
}

TEST_P(ConnWaitTest, busy_commands_take_turns_with_the_budget)
{
    Server::Options o;
    o.budget = 1 << 20;
    Server s(GetParam(), o);
    const uint64_t begin = now_ms();
    std::vector<Client> busy = crowd(s.port(), 8, "RESERVE\r\nSLEEP 100\r\n");
    works(s.port());
    for (Client &c : busy) {
        EXPECT_EQ(c.line(), "OK");
        EXPECT_EQ(c.line(), "slept");
    }
    EXPECT_GE(now_ms() - begin, 4 * 90U) << "two at a time";
}

TEST_P(ConnWaitTest, a_command_that_waits_for_something_else_only_loses_its_reservation)
{
    Server::Options o;
    o.budget = 512 << 10;
    Server s(GetParam(), o);
    std::vector<Client> holder = crowd(s.port(), 1, "RESERVE\r\nPAUSE 60000\r\n");
    EXPECT_EQ(holder[0].line(), "OK");
    EXPECT_EQ(crowd(s.port(), 1, "RESERVE\r\n")[0].line(), "OK");
    sleep_ms(100);
    EXPECT_TRUE(eventually([&] { return s.shared.closed == 1; })) << "the holder stays";
}

TEST_P(ConnWaitTest, an_upload_that_trickles_gives_way_to_a_download_but_not_to_an_upload)
{
    Server::Options o;
    o.budget = 512 << 10;
    Server s(GetParam(), o);
    std::vector<Client> holder = crowd(s.port(), 1, "RESERVE UP\r\nLIT 900000\r\n");
    EXPECT_EQ(holder[0].line(), "OK");
    std::thread trickle([&] {
        for (int i = 0; i < 1000 && holder[0].send("x"); i++) {
            sleep_ms(20);
        }
    });
    std::vector<Client> upload = crowd(s.port(), 1, "RESERVE UP\r\n");
    std::vector<Client> download = crowd(s.port(), 1, "RESERVE\r\n");
    EXPECT_EQ(upload[0].line(), "ERR_OVERLOAD");
    EXPECT_EQ(download[0].line(), "OK");
    trickle.join();
    EXPECT_EQ(s.shared.last_err, ERR_CLOSED);
}

TEST_P(ConnWaitTest, a_user_or_a_tenant_takes_only_its_share_of_the_budget)
{
    /* With a reservation, and by output alone. */
    for (const char *what : {"RESERVE\r\nCHUNKS 8000000 10000\r\n", "CHUNKS 8000000 10000\r\n"}) {
        for (const bool one_user : {true, false}) {
            Server::Options o;
            o.stall_ms = 60000;
            o.budget = 8 << 20;
            Server s(GetParam(), o);
            /* It is silent for longer than any of the others, and would be the first to be evicted. */
            std::vector<Client> other = crowd(s.port(), 1, "USER 1 1\r\nRESERVE UP\r\nLIT 3\r\n");
            EXPECT_EQ(other[0].line(), "OK");
            EXPECT_EQ(other[0].line(), "+");
            std::vector<std::vector<Client>> stalled;
            for (int i = 0; i < 30; i++) {
                const std::string who = one_user ? "2 0" : std::to_string(2 + i) + " 2";
                stalled.push_back(crowd(s.port(), 1, "USER " + who + "\r\n" + what, 4096));
            }
            const int64_t share = static_cast<int64_t>(o.budget) / (one_user ? 4 : 2);
            EXPECT_TRUE(eventually([&] {
                return s.shared.closed >= 5 &&
                       __atomic_load_n(&net_metric_buffer_bytes.value, __ATOMIC_RELAXED) <= share + (512 << 10);
            })) << what;
            other[0].send("abc");
            EXPECT_EQ(other[0].line().substr(0, 5), "LIT 3") << what;
            stalled.clear();
            other.clear();
            s.stop();
            EXPECT_EQ(net_metric_buffer_bytes.value, 0);
        }
    }
}

TEST_P(ConnWaitTest, commands_that_wait_for_their_share_hold_up_no_other_user)
{
    Server::Options o;
    o.budget = 4 << 20;
    Server s(GetParam(), o);
    std::vector<Client> busy = crowd(s.port(), 20, "USER 1 1\r\nRESERVE\r\nSLEEP 200\r\n");
    EXPECT_EQ(crowd(s.port(), 1, "USER 2 1\r\nRESERVE\r\n")[0].line(), "OK");
    EXPECT_LE(__atomic_load_n(&net_metric_buffer_bytes.value, __ATOMIC_RELAXED), 3 * (384 << 10));
    for (Client &c : busy) {
        EXPECT_EQ(c.line(), "OK");
        EXPECT_EQ(c.line(), "slept");
    }
}

TEST_P(ConnWaitTest, a_pause_ends_after_its_time_or_when_others_need_the_fiber)
{
    Server::Options o;
    o.fibers = 8;
    Server s(GetParam(), o);
    Client alone(s.port());
    EXPECT_EQ(alone.line(), "HELLO");
    uint64_t begin = now_ms();
    alone.send("PAUSE 100\r\n");
    EXPECT_EQ(alone.line(), "paused");
    EXPECT_GE(now_ms() - begin, 100U);
    std::vector<Client> slowed = crowd(s.port(), 20, "PAUSE 60000\r\n");
    works(s.port());
    EXPECT_EQ(slowed.front().line(), "paused");
}

TEST_P(ConnWaitTest, operators_find_a_fiber_when_all_are_in_use)
{
    struct server_config cfg = {};
    cfg.backend = GetParam();
    cfg.threads = 1;
    cfg.fibers_max = 4;
    Shared shared;
    struct listener_config l[2] = {};
    for (auto &one : l) {
        one.address = "127.0.0.1:0";
        one.proto = &line_proto;
        one.user = &shared;
    }
    l[1].operators = true;
    struct server *s = nullptr;
    ASSERT_EQ(server_start(&cfg, l, 2, &s, nullptr), OK);
    {
        std::vector<Client> busy = crowd(server_port(s, 0), 4, "SLEEP 700\r\n");
        sleep_ms(50);
        Client waits(server_port(s, 0));
        works(server_port(s, 1));
        EXPECT_EQ(shared.opened, 5) << "no place was left for anybody else";
        EXPECT_EQ(waits.line(), "HELLO");
    }
    server_stop(s);
}

TEST_P(ConnWaitTest, a_session_that_asked_hears_of_its_end_on_a_fiber)
{
    for (int how = 0; how < 4; how++) {
        Server s(GetParam(), {});
        Client c(s.port());
        c.send("FAREWELL\r\n");
        EXPECT_EQ(c.line(), "HELLO");
        EXPECT_EQ(c.line(), "ok");
        if (how == 0) {
            c.shut();
        } else if (how == 1) {
            c.reset();
        } else if (how == 2) {
            s.shared.hold_on_drain = true;
            server_drain(s.server, 50);
        } else {
            c.send("QUIT\r\n");
        }
        EXPECT_TRUE(eventually([&] { return s.shared.closed == 1; })) << how;
        EXPECT_EQ(s.shared.gone, 1) << how;
    }
}

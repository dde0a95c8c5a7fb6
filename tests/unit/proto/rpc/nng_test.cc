/* What callers need of libnng beyond rpc_test.cc: cuts, peers that are silent or old, and nng's threads and sockets. */
#include "rpc_fixture.h"

#include <netinet/tcp.h>
#include <poll.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <random>

extern "C" {
#include "proto/base/metrics.h"
#include "proto/rpc/transport/nng_conn.h"
#include "proto/rpc/transport/stream.h"
}

namespace
{

class Nng : public testing::TestWithParam<const char *>
{
  protected:
    void SetUp() override
    {
        tls_of_test = std::string(GetParam()) == "tls" ? certs_shared().node_1 : nullptr;
    }

    void TearDown() override
    {
        tls_of_test = nullptr;
    }
};

/* A listening socket that does nothing by itself. */
struct ListeningPort {
    std::string url;
    int fd = -1;

    explicit ListeningPort(const std::string &at) : url(at)
    {
        EXPECT_EQ(0, rpc_socket_listen(url.c_str(), &fd));
    }

    ~ListeningPort()
    {
        close(fd);
        if (!rpc_url_is_tcp(url.c_str())) {
            unlink(url.substr(6).c_str());
        }
    }

    /* -1: nobody came. */
    int accept(int within_ms = 60000) const
    {
        struct pollfd p = {fd, POLLIN, 0};
        int accepted = -1;
        return poll(&p, 1, within_ms) == 1 && rpc_socket_accept(fd, &accepted) == 0 ? accepted : -1;
    }
};

/* Passes one connection on until the server has sent so many bytes, and ends it in the middle of what it has read. */
void forward_and_cut(const ListeningPort &port, const std::string &server, size_t bytes, bool reset)
{
    int fds[2] = {port.accept(), -1};
    ASSERT_EQ(0, rpc_socket_connect(server.c_str(), nullptr, 60000, -1, &fds[1]));
    std::string waiting[2]; /* from that side */
    for (bool alive = true; alive && (bytes > 0 || !waiting[1].empty());) {
        struct pollfd p[2];
        for (int i = 0; i < 2; i++) {
            p[i] = {fds[i], (short)(POLLIN | (waiting[1 - i].empty() ? 0 : POLLOUT)), 0};
        }
        alive = poll(p, 2, 20000) > 0;
        for (int i = 0; i < 2 && alive; i++) {
            char piece[65536];
            ssize_t n = recv(fds[i], piece, sizeof(piece), 0);
            alive = n > 0 || (n < 0 && errno == EAGAIN);
            size_t passed = n < 0 ? 0 : i == 0 ? (size_t)n : std::min((size_t)n, bytes);
            bytes -= i == 0 ? 0 : passed;
            waiting[i].append(piece, passed);
            n = send(fds[1 - i], waiting[i].data(), waiting[i].size(), MSG_NOSIGNAL);
            waiting[i].erase(0, n < 0 ? 0 : (size_t)n);
        }
    }
    for (int fd : fds) {
        struct linger linger = {reset, 0};
        setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger));
        close(fd);
    }
}

/* A node from before SP: it greets first, on the old wire, and echoes each request. */
struct OldNode {
    ListeningPort port;
    std::atomic<bool> stop{false};
    struct rpc_stream *stream = nullptr;
    bool publishes; /* one hint on each connection */
    const struct rpc_tls *tls = tls_of_test;
    std::thread thread;

    OldNode(const std::string &url, bool hints) : port(url), publishes(hints), thread([this] { run(); })
    {
    }

    ~OldNode()
    {
        stop = true;
        thread.join();
    }

    static void on_open(void *user)
    {
        OldNode *self = (OldNode *)user;
        struct rpc_hint hint = {{1}, 9, 77, {5}, {6}, 0, {}};
        nng_msg *m;
        if (self->publishes && nng_msg_alloc(&m, RPC_HINT_BYTES) == 0) {
            rpc_hint_encode(&hint, (uint8_t *)nng_msg_body(m));
            EXPECT_EQ(OK, rpc_stream_send(self->stream, 0, m, 0));
        }
    }

    static void on_frame(void *user, uint64_t tag, nng_msg *m)
    {
        ((uint8_t *)nng_msg_body(m))[5] = 1; /* the flag of a reply */
        EXPECT_EQ(OK, rpc_stream_send(((OldNode *)user)->stream, tag, m, 0));
    }

    void serve(int fd, struct rpc_poller *poller)
    {
        static const struct rpc_stream_ops ops = {on_open, on_frame, nullptr};
        ASSERT_EQ(OK, rpc_stream_open(fd, poller, this, &ops, this, &stream));
        if (tls != nullptr) {
            EXPECT_EQ(OK, rpc_stream_secure(stream, tls, true));
        }
        struct rpc_poll_event event;
        while (!stop && (rpc_poller_wait(poller, &event, 1, 10) == 0 || rpc_stream_run(stream, event))) {
        }
        rpc_stream_free(stream);
    }

    void run()
    {
        struct rpc_poller poller;
        ASSERT_EQ(0, rpc_poller_open(&poller));
        while (!stop) {
            if (int fd = port.accept(10); fd >= 0) {
                serve(fd, &poller);
            }
        }
        rpc_poller_close(&poller);
    }
};

/* One dial of libnng, without the redial around it. */
enum err dial_once(const std::string &url, const struct rpc_tls *tls, uint32_t timeout_ms, std::string *out_failure)
{
    struct rpc_poller poller;
    EXPECT_EQ(0, rpc_poller_open(&poller));
    struct rpc_nng_conn_config cfg = {url.c_str(), false, tls, nullptr, nullptr, nullptr};
    struct rpc_nng_conn *c;
    enum err e = rpc_nng_conn_open(&cfg, &c);
    if (e == OK) {
        e = rpc_nng_conn_dial(c, timeout_ms, poller.event);
        struct buf failure;
        buf_init(&failure, 1024);
        rpc_nng_conn_close(c, &failure);
        out_failure->assign(failure.len == 0 ? "" : (const char *)buf_slice(&failure).p, failure.len);
        buf_fini(&failure);
    }
    rpc_poller_close(&poller);
    return e;
}

bool echoes(struct rpc_client *c)
{
    struct rpc_call call = call_make("meta", std::string(40000, 'a'));
    bool right = rpc_client_call(c, &call) == OK && slice_eq(call.reply.attach, call.attach);
    rpc_reply_fini(&call.reply);
    return right;
}

/* Whether the servers of this process have one connection to such a port, and it is SP. */
bool serves_by_sp(const std::string &port)
{
    struct buf text;
    buf_init(&text, 1 << 20);
    EXPECT_EQ(OK, metrics_render(&text));
    std::string all((const char *)buf_slice(&text).p, text.len);
    buf_fini(&text);
    return all.find("pillarbox_rpc_connections{port=\"" + port + "\",wire=\"sp\"} 1\n") != std::string::npos;
}

std::vector<int> descriptors()
{
    std::vector<int> all;
    for (const auto &entry : std::filesystem::directory_iterator("/proc/self/fd")) {
        all.push_back(std::stoi(entry.path().filename()));
    }
    return all;
}

int option_of(int fd, int level, int name)
{
    int value = -1;
    socklen_t n = sizeof(value);
    EXPECT_EQ(0, getsockopt(fd, level, name, &value, &n));
    return value;
}

/* A number of /proc's status for each of nng's threads, by the thread's name, which it sets itself. */
std::multimap<std::string, uint64_t> nng_threads(const std::string &key, int base)
{
    std::multimap<std::string, uint64_t> values;
    for (const auto &task : std::filesystem::directory_iterator("/proc/self/task")) {
        std::ifstream status(task.path() / "status");
        std::string word, name;
        for (status >> word >> name; status >> word && word != key;) {
        }
        if (name.rfind("nng:", 0) == 0 && status >> word) {
            values.emplace(name, std::stoull(word, nullptr, base));
        }
    }
    return values;
}

} // namespace

INSTANTIATE_TEST_SUITE_P(All, Nng, testing::Values("ipc", "tcp", "tls"));

class TimedNng : public Nng
{
};
INSTANTIATE_TEST_SUITE_P(All, TimedNng, testing::Values("ipc", "tcp", "tls"));

/* Fails without nng_patch.c. Each cut has a client of its own, since a client pauses after a short connection. */
TEST_P(Nng, ACutInTheMiddleOfAMessageEndsEveryCallAndLeavesNothingOpen)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url(GetParam()), failure;
    ASSERT_EQ(OK, srv.open(url));
    ASSERT_EQ(OK, dial_once(url, tls_of_test, 60000, &failure)); /* nng's threads have descriptors, too */
    size_t open_before = descriptors().size();
    std::mt19937 random(27);
    for (int cut = 0; cut < 40; cut++) {
        ListeningPort port(fresh_url(GetParam()));
        struct rpc_client *c = client_open(port.url);
        std::thread proxy(forward_and_cut, std::cref(port), url, 5000 + random() % 20000, cut % 2 == 0);
        Flock *f = new Flock(200); /* stays if a call hangs */
        int sent = 0;
        EXPECT_TRUE(eventually([&] { return rpc_client_connected(c); }));
        for (size_t i = 0; i < f->calls.size(); i++) {
            sent += f->send(c, i, std::string(cut % 3 == 0 ? 5000 : 200, 'x'), 600000) == OK ? 1 : 0;
        }
        proxy.join();
        ASSERT_TRUE(eventually([&] { return f->done == sent; })) << "calls hang after cut " << cut;
        EXPECT_EQ(sent, f->by_status[OK] + f->by_status[ERR_CLOSED]);
        EXPECT_GT(f->by_status[ERR_CLOSED], 0);
        rpc_client_close(c);
        delete f;
    }
    EXPECT_TRUE(eventually([&] { return descriptors().size() <= open_before; }));
}

TEST_P(Nng, ACutAtAnyPointOfADialFailsItAndDoesNotLookLikeAnOldNode)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url(GetParam()), failure;
    ASSERT_EQ(OK, srv.open(url));
    for (size_t bytes = 0; bytes < (tls_of_test == nullptr ? 8 : 600); bytes += 1 + bytes / 8) {
        ListeningPort port(fresh_url(GetParam()));
        std::thread proxy(forward_and_cut, std::cref(port), url, bytes, bytes % 2 == 0);
        EXPECT_EQ(ERR_UNAVAILABLE, dial_once(port.url, tls_of_test, 60000, &failure)) << bytes;
        EXPECT_EQ("", failure) << bytes;
        proxy.join();
    }
}

TEST_P(TimedNng, ADialAtASilentPeerEndsInTime)
{
    ListeningPort port(fresh_url(GetParam()));
    std::string failure;
    auto start = std::chrono::steady_clock::now();
    EXPECT_EQ(ERR_UNAVAILABLE, dial_once(port.url, tls_of_test, 50, &failure));
    EXPECT_LT(std::chrono::steady_clock::now() - start, 8s) << "nng's own limit is 10 s, and none in a TLS handshake";
}

TEST_P(TimedNng, ClosingDoesNotWaitForADialAtASilentPeer)
{
    ListeningPort port(fresh_url(GetParam()));
    struct rpc_client *c = client_open(port.url);
    int accepted = port.accept();
    auto start = std::chrono::steady_clock::now();
    rpc_client_close(c);
    EXPECT_LT(std::chrono::steady_clock::now() - start, 3s) << "a dial may take 5 s";
    close(accepted);
}

TEST_P(Nng, ClientsMayCloseAtAnyPointOfTheirDials)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *lasting = client_open(url);
    ASSERT_TRUE(echoes(lasting));
    std::vector<std::thread> threads;
    for (int t = 0; t < 4; t++) {
        threads.emplace_back([&] {
            for (int i = 0; i < 25; i++) {
                struct rpc_client *c = client_open(url);
                std::this_thread::sleep_for(i * 100us);
                rpc_client_close(c);
            }
        });
    }
    for (std::thread &t : threads) {
        EXPECT_TRUE(echoes(lasting)) << "one dial's end has cut another connection";
        t.join();
    }
    rpc_client_close(lasting);
}

TEST_P(Nng, AnOldNodeIsCalledOnItsWireAndBySpOnceItIsUpgraded)
{
    std::string url = fresh_url(GetParam()), pub = fresh_url(GetParam());
    struct rpc_client *c = client_open(url);
    Listener hints(pub);
    for (int round = 0; round < 2; round++) { /* the second one begins with the way back */
        {
            OldNode calls(url, false), publisher(pub, true);
            EXPECT_TRUE(echoes(c));
            EXPECT_TRUE(eventually([&] { return hints.count() == (size_t)round + 1; }));
        }
        ASSERT_TRUE(eventually([&] { return !rpc_client_connected(c); }));
        Server srv;
        srv.handler = Server::echo;
        ASSERT_EQ(OK, srv.open(url, pub));
        EXPECT_TRUE(echoes(c));
        EXPECT_TRUE(eventually([&] { return hints.ups == 2 * round + 2; }));
        EXPECT_TRUE(eventually([&] { return serves_by_sp("calls") && serves_by_sp("hints"); }));
        srv.close();
        ASSERT_TRUE(eventually([&] { return !rpc_client_connected(c); }));
    }
    rpc_client_close(c);
}

TEST_P(Nng, MoreRequestsThanNngQueuesAreAllAnswered)
{
    Server srv;
    srv.handler = [&](struct rpc_request *r) { srv.hold_or_echo(r); };
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url, "", 1));
    struct rpc_client *c = client_open(url, 1000000);
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
    Flock f(2000);
    for (size_t i = 0; i < f.calls.size(); i++) {
        ASSERT_EQ(OK, f.send(c, i, std::string(i < 50 ? 200000 : 10, 'x'), 600000)); /* the first fill the socket */
    }
    srv.answers = true;
    EXPECT_TRUE(eventually([&] {
        srv.release();
        return f.done == 2000;
    }));
    EXPECT_EQ(2000, f.by_status[OK]);
    rpc_client_close(c);
}

/* nng leaves no room in front of a message whose size is a power of two. */
TEST_P(Nng, RequestsOfTheSizesAtWhichNngOrTlsChangeTheirWaysArriveWhole)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url);
    for (size_t frame : {1023, 1024, 16349, 16350, 16351, 16358, 16384, RPC_FRAME_BYTES_MAX}) {
        struct rpc_call call = call_make("<", std::string(frame - RPC_HEAD_BYTES - 2, 'a') + ">");
        ASSERT_EQ(OK, rpc_client_call(c, &call)) << frame;
        EXPECT_TRUE(slice_eq(call.reply.meta, call.meta) && slice_eq(call.reply.attach, call.attach)) << frame;
        rpc_reply_fini(&call.reply);
    }
    rpc_client_close(c);
}

TEST(NngCalls, RequestsThatWereNotSentDoNotLeaveOnTheNextConnection)
{
    std::string url = fresh_url("ipc");
    struct rpc_client *c = client_open(url);
    Flock f(2000);
    {
        ListeningPort port(url);
        int accepted = port.accept();
        ASSERT_EQ(8, write(accepted, "\0SP\0\0\x31\0\0", 8));
        ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
        for (size_t i = 0; i < f.calls.size(); i++) {
            ASSERT_EQ(OK, f.send(c, i, std::string(2000, 'x'), 600000));
        }
        close(accepted);
    }
    ASSERT_TRUE(eventually([&] { return f.by_status[ERR_CLOSED] == 2000; }));
    Server srv;
    srv.handler = Server::echo;
    ASSERT_EQ(OK, srv.open(url));
    EXPECT_TRUE(echoes(c));
    EXPECT_EQ(1u, srv.arrivals_count());
    rpc_client_close(c);
}

TEST_P(Nng, TheLastRepliesOfANodeThatStopsArrive)
{
    for (int round = 0; round < 10; round++) {
        Server srv;
        srv.handler = [&](struct rpc_request *r) { srv.hold(r); };
        std::string url = fresh_url(GetParam());
        ASSERT_EQ(OK, srv.open(url));
        struct rpc_client *c = client_open(url);
        ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
        Flock f(20);
        for (size_t i = 0; i < 20; i++) {
            ASSERT_EQ(OK, f.send(c, i, "owed", 600000));
        }
        ASSERT_TRUE(eventually([&] { return srv.held_count() == 20; }));
        srv.close();
        ASSERT_TRUE(eventually([&] { return f.done == 20; }));
        EXPECT_EQ(20, f.by_status[OK]);
        rpc_client_close(c);
    }
}

TEST(NngTls, EachRefusalHasItsReason)
{
    Certs &certs = certs_shared();
    const struct {
        const struct rpc_tls *server, *client;
        const char *words;
    } cases[] = {
        {certs.node_1, certs.stranger, "ALERT_DECRYPT_ERROR"},
        {certs.node_1, certs.late, "ALERT_CERTIFICATE_EXPIRED"},
        {certs.stranger, certs.front, "CERTIFICATE_VERIFY_FAILED: certificate signature failure"},
        {certs.late, certs.front, "CERTIFICATE_VERIFY_FAILED: certificate has expired"},
        {nullptr, certs.front, "WRONG_VERSION_NUMBER"},
    };
    for (const auto &x : cases) {
        Server srv;
        std::string url = fresh_url("tcp"), failure;
        tls_of_test = x.server;
        ASSERT_EQ(OK, srv.open(url));
        tls_of_test = nullptr;
        EXPECT_TRUE(eventually([&] { /* a redial is soon enough for a log line */
                                     EXPECT_EQ(ERR_UNAVAILABLE, dial_once(url, x.client, 60000, &failure));
                                     return !failure.empty();
        }));
        EXPECT_NE(std::string::npos, failure.find(x.words)) << failure;
    }
}

TEST(NngAddresses, NamesAndAddressesOfBothFamiliesAreDialled)
{
    for (const char *host : {"localhost", "127.0.0.1", "[::1]"}) {
        Server srv;
        srv.handler = Server::echo;
        std::string url = std::string("tcp://") + host + ":" + std::to_string(free_port());
        if (srv.open(url) != OK) {
            EXPECT_STREQ("[::1]", host) << "only IPv6 may be missing";
            continue;
        }
        struct rpc_client *c = client_open(url);
        EXPECT_TRUE(echoes(c)) << host;
        rpc_client_close(c);
    }
}

TEST(NngAddresses, ANameWithoutAnAddressIsANodeThatIsDown)
{
    struct rpc_client *c = client_open("tcp://no..name:2100"); /* fails without a query */
    struct rpc_call call = call_make("", "", 50);
    EXPECT_EQ(ERR_UNAVAILABLE, rpc_client_call(c, &call));
    rpc_client_close(c);
}

TEST(NngSockets, AVanishedNodeIsNoticedWithinAMinute)
{
    Server srv;
    srv.handler = Server::echo;
    int port = free_port(), found = 0;
    ASSERT_EQ(OK, srv.open("tcp://127.0.0.1:" + std::to_string(port)));
    struct rpc_client *c = client_open("tcp://127.0.0.1:" + std::to_string(port));
    ASSERT_TRUE(echoes(c));
    for (int fd : descriptors()) {
        struct sockaddr_in peer = {};
        socklen_t n = sizeof(peer);
        if (getpeername(fd, (struct sockaddr *)&peer, &n) == 0 && peer.sin_family == AF_INET &&
            ntohs(peer.sin_port) == port) {
            found++;
            EXPECT_EQ(60000, option_of(fd, IPPROTO_TCP, TCP_USER_TIMEOUT));
            EXPECT_EQ(20, option_of(fd, IPPROTO_TCP, TCP_KEEPIDLE));
            EXPECT_EQ(1, option_of(fd, SOL_SOCKET, SO_KEEPALIVE));
            EXPECT_EQ(1, option_of(fd, IPPROTO_TCP, TCP_NODELAY));
        }
    }
    EXPECT_EQ(1, found);
    rpc_client_close(c);
}

/* Fails without nng_tasks.c, where each call wakes them several times. A step of the dial may still be theirs. */
TEST_P(Nng, CallsOneAfterAnotherDoNotWakeTheTaskThreads)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url);
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
    auto sleeps = [] {
        uint64_t sum = 0;
        for (const auto &[name, count] : nng_threads("voluntary_ctxt_switches:", 10)) {
            sum += name == "nng:task" ? count : 0;
        }
        return sum;
    };
    uint64_t before = sleeps();
    ASSERT_GT(before, 0u);
    for (int i = 0; i < 200; i++) {
        struct rpc_call call = call_make("meta", "attachment");
        ASSERT_EQ(OK, rpc_client_call(c, &call));
        rpc_reply_fini(&call.reply);
    }
    EXPECT_LT(sleeps() - before, 50u);
    rpc_client_close(c);
}

TEST(NngThreads, TwoRunTasksAndNoneTakesSignals)
{
    std::string failure;
    EXPECT_EQ(ERR_UNAVAILABLE, dial_once(fresh_url("tcp"), nullptr, 60000, &failure));
    std::multimap<std::string, uint64_t> blocked;
    EXPECT_TRUE(eventually([&] {
        blocked = nng_threads("SigBlk:", 16);
        return blocked.count("nng:task") >= 2;
    }));
    EXPECT_EQ(2u, blocked.count("nng:task"));
    for (const auto &[name, mask] : blocked) {
        for (int signal : {SIGTERM, SIGINT, SIGHUP}) {
            EXPECT_NE(0u, mask >> (signal - 1) & 1) << name << " takes signal " << signal;
        }
    }
}

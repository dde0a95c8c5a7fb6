#include "rpc_fixture.h"

#include <algorithm>

namespace
{

class Transport : public testing::TestWithParam<const char *>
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

/* Servers that are called without our client. */
class Raw : public Transport
{
};

} // namespace

INSTANTIATE_TEST_SUITE_P(All, Transport, testing::Values("inproc", "ipc", "tcp", "tls"));
INSTANTIATE_TEST_SUITE_P(All, Raw, testing::Values("ipc", "tcp"));

TEST_P(Transport, ARequestIsAnsweredWithItsMetaAndAttachment)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url);
    for (size_t n : {0, 1, 1000, 100000, 200000}) {
        std::string meta(n / 4, 'm');
        std::string attach(n, 'a');
        struct rpc_call call = call_make(meta, attach);
        ASSERT_EQ(OK, rpc_client_call(c, &call));
        EXPECT_EQ(OK, call.reply.head.status);
        EXPECT_EQ(meta, std::string((const char *)call.reply.meta.p, call.reply.meta.n));
        EXPECT_EQ(attach, std::string((const char *)call.reply.attach.p, call.reply.attach.n));
        rpc_reply_fini(&call.reply);
    }
    rpc_client_close(c);
}

TEST_P(Transport, TheStatusAndTheHintOfARefusalArrive)
{
    Server srv;
    srv.handler = [](struct rpc_request *r) {
        rpc_request_reply(r, ERR_NOT_LEADER, 42, slice_make(nullptr, 0), slice_make(nullptr, 0));
    };
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url);
    struct rpc_call call = call_make("x", "y");
    ASSERT_EQ(OK, rpc_client_call(c, &call));
    EXPECT_EQ(ERR_NOT_LEADER, call.reply.head.status);
    EXPECT_EQ(42u, call.reply.head.hint);
    rpc_reply_fini(&call.reply);
    rpc_client_close(c);
}

TEST_P(Transport, AReplyBuiltInPlaceMayUseLessThanItsRoom)
{
    Server srv;
    srv.handler = [](struct rpc_request *r) {
        uint8_t *p;
        EXPECT_EQ(ERR_LIMIT, rpc_request_reply_begin(r, RPC_FRAME_BYTES_MAX, &p));
        ASSERT_EQ(OK, rpc_request_reply_begin(r, 100000, &p));
        memcpy(p, "metabody", 8);
        rpc_request_reply_end(r, OK, 0, 4, 4);
    };
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url);
    struct rpc_call call = call_make("x", "");
    ASSERT_EQ(OK, rpc_client_call(c, &call));
    EXPECT_TRUE(slice_eq_str(call.reply.meta, "meta"));
    EXPECT_TRUE(slice_eq_str(call.reply.attach, "body"));
    rpc_reply_fini(&call.reply);
    rpc_client_close(c);
}

TEST_P(Transport, ACallTakenBackIsNeverDoneAndItsLateReplyHurtsNobody)
{
    Server srv;
    srv.handler = [&](struct rpc_request *r) { srv.hold_or_echo(r); };
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url, 20);
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
    auto f = std::make_unique<Flock>(20);
    for (size_t i = 0; i < 20; i++) {
        ASSERT_EQ(OK, f->send(c, i, "slow", 60000));
    }
    ASSERT_TRUE(eventually([&] { return srv.held_count() == 20; }));
    for (size_t i = 0; i < 20; i++) {
        EXPECT_TRUE(rpc_client_cancel(c, &f->calls[i]));
        EXPECT_FALSE(rpc_client_cancel(c, &f->calls[i])) << "it is the caller's";
    }
    EXPECT_EQ(0, f->done);
    f.reset(); /* a reply that finds its call writes to freed memory */
    srv.answers = true;
    srv.release();
    EXPECT_TRUE(eventually([&] { /* over inproc a slot is free when its late reply has come */
                                 struct rpc_call call = call_make("first", "");
                                 enum err e = rpc_client_call(c, &call);
                                 rpc_reply_fini(&call.reply);
                                 return e == OK;
    })) << "the slots are free again";
    for (int i = 0; i < 50; i++) {
        struct rpc_call call = call_make("fast", "");
        ASSERT_EQ(OK, rpc_client_call(c, &call));
        EXPECT_FALSE(rpc_client_cancel(c, &call)) << "it is done";
        rpc_reply_fini(&call.reply);
    }
    rpc_client_close(c);
}

TEST_P(Transport, ASlowServerGivesATimeoutAndItsLateReplyHurtsNobody)
{
    Server srv;
    srv.handler = [&](struct rpc_request *r) { srv.hold_or_echo(r); };
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url);
    struct rpc_call slow = call_make("slow", "", 150);
    uint64_t before = clock_mono_ms(clock_system());
    EXPECT_EQ(ERR_TIMEOUT, rpc_client_call(c, &slow));
    uint64_t took = clock_mono_ms(clock_system()) - before;
    EXPECT_GE(took, 140u);
    EXPECT_LT(took, GENEROUS_MS);
    srv.answers = true;
    srv.release();
    for (int i = 0; i < 50; i++) {
        std::string meta = "fast" + std::to_string(i);
        struct rpc_call call = call_make(meta, "");
        ASSERT_EQ(OK, rpc_client_call(c, &call));
        EXPECT_EQ(meta, std::string((const char *)call.reply.meta.p, call.reply.meta.n));
        rpc_reply_fini(&call.reply);
    }
    rpc_client_close(c);
}

TEST_P(Transport, ACallWithAnEarlierDeadlineThanAllOthersEndsInTime)
{
    Server srv;
    srv.handler = [&](struct rpc_request *r) { srv.hold(r); };
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url);
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
    Flock flock(1);
    ASSERT_EQ(OK, flock.send(c, 0, "long", 10 * GENEROUS_MS));
    for (uint32_t timeout_ms : {200u, 100u, 50u}) {
        struct rpc_call call = call_make("short", "", timeout_ms);
        uint64_t before = clock_mono_ms(clock_system());
        EXPECT_EQ(ERR_TIMEOUT, rpc_client_call(c, &call));
        uint64_t took = clock_mono_ms(clock_system()) - before;
        EXPECT_GE(took, timeout_ms - 10);
        EXPECT_LT(took, GENEROUS_MS);
    }
    EXPECT_EQ(0, flock.done);
    rpc_client_close(c);
    EXPECT_EQ(1, flock.done);
}

/* A frontend has such a client for each node: ten idle ones must not be a load. */
TEST(Rpc, AWaitingCallDoesNotKeepTheProcessAwake)
{
    Server srv;
    srv.handler = [&](struct rpc_request *r) { srv.hold(r); };
    std::string url = fresh_url("tcp");
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url);
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
    Flock flock(1);
    ASSERT_EQ(OK, flock.send(c, 0, "long", 10 * GENEROUS_MS));
    ASSERT_TRUE(eventually([&] { return srv.held_count() == 1; }));
    struct rusage before;
    struct rusage after;
    ASSERT_EQ(0, getrusage(RUSAGE_SELF, &before));
    std::this_thread::sleep_for(500ms);
    ASSERT_EQ(0, getrusage(RUSAGE_SELF, &after));
    EXPECT_LT(after.ru_nvcsw - before.ru_nvcsw, 20);
    rpc_client_close(c);
}

TEST(Rpc, ACutLinkFailsWhatIsOutstandingAndNothingIsSentAgain)
{
    int port = free_port();
    Server srv;
    srv.handler = [&](struct rpc_request *r) { srv.hold_or_echo(r); };
    ASSERT_EQ(OK, srv.open("tcp://127.0.0.1:" + std::to_string(port)));
    Proxy proxy(port);
    struct rpc_client *c = client_open("tcp://127.0.0.1:" + std::to_string(proxy.port));
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
    Flock f(20);
    for (size_t i = 0; i < 20; i++) {
        ASSERT_EQ(OK, f.send(c, i, "write", 60000));
    }
    ASSERT_TRUE(eventually([&] { return srv.held_count() == 20; }));
    proxy.cut();
    ASSERT_TRUE(eventually([&] { return f.done == 20; }));
    EXPECT_EQ(20, f.by_status[ERR_CLOSED]);
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); })) << "it reconnects by itself";
    srv.answers = true;
    struct rpc_call call = call_make("after", "");
    ASSERT_EQ(OK, rpc_client_call(c, &call));
    rpc_reply_fini(&call.reply);
    std::this_thread::sleep_for(300ms);
    srv.release(); /* replies of the cut requests: they go nowhere */
    std::lock_guard<std::mutex> g(srv.mutex);
    EXPECT_EQ(21u, srv.arrivals.size());
    for (auto &a : srv.arrivals) {
        EXPECT_EQ(1, a.second) << "a request was sent twice";
    }
    rpc_client_close(c);
}

TEST(Rpc, CuttingTheLinkAgainAndAgainUnderLoadLosesNoCompletion)
{
    int port = free_port();
    Server srv;
    srv.handler = Server::echo;
    ASSERT_EQ(OK, srv.open("tcp://127.0.0.1:" + std::to_string(port)));
    Proxy proxy(port);
    struct rpc_client *clients[4]; /* so that many links are cut before the pauses between attempts grow long */
    for (struct rpc_client *&c : clients) {
        c = client_open("tcp://127.0.0.1:" + std::to_string(proxy.port), 256);
    }
    for (int round = 0; round < 4; round++) {
        for (struct rpc_client *c : clients) {
            ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
        }
        Flock f(600);
        int sent = 0;
        for (size_t i = 0; i < 600; i++) {
            sent += f.send(clients[i % 4], i, std::string(5000, 'x'), 50000) == OK ? 1 : 0;
            if (i == 300) {
                proxy.cut();
            }
        }
        ASSERT_TRUE(eventually([&] { return f.done == sent; })) << round;
    }
    std::lock_guard<std::mutex> g(srv.mutex);
    for (auto &a : srv.arrivals) {
        EXPECT_EQ(1, a.second);
    }
    for (struct rpc_client *c : clients) {
        rpc_client_close(c);
    }
}

TEST_P(Transport, ThousandsOutstandingAreAllAnsweredOnce)
{
    Server srv;
    std::string url = fresh_url(GetParam());
    srv.handler = [&](struct rpc_request *r) { srv.hold(r); };
    ASSERT_EQ(OK, srv.open(url, "", 4096));
    struct rpc_client *c = client_open(url, 4096);
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
    Flock f(4097);
    for (size_t i = 0; i < 4096; i++) {
        ASSERT_EQ(OK, f.send(c, i, "m" + std::to_string(i), 60000));
    }
    EXPECT_EQ(ERR_OVERLOAD, f.send(c, 4096, "one too many", 60000));
    ASSERT_TRUE(eventually([&] { return srv.held_count() == 4096; }));
    srv.release();
    ASSERT_TRUE(eventually([&] { return f.done == 4096; }));
    EXPECT_EQ(4096, f.by_status[OK]);
    std::lock_guard<std::mutex> g(srv.mutex);
    EXPECT_EQ(4096u, srv.arrivals.size());
    for (auto &a : srv.arrivals) {
        EXPECT_EQ(1, a.second);
    }
    rpc_client_close(c);
}

TEST_P(Transport, MoreRequestsThanTheServersContextsWaitTheirTurn)
{
    Server srv;
    std::string url = fresh_url(GetParam());
    srv.handler = [&](struct rpc_request *r) { srv.hold(r); };
    ASSERT_EQ(OK, srv.open(url, "", 8));
    struct rpc_client *c = client_open(url, 512);
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
    Flock f(300);
    for (size_t i = 0; i < 300; i++) {
        ASSERT_EQ(OK, f.send(c, i, "x", 60000));
    }
    ASSERT_TRUE(eventually([&] { return srv.held_count() == 8; }));
    std::this_thread::sleep_for(50ms);
    EXPECT_EQ(8u, srv.held_count());
    EXPECT_TRUE(eventually([&] {
        srv.release();
        return f.done == 300;
    }));
    EXPECT_EQ(300, f.by_status[OK]);
    rpc_client_close(c);
}

TEST_P(Transport, ClosingTheClientFailsWhatIsOutstanding)
{
    for (int round = 0; round < 3; round++) {
        Server srv;
        std::string url = fresh_url(GetParam());
        srv.handler = [&](struct rpc_request *r) { srv.hold(r); };
        ASSERT_EQ(OK, srv.open(url, "", 256));
        struct rpc_client *c = client_open(url);
        ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
        Flock f(200);
        for (size_t i = 0; i < 200; i++) {
            ASSERT_EQ(OK, f.send(c, i, std::string(20000, 'x'), 60000));
        }
        rpc_client_close(c); /* some are being sent, some wait for their reply */
        EXPECT_EQ(200, f.done);
        EXPECT_EQ(200, f.by_status[ERR_CLOSED]);
    }
}

TEST_P(Transport, AClientReconnectsToANewServer)
{
    std::string url = fresh_url(GetParam());
    auto srv = std::make_unique<Server>();
    srv->handler = Server::echo;
    ASSERT_EQ(OK, srv->open(url));
    struct rpc_client *c = client_open(url);
    struct rpc_call call = call_make("one", "");
    ASSERT_EQ(OK, rpc_client_call(c, &call));
    rpc_reply_fini(&call.reply);
    srv.reset();
    ASSERT_TRUE(eventually([&] { return !rpc_client_connected(c); }));
    Flock f(1);
    EXPECT_EQ(ERR_UNAVAILABLE, f.send(c, 0, "nobody there", 1000)) << "nothing may queue behind a dead link";
    srv = std::make_unique<Server>();
    srv->handler = Server::echo;
    ASSERT_EQ(OK, srv->open(url));
    call = call_make("two", "");
    ASSERT_EQ(OK, rpc_client_call(c, &call));
    rpc_reply_fini(&call.reply);
    EXPECT_EQ(1u, srv->arrivals.size());
    rpc_client_close(c);
}

TEST_P(Transport, AStoppedServerSaysSoAndStillDeliversWhatItOwes)
{
    Server srv;
    std::string url = fresh_url(GetParam());
    srv.handler = [&](struct rpc_request *r) { srv.hold(r); };
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url);
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
    Flock f(1);
    ASSERT_EQ(OK, f.send(c, 0, "owed", 60000));
    ASSERT_TRUE(eventually([&] { return srv.held_count() == 1; }));
    rpc_server_stop(srv.s);
    struct rpc_call late = call_make("late", "");
    ASSERT_EQ(OK, rpc_client_call(c, &late));
    EXPECT_EQ(ERR_UNAVAILABLE, late.reply.head.status);
    rpc_reply_fini(&late.reply);
    srv.release();
    ASSERT_TRUE(eventually([&] { return f.done == 1; }));
    EXPECT_EQ(1, f.by_status[OK]);
    EXPECT_EQ(1u, srv.arrivals.size());
    rpc_client_close(c);
}

/* --- what a foreign or broken client sends --- */

namespace
{

std::string frame_of(const std::string &meta)
{
    struct rpc_head h = {};
    h.method = METHOD_STATUS;
    memset(h.request_id.b, 0x5a, 16);
    h.meta_bytes = (uint32_t)meta.size();
    std::string f(RPC_HEAD_BYTES, 0);
    rpc_head_encode(&h, (uint8_t *)f.data());
    return f + meta;
}

} // namespace

TEST_P(Raw, MalformedFramesAreAnsweredCorruptAndTheLinkLives)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url));
    RawClient raw(url);
    std::string good = frame_of("hello");
    std::vector<std::string> bad = {"", "x", std::string(RPC_HEAD_BYTES, 0), std::string(300000, 'z'), good + "!"};
    for (size_t n = 1; n < good.size(); n += 7) {
        bad.push_back(good.substr(0, n));
    }
    for (const std::string &b : bad) {
        std::string reply;
        ASSERT_EQ(0, raw.ask(b, &reply)) << b.size();
        struct rpc_head h;
        struct slice meta, attach;
        ASSERT_EQ(OK, rpc_frame_decode(slice_make(reply.data(), reply.size()), &h, &meta, &attach));
        EXPECT_TRUE(h.reply);
        EXPECT_EQ(ERR_CORRUPT, h.status);
    }
    std::string reply;
    ASSERT_EQ(0, raw.ask(good, &reply));
    EXPECT_EQ(1u, srv.arrivals.size()) << "a malformed frame reached the handler";
}

TEST(Rpc, AReplyFrameSentAsARequestIsRefused)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url("ipc");
    ASSERT_EQ(OK, srv.open(url));
    RawClient raw(url);
    std::string f = frame_of("");
    f[5] = 1;
    std::string reply;
    ASSERT_EQ(0, raw.ask(f, &reply));
    EXPECT_EQ(ERR_CORRUPT, (enum err)reply[12]);
    EXPECT_TRUE(srv.arrivals.empty());
}

TEST(Rpc, AnOversizeMessageClosesThatLinkAndNoOther)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url("tcp");
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url);
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
    RawClient raw(url);
    std::string reply;
    EXPECT_NE(0, raw.ask(std::string(RPC_RECV_BYTES_MAX + 1, 'x'), &reply));
    EXPECT_TRUE(srv.arrivals.empty());
    struct rpc_call call = call_make("still here", "");
    ASSERT_EQ(OK, rpc_client_call(c, &call));
    rpc_reply_fini(&call.reply);
    rpc_client_close(c);
}

TEST(Rpc, FramesMayArriveByteByByteOrManyAtOnce)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url("ipc");
    ASSERT_EQ(OK, srv.open(url));
    std::string three;
    for (uint64_t tag = 1; tag <= 3; tag++) {
        three += RawClient::framed(frame_of(std::string(tag * 11, 'x')), tag);
    }
    RawClient raw(url);
    std::string reply;
    for (size_t step : {(size_t)1, (size_t)3, (size_t)17, three.size()}) {
        for (size_t i = 0; i < three.size(); i += step) {
            ASSERT_TRUE(raw.put(three.substr(i, step)));
        }
        std::map<uint64_t, size_t> got;
        for (int i = 0; i < 3; i++) {
            std::string prefix;
            ASSERT_TRUE(raw.get(16, &prefix));
            uint64_t tag = get_le64((const uint8_t *)&prefix[8]);
            ASSERT_TRUE(raw.get(get_le32((const uint8_t *)&prefix[0]), &reply));
            got[tag] = reply.size();
        }
        EXPECT_EQ(
            (std::map<uint64_t, size_t>{{1, RPC_HEAD_BYTES + 11}, {2, RPC_HEAD_BYTES + 22}, {3, RPC_HEAD_BYTES + 33}}),
            got);
    }
}

TEST(Rpc, EverySplitOfTheGreetingAndAFrameIsTheSame)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url("ipc");
    ASSERT_EQ(OK, srv.open(url));
    std::string bytes = "PBXRPC1\n" + RawClient::framed(frame_of("meta"), 5);
    for (size_t at = 1; at < bytes.size(); at++) {
        RawClient raw(url, false);
        ASSERT_TRUE(raw.put(bytes.substr(0, at)));
        std::this_thread::sleep_for(1ms);
        ASSERT_TRUE(raw.put(bytes.substr(at)));
        std::string greeting, reply;
        ASSERT_TRUE(raw.get(8, &greeting));
        ASSERT_TRUE(raw.get_frame(5, &reply)) << at;
        EXPECT_EQ(RPC_HEAD_BYTES + 4u, reply.size());
    }
}

TEST(Rpc, AWrongGreetingEndsTheConnection)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url("tcp");
    ASSERT_EQ(OK, srv.open(url));
    RawClient raw(url, false);
    std::string got;
    ASSERT_TRUE(raw.put("GET / HTTP/1.1\r\n\r\n"));
    EXPECT_TRUE(raw.get(8, &got)); /* the server's own greeting, then nothing */
    EXPECT_FALSE(raw.get(1, &got));
    EXPECT_TRUE(srv.arrivals.empty());
}

TEST(Rpc, AClientThatReadsNoRepliesStopsOnlyItself)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url("tcp");
    ASSERT_EQ(OK, srv.open(url, "", 8));
    RawClient raw(url);
    struct timeval tv = {0, 300000};
    setsockopt(raw.fd, SOL_SOCKET, SO_SNDTIMEO, &tv, sizeof(tv));
    std::string f = RawClient::framed(frame_of(std::string(200000, 'x')), 1);
    int sent = 0;
    while (sent < 1000 && raw.put(f)) {
        sent++;
    }
    EXPECT_LT(sent, 200) << "replies nobody reads must not pile up";
    raw.end();
    struct rpc_client *c = client_open(url);
    struct rpc_call call = call_make("others live", "");
    EXPECT_EQ(OK, rpc_client_call(c, &call));
    rpc_reply_fini(&call.reply);
    rpc_client_close(c);
}

TEST(Rpc, ARequestOverTheFrameLimitNeverLeaves)
{
    Server srv;
    srv.handler = Server::echo;
    std::string url = fresh_url("inproc");
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url);
    struct rpc_call call = call_make("", std::string(RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES, 'x'));
    std::string room(RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES, 'x');
    ASSERT_EQ(OK, rpc_client_call(c, &call));
    rpc_reply_fini(&call.reply);
    std::string over = room + "x";
    call = call_make("", over);
    EXPECT_EQ(ERR_LIMIT, rpc_client_call(c, &call));
    EXPECT_EQ(1u, srv.arrivals.size());
    rpc_client_close(c);
}

TEST_P(Transport, AnAddressInUseIsSaid)
{
    std::string url = fresh_url(GetParam());
    Server a, b;
    a.handler = b.handler = Server::echo;
    ASSERT_EQ(OK, a.open(url));
    EXPECT_EQ(ERR_EXISTS, b.open(url));
}

TEST(Rpc, AnIpcSocketIsForItsOwnerOnly)
{
    std::string url = fresh_url("ipc");
    Server a;
    a.handler = Server::echo;
    ASSERT_EQ(OK, a.open(url));
    struct stat st;
    ASSERT_EQ(0, stat(url.substr(6).c_str(), &st));
    EXPECT_EQ(0600u, st.st_mode & 0777u);
}

/* --- hints --- */

TEST_P(Transport, HintsReachEverySubscriberInOrder)
{
    Server srv;
    srv.handler = Server::echo;
    std::string pub = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(fresh_url("inproc"), pub));
    std::list<Listener> all;
    while (all.size() < 2) {
        all.emplace_back(pub);
    }
    auto each = [&](const std::function<bool(Listener &)> &f) { return std::all_of(all.begin(), all.end(), f); };
    ASSERT_TRUE(eventually([&] { return each([](Listener &l) { return l.ups == 1; }); }));
    /* The publisher's side of a link may come up a moment later: repeat the first until both have it. */
    struct rpc_hint h = {{1}, 9, 0, {5}, {6}, 0, {}};
    ASSERT_TRUE(eventually([&] {
        rpc_server_publish(srv.s, &h);
        return each([](Listener &l) { return l.count() > 0; });
    }));
    for (uint64_t i = 1; i <= 200; i++) {
        h.seq = i;
        rpc_server_publish(srv.s, &h);
    }
    for (Listener &l : all) {
        ASSERT_TRUE(eventually([&] {
            std::lock_guard<std::mutex> g(l.mutex);
            return l.hints.back().seq == 200;
        }));
        uint64_t last = 0;
        for (const struct rpc_hint &x : l.hints) {
            EXPECT_TRUE(x.seq == 0 || x.seq == last + 1);
            last = x.seq;
        }
    }
}

TEST_P(Raw, HeldRepliesLeaveWhenTheyAreReleasedAndOtherThreadsDoNotWait)
{
    Server srv;
    srv.handler = [&](struct rpc_request *r) { srv.hold_or_echo(r); };
    std::string url = fresh_url(GetParam());
    ASSERT_EQ(OK, srv.open(url));
    struct rpc_client *c = client_open(url, 20);
    struct rpc_client *other = client_open(url);
    ASSERT_TRUE(eventually([&] { return rpc_client_connected(c); }));
    Flock f(20);
    for (size_t i = 0; i < 20; i++) {
        ASSERT_EQ(OK, f.send(c, i, "slow", 60000));
    }
    ASSERT_TRUE(eventually([&] { return srv.held_count() == 20; }));
    rpc_server_cork(srv.s);
    srv.answers = true;
    srv.release();
    struct rpc_call call = call_make("fast", "");
    EXPECT_EQ(OK, rpc_client_call(other, &call));
    rpc_reply_fini(&call.reply);
    EXPECT_EQ(0, f.done);
    rpc_server_uncork(srv.s);
    EXPECT_TRUE(eventually([&] { return f.by_status[OK] == 20; }));

    /* From then on this thread's replies leave at once again. */
    srv.answers = false;
    Flock later(1);
    ASSERT_EQ(OK, later.send(other, 0, "slow", 60000));
    EXPECT_TRUE(eventually([&] { return srv.held_count() == 1; }));
    srv.release();
    EXPECT_TRUE(eventually([&] { return later.by_status[OK] == 1; }));
    rpc_client_close(other);
    rpc_client_close(c);
}

TEST_P(Transport, ASubscriberHearsThatItsLinkWentDownAndUp)
{
    std::string pub = fresh_url(GetParam());
    auto srv = std::make_unique<Server>();
    srv->handler = Server::echo;
    ASSERT_EQ(OK, srv->open(fresh_url("inproc"), pub));
    Listener a(pub);
    ASSERT_TRUE(eventually([&] { return a.ups == 1; }));
    srv.reset();
    ASSERT_TRUE(eventually([&] { return a.downs == 1; }));
    srv = std::make_unique<Server>();
    srv->handler = Server::echo;
    ASSERT_EQ(OK, srv->open(fresh_url("inproc"), pub));
    ASSERT_TRUE(eventually([&] { return a.ups == 2; }));
}

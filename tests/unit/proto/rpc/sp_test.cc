/* A server's ports as nng's own sockets see them, and what they do with bytes that nng would never send. */
#include "rpc_fixture.h"

#include <algorithm>

#include <nng/nng.h>
#include <nng/protocol/pubsub0/sub.h>
#include <nng/protocol/reqrep0/rep.h>
#include <nng/protocol/reqrep0/req.h>

extern "C" {
#include "proto/base/metrics.h"
#include "proto/rpc/transport/wire.h"
}

using namespace std::string_literals;

namespace
{

const std::string kReq = "\0SP\0\0\x30\0\0"s, kRep = "\0SP\0\0\x31\0\0"s;
const std::string kPub = "\0SP\0\0\x20\0\0"s, kSub = "\0SP\0\0\x21\0\0"s;
const std::string kId = "\x80\0\0\x07"s, kHop = "\x01\x02\x03\x04"s;

std::string request_of(const std::string &meta)
{
    struct rpc_head h = {};
    h.method = METHOD_STATUS;
    h.request_id = rng_u128(rng_system());
    h.meta_bytes = (uint32_t)meta.size();
    std::string head(RPC_HEAD_BYTES, 0);
    rpc_head_encode(&h, (uint8_t *)head.data());
    return head + meta;
}

/* A reply's payload, or the name of its error. */
std::string answer_of(const std::string &frame)
{
    struct rpc_head h;
    struct slice meta, attach;
    if (rpc_frame_decode(slice_make(frame.data(), frame.size()), &h, &meta, &attach) != OK || !h.reply) {
        return "no reply";
    }
    return h.status == OK ? std::string((const char *)meta.p, meta.n) : err_name(h.status);
}

nng_msg *message_of(const std::string &bytes)
{
    nng_msg *m = nullptr;
    EXPECT_EQ(0, nng_msg_alloc(&m, 0));
    EXPECT_EQ(0, nng_msg_append(m, bytes.data(), bytes.size()));
    return m;
}

std::string bytes_of(nng_msg *m)
{
    std::string bytes((const char *)nng_msg_body(m), nng_msg_len(m));
    nng_msg_free(m);
    return bytes;
}

struct Socket {
    nng_socket s;

    explicit Socket(int (*open)(nng_socket *))
    {
        EXPECT_EQ(0, open(&s));
        EXPECT_EQ(0, nng_socket_set_ms(s, NNG_OPT_RECVTIMEO, 60000));
    }

    ~Socket()
    {
        nng_close(s);
    }

    int dial(const std::string &url)
    {
        return nng_dial(s, url.c_str(), nullptr, 0);
    }

    void put(const std::string &bytes)
    {
        EXPECT_EQ(0, nng_sendmsg(s, message_of(bytes), 0));
    }

    std::string get()
    {
        nng_msg *m;
        int error = nng_recvmsg(s, &m, 0);
        return error == 0 ? bytes_of(m) : nng_strerror(error);
    }

    std::string ask(const std::string &request)
    {
        put(request);
        return answer_of(get());
    }
};

/* Passes requests on to `to`, each with one more id in its backtrace. */
struct Device {
    std::string url = fresh_url("ipc"); /* inproc of nng 1.5 overflows a buffer with a long backtrace */
    Socket front{nng_rep0_open_raw}, back{nng_req0_open_raw};
    std::thread thread;

    explicit Device(const std::string &to)
    {
        EXPECT_EQ(0, nng_socket_set_int(front.s, NNG_OPT_MAXTTL, 15));
        EXPECT_EQ(0, nng_listen(front.s, url.c_str(), nullptr, 0));
        EXPECT_EQ(0, back.dial(to));
        thread = std::thread([this] { nng_device(front.s, back.s); });
    }

    ~Device()
    {
        nng_close(front.s);
        nng_close(back.s);
        thread.join();
    }
};

int connections(const std::string &port, const std::string &wire)
{
    struct buf b;
    buf_init(&b, 1 << 20);
    EXPECT_EQ(OK, metrics_render(&b));
    std::string text((const char *)buf_slice(&b).p, buf_slice(&b).n);
    buf_fini(&b);
    std::string name = "pillarbox_rpc_connections{port=\"" + port + "\",wire=\"" + wire + "\"} ";
    return std::stoi(text.substr(text.find(name) + name.size()));
}

class Sp : public testing::TestWithParam<const char *>
{
  protected:
    std::string calls = fresh_url(GetParam()), hints = fresh_url(GetParam());
    Server srv;

    void SetUp() override
    {
        srv.answers = true;
        srv.handler = [this](struct rpc_request *r) { srv.hold_or_echo(r); };
        ASSERT_EQ(OK, srv.open(calls, hints));
    }

    std::string length(uint64_t n)
    {
        std::string bytes(8, 0);
        put_be64((uint8_t *)bytes.data(), n);
        return (GetParam() == "ipc"s ? "\x01" : "") + bytes;
    }

    std::string framed(const std::string &message)
    {
        return length(message.size()) + message;
    }

    /* All that the port sends until it closes the connection. */
    static std::string refusal(const std::string &url, const std::string &bytes)
    {
        RawClient raw(url, false);
        EXPECT_TRUE(raw.put(bytes));
        std::string got;
        char b[100];
        ssize_t n;
        while ((n = recv(raw.fd, b, sizeof(b), 0)) > 0) {
            got.append(b, (size_t)n);
        }
        return n < 0 && errno == EAGAIN ? "still open" : got;
    }
};

} // namespace

INSTANTIATE_TEST_SUITE_P(All, Sp, testing::Values("ipc", "tcp"));

/* --- nng's sockets --- */

TEST_P(Sp, AnOrdinaryReqSocketIsAnsweredBesideAClientOfTheOldWire)
{
    Socket req(nng_req0_open);
    ASSERT_EQ(0, req.dial(calls));
    RawClient old(calls);
    for (size_t n : {0, 1, 8 * 1024, 70000, RPC_FRAME_BYTES_MAX - RPC_HEAD_BYTES}) {
        std::string meta(n, 'm'), reply;
        EXPECT_TRUE(meta == req.ask(request_of(meta))) << n;
        ASSERT_EQ(0, old.ask(request_of(meta), &reply));
        EXPECT_TRUE(meta == answer_of(reply)) << n;
    }
}

TEST_P(Sp, AMalformedFrameIsAnsweredCorruptAndTheConnectionLives)
{
    Socket req(nng_req0_open);
    ASSERT_EQ(0, req.dial(calls));
    for (const std::string &bad : {""s, "x"s, request_of("a") + "!", request_of(std::string(300000, 'z'))}) {
        EXPECT_EQ("ERR_CORRUPT", req.ask(bad)) << bad.size();
    }
    EXPECT_EQ("good", req.ask(request_of("good")));
    EXPECT_EQ(1u, srv.arrivals_count());
}

TEST_P(Sp, EachContextGetsItsOwnReplyInWhateverOrderTheyAreGiven)
{
    Socket req(nng_req0_open);
    ASSERT_EQ(0, req.dial(calls));
    srv.answers = false;
    std::vector<std::pair<nng_ctx, nng_aio *>> all(40);
    for (size_t i = 0; i < all.size(); i++) {
        auto &[ctx, aio] = all[i];
        ASSERT_EQ(0, nng_ctx_open(&ctx, req.s));
        ASSERT_EQ(0, nng_aio_alloc(&aio, nullptr, nullptr));
        nng_aio_set_msg(aio, message_of(request_of(std::to_string(i))));
        nng_ctx_send(ctx, aio);
        nng_aio_wait(aio);
        nng_ctx_recv(ctx, aio);
    }
    ASSERT_TRUE(eventually([&] { return srv.held_count() == all.size(); }));
    std::reverse(srv.held.begin(), srv.held.end());
    srv.release();
    for (size_t i = 0; i < all.size(); i++) {
        auto &[ctx, aio] = all[i];
        nng_aio_wait(aio);
        ASSERT_EQ(0, nng_aio_result(aio));
        EXPECT_EQ(std::to_string(i), answer_of(bytes_of(nng_aio_get_msg(aio))));
        nng_aio_free(aio);
        nng_ctx_close(ctx);
    }
}

TEST_P(Sp, ARequestThatNngSendsAgainKeepsItsIdAndItsSecondReplyHurtsNobody)
{
    Socket req(nng_req0_open);
    ASSERT_EQ(0, nng_socket_set_ms(req.s, NNG_OPT_REQ_RESENDTIME, 50));
    ASSERT_EQ(0, req.dial(calls));
    srv.answers = false;
    req.put(request_of("slow"));
    ASSERT_TRUE(eventually([&] { return srv.held_count() >= 2; }));
    srv.answers = true;
    srv.release();
    EXPECT_EQ("slow", answer_of(req.get()));
    EXPECT_EQ(1u, srv.arrivals_count());
    EXPECT_EQ("next", req.ask(request_of("next")));
}

TEST_P(Sp, RepliesFindTheirWayBackThroughAsManyDevicesAsNngAllows)
{
    std::list<Device> devices;
    while (devices.size() < 15) {
        devices.emplace_front(devices.empty() ? calls : devices.front().url);
    }
    for (const Device *d : {&devices.back(), &devices.front()}) {
        Socket a(nng_req0_open), b(nng_req0_open);
        ASSERT_EQ(0, a.dial(d->url));
        ASSERT_EQ(0, b.dial(d->url));
        a.put(request_of("of a"));
        EXPECT_EQ("of b", b.ask(request_of("of b")));
        EXPECT_EQ("of a", answer_of(a.get()));
        EXPECT_EQ("", a.ask(request_of(""))); /* written into the request's own message */
    }
}

TEST_P(Sp, ASubSocketHearsTheHintsOfItsTopic)
{
    Socket all(nng_sub0_open), one(nng_sub0_open);
    ASSERT_EQ(0, nng_socket_set(all.s, NNG_OPT_SUB_SUBSCRIBE, "HINT", 4));
    ASSERT_EQ(0, nng_socket_set(one.s, NNG_OPT_SUB_SUBSCRIBE, "HINT\x02\0\0\0", 8));
    ASSERT_EQ(0, all.dial(hints));
    ASSERT_EQ(0, one.dial(hints));
    RawClient old(hints);
    std::vector<std::string> sent;
    for (uint32_t shard : {1, 2}) {
        struct rpc_hint h = {{shard}, 9, 1, {5}, {6}, 7, {}};
        rpc_server_publish(srv.s, &h);
        rpc_hint_encode(&h, (uint8_t *)sent.emplace_back(RPC_HINT_BYTES, 0).data());
    }
    for (const std::string &hint : sent) {
        std::string got;
        EXPECT_EQ(hint, all.get());
        EXPECT_TRUE(old.get_frame(0, &got));
        EXPECT_EQ(hint, got);
    }
    EXPECT_EQ(sent[1], one.get());
}

TEST_P(Sp, AGaugeCountsTheConnectionsOfEachPortAndWire)
{
    auto all = [] {
        return std::vector<int>{connections("calls", "sp"), connections("calls", "old"), connections("hints", "sp"),
                                connections("hints", "old")};
    };
    {
        Socket req(nng_req0_open);
        ASSERT_EQ(0, req.dial(calls));
        RawClient a(hints), b(hints), silent(calls, false);
        EXPECT_EQ((std::vector<int>{1, 0, 0, 2}), all());
    }
    EXPECT_TRUE(eventually([&] { return all() == std::vector<int>{0, 0, 0, 0}; }));
}

/* --- bytes --- */

TEST_P(Sp, EverySplitOfTheGreetingAndARequestIsTheSame)
{
    std::string backtrace = kHop + kHop + kId;
    std::string bytes = kReq + framed(backtrace + request_of("meta"));
    std::string start = kRep + length(backtrace.size() + RPC_HEAD_BYTES + 4) + backtrace;
    for (size_t at = 1; at < bytes.size(); at++) {
        RawClient raw(calls, false);
        ASSERT_TRUE(raw.put(bytes.substr(0, at)));
        std::this_thread::sleep_for(1ms);
        ASSERT_TRUE(raw.put(bytes.substr(at)));
        std::string got;
        ASSERT_TRUE(raw.get(start.size(), &got)) << at;
        EXPECT_EQ(start, got);
        ASSERT_TRUE(raw.get(RPC_HEAD_BYTES + 4, &got));
        EXPECT_EQ("meta", answer_of(got));
    }
}

TEST_P(Sp, NoHintOvertakesTheGreeting)
{
    RawClient late(hints, false), proof(hints); /* connections are accepted in order */
    struct rpc_hint h = {};
    rpc_server_publish(srv.s, &h);
    ASSERT_TRUE(late.put(kSub));
    std::string got;
    ASSERT_TRUE(late.get(8, &got));
    EXPECT_EQ(kPub, got);
}

TEST_P(Sp, AnotherProtocolIsToldWhatThePortSpeaksAndIsTurnedAway)
{
    testing::internal::CaptureStderr();
    for (const std::string &other : {kSub, kPub, kRep, "\0SP\x01\0\x30\0\0"s, "\0SP\0\0\x30\0\x01"s, "?"s}) {
        EXPECT_EQ(kRep, refusal(calls, other));
    }
    EXPECT_EQ(kPub, refusal(hints, kReq));
    EXPECT_EQ("PBXRPC1\n", refusal(calls, "PBXRPC2\n"));
    srv.close();
    std::string log = testing::internal::GetCapturedStderr();
    EXPECT_NE(std::string::npos, log.find("the peer's greeting belongs to another protocol")) << log;
}

TEST_P(Sp, AMessageThatIsTooLongOrHasNoRequestIdEndsTheConnectionAtOnce)
{
    std::string hops;
    while (hops.size() < RPC_BACKTRACE_BYTES_MAX) {
        hops += kHop;
    }
    for (const std::string &bad : {length(RPC_RECV_BYTES_MAX + 1), length(UINT64_MAX), length(1ull << 32), length(0),
                                   length(3), framed(kHop), length(1000) + hops}) {
        EXPECT_EQ(kRep, refusal(calls, kReq + bad));
    }
    EXPECT_EQ(kPub, refusal(hints, kSub + framed("a subscriber sends nothing")));
    EXPECT_EQ(0u, srv.arrivals_count());
}

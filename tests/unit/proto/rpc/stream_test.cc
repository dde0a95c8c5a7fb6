/* Two streams on a pair of sockets, run only when their poller says so: what a run leaves behind stays behind. */
#include "rpc_fixture.h"

extern "C" {
#include "proto/rpc/transport/stream.h"
}

namespace
{

class Streams : public testing::TestWithParam<bool>
{
  protected:
    struct Side {
        struct rpc_stream *stream = nullptr;
        std::vector<std::string> got;
        bool alive = true;
    };

    void SetUp() override
    {
        struct rpc_stream_ops ops = {};
        ops.on_frame = [](void *side, uint64_t, nng_msg *m) {
            static_cast<Side *>(side)->got.emplace_back(static_cast<char *>(nng_msg_body(m)), nng_msg_len(m));
            nng_msg_free(m);
        };
        ASSERT_EQ(rpc_poller_open(&poller), 0);
        ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds), 0);
        for (int i = 0; i < 2; i++) {
            ASSERT_EQ(rpc_stream_open(fds[i], &poller, &sides[i], &ops, &sides[i], &sides[i].stream), OK);
            if (GetParam()) {
                ASSERT_EQ(rpc_stream_secure(sides[i].stream, certs_shared().node_1, i == 1), OK);
            }
        }
        settle();
    }
    void TearDown() override
    {
        rpc_stream_free(sides[0].stream);
        rpc_stream_free(sides[1].stream);
        rpc_poller_close(&poller);
    }
    void settle()
    {
        struct rpc_poll_event event;
        for (int i = 0; i < 100000 && rpc_poller_wait(&poller, &event, 1, 0) == 1; i++) {
            Side *side = static_cast<Side *>(event.source);
            side->alive = side->alive && rpc_stream_run(side->stream, event);
        }
    }
    void send(size_t bytes)
    {
        std::string text;
        while (text.size() < bytes) {
            text += std::to_string(text.size()) + " is this text's offset. ";
        }
        text.resize(bytes);
        nng_msg *m;
        ASSERT_EQ(nng_msg_alloc(&m, bytes), 0);
        memcpy(nng_msg_body(m), text.data(), bytes);
        ASSERT_EQ(rpc_stream_send(sides[0].stream, 0, m, 0), OK);
        sent.push_back(text);
    }
    void expect_all_came()
    {
        settle();
        EXPECT_TRUE(sides[1].got == sent) << sent[0].size();
        sides[1].got.clear();
        sent.clear();
    }

    struct rpc_poller poller;
    int fds[2];
    Side sides[2];
    std::vector<std::string> sent;
};

TEST_P(Streams, AFrameBehindOneThatFillsABufferNeedsNoFurtherEvent)
{
    for (size_t edge : {16384u, 32768u, 65536u}) {
        for (size_t bytes = edge - 140; bytes < edge + 2; bytes++) {
            send(bytes);
            send(1);
            expect_all_came();
        }
    }
}

TEST_P(Streams, ASocketThatTakesLittleAtATimeCarriesAll)
{
    for (int room : {1, 9000, 30000}) {
        ASSERT_EQ(setsockopt(fds[0], SOL_SOCKET, SO_SNDBUF, &room, sizeof(room)), 0);
        for (size_t bytes : {300000u, 10u, 65536u, 9000u, 70000u}) {
            send(bytes);
        }
        expect_all_came();
    }
}

TEST_P(Streams, AnEndThatComesWithTheLastFrameIsSeen)
{
    send(10);
    ASSERT_EQ(shutdown(fds[0], SHUT_WR), 0);
    expect_all_came();
    EXPECT_FALSE(sides[1].alive);
}

INSTANTIATE_TEST_SUITE_P(WithTls, Streams, testing::Bool());

} // namespace

/* The inflater against zlib as a client uses it, and the deflater against zlib as a client reads it. */
#include "imap_fixture.h"

#include <random>
#include <utility>
#define ZLIB_CONST
#include <zlib.h>

extern "C" {
#include "frontend/imap/session/imap_deflate.h"
#include "frontend/imap/session/imap_inflate.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
}

namespace
{

const int FLUSHES[] = {Z_PARTIAL_FLUSH, Z_SYNC_FLUSH, Z_FULL_FLUSH, Z_FINISH};

class Client
{
  public:
    explicit Client(int level = 6, int strategy = Z_DEFAULT_STRATEGY)
    {
        EXPECT_EQ(Z_OK, deflateInit2(&z_, level, Z_DEFLATED, -MAX_WBITS, 8, strategy));
    }
    ~Client()
    {
        deflateEnd(&z_);
    }
    std::string say(const std::string &text, int flush)
    {
        std::string out(text.size() * 2 + 1000, '\0');
        z_.next_in = S(text).p;
        z_.avail_in = static_cast<uInt>(text.size());
        z_.next_out = reinterpret_cast<uint8_t *>(out.data());
        z_.avail_out = static_cast<uInt>(out.size());
        if (deflate(&z_, flush) == Z_STREAM_END) {
            deflateReset(&z_);
        }
        out.resize(out.size() - z_.avail_out);
        return out;
    }

  private:
    z_stream z_ = {};
};

struct Server {
    imap_inflater z = {};
    std::string heard;
    ~Server()
    {
        imap_inflater_fini(&z);
    }
    /* As a session does it: suspends whenever it can. */
    enum err hear(const std::string &bytes)
    {
        Text own(bytes);
        for (slice in = own.get(); in.n > 0 || z.more;) {
            SCOPED_BUF(out, IMAP_INFLATE_OUT_BYTES);
            size_t taken = 0;
            TRY(imap_inflate(&z, in, &out, &taken));
            EXPECT_LE(taken, IMAP_INFLATE_IN_BYTES);
            heard += str(buf_slice(&out));
            in = slice_sub(in, taken, in.n);
            imap_inflater_suspend(&z);
        }
        return OK;
    }
    std::string take()
    {
        return std::exchange(heard, "");
    }
};

std::string noise(std::mt19937 &rng, size_t n, unsigned letters)
{
    std::string s(n, '\0');
    for (char &c : s) {
        c = static_cast<char>(rng() % letters);
    }
    return s;
}

TEST(ImapInflate, EachFlushModeIsReadAtEverySplit)
{
    std::mt19937 rng(1);
    const std::string commands[] = {"a UID FETCH 1:* (FLAGS)\r\n", "b UID FETCH 1:* (FLAGS)\r\n", noise(rng, 200, 6)};
    for (int flush : FLUSHES) {
        for (int level : {0, 1, 9}) {
            Client client(level);
            std::string plain;
            std::string wire;
            for (const std::string &command : commands) {
                plain += command;
                wire += client.say(command, flush);
            }
            for (size_t at = 0; at <= wire.size(); at++) {
                Server server;
                ASSERT_EQ(OK, server.hear(wire.substr(0, at)));
                ASSERT_EQ(OK, server.hear(wire.substr(at)));
                ASSERT_EQ(plain, server.heard) << flush << " " << level << " " << at;
            }
        }
    }
}

TEST(ImapInflate, AfterEachFlushTheCommandIsThereAndOnlyTheHistoryStays)
{
    std::mt19937 rng(2);
    for (int strategy : {Z_DEFAULT_STRATEGY, Z_FIXED, Z_HUFFMAN_ONLY}) {
        Client client(6, strategy);
        Server server;
        std::string sent = noise(rng, 100, 256);
        for (int i = 0; i < 600; i++) {
            /* Repeats something from up to 32 KiB before. */
            size_t back = 1 + rng() % std::min<size_t>(sent.size(), 32000);
            std::string command = sent.substr(sent.size() - back, 60) + noise(rng, rng() % 200, 2 + rng() % 255);
            std::string wire = client.say(command, i == 500 ? Z_FINISH : FLUSHES[rng() % 2]);
            size_t piece = i % 10 == 0 ? 1 : wire.size();
            for (size_t at = 0; at < wire.size(); at += piece) {
                ASSERT_EQ(OK, server.hear(wire.substr(at, piece)));
            }
            sent += command;
            ASSERT_EQ(command, server.take()) << i;
            ASSERT_EQ(nullptr, server.z.stream) << i;
            ASSERT_LE(server.z.history_bytes, std::min<size_t>(sent.size(), 32768));
        }
    }
}

TEST(ImapInflate, AFlushThatHoldsBitsBackLosesNothing)
{
    Client client;
    Server server;
    std::string plain;
    for (int i = 0; i < 100; i++) {
        std::string command = "t" + std::to_string(i * i) + " NOOP\r\n";
        plain += command;
        ASSERT_EQ(OK, server.hear(client.say(command, Z_BLOCK)));
    }
    ASSERT_EQ(OK, server.hear(client.say("", Z_SYNC_FLUSH)));
    EXPECT_EQ(plain, server.heard);
}

TEST(ImapInflate, OutputThatFillsItsBlockExactlyIsComplete)
{
    for (size_t n = IMAP_INFLATE_OUT_BYTES - 2; n <= IMAP_INFLATE_OUT_BYTES + 2; n++) {
        for (int flush : FLUSHES) {
            Server server;
            ASSERT_EQ(OK, server.hear(Client().say(std::string(n, 'x'), flush)));
            EXPECT_EQ(n, server.heard.size());
            EXPECT_EQ(nullptr, server.z.stream);
        }
    }
}

TEST(ImapInflate, AThousandfoldExpansionComesABlockAtATime)
{
    std::string wire = Client().say(std::string(1 << 20, 'x'), Z_SYNC_FLUSH);
    Server server;
    SCOPED_BUF(out, 1 << 20);
    size_t taken = 0;
    ASSERT_EQ(OK, imap_inflate(&server.z, S(wire), &out, &taken));
    EXPECT_EQ(IMAP_INFLATE_OUT_BYTES, out.len);
    EXPECT_LT(taken, 100u);
    EXPECT_FALSE(imap_inflater_suspend(&server.z));
}

TEST(ImapInflate, InputWithoutOutputHasALimitThatOutputRenews)
{
    std::string empty;
    while (empty.size() + 5 <= IMAP_INFLATE_EMPTY_BYTES_MAX) {
        empty += std::string("\0\0\0\xff\xff", 5);
    }
    Server server;
    ASSERT_EQ(OK, server.hear(empty));
    ASSERT_EQ(OK, server.hear(Client().say("x", Z_SYNC_FLUSH)));
    ASSERT_EQ(OK, server.hear(empty));
    EXPECT_EQ(ERR_LIMIT, server.hear(empty.substr(0, 5)));
}

TEST(ImapInflate, WhatIsNoDeflateIsAnError)
{
    EXPECT_EQ(ERR_PROTOCOL, Server().hear("\x07"));
    EXPECT_EQ(ERR_PROTOCOL, Server().hear(std::string("\0\1\0\0\0", 5)));
    Client client;
    client.say("something that the server has not got", Z_SYNC_FLUSH);
    EXPECT_EQ(ERR_PROTOCOL, Server().hear(client.say("something that the server has not got", Z_SYNC_FLUSH)));
}

TEST(ImapInflate, AFailedAllocationIsAnErrorOrHarmless)
{
    Client client;
    std::string first = client.say("a NOOP\r\n", Z_PARTIAL_FLUSH);
    std::string second = client.say("a NOOP\r\n", Z_PARTIAL_FLUSH);
    bool fired = true;
    for (uint64_t n = 1; fired; n++) {
        Server server;
        mem_fail_nth(n);
        enum err e = server.hear(first);
        e = e == OK ? server.hear(second) : e;
        fired = mem_fail_fired() != 0;
        mem_fail_nth(0);
        EXPECT_TRUE((e == ERR_NOMEM && fired) || (e == OK && server.heard == "a NOOP\r\na NOOP\r\n")) << n;
    }
}

/* Two clients take turns at the thread's deflater. */
TEST(ImapDeflate, EachPieceIsCompleteAndRefersToNoOtherSession)
{
    std::mt19937 rng(3);
    Server clients[2];
    std::string same = noise(rng, 500, 256);
    for (size_t i = 0; i < 40; i++) {
        std::string plain = same + noise(rng, i < 4 ? IMAP_OUT_BYTES - 500 : rng() % 3000, i % 4 < 2 ? 256 : 3);
        SCOPED_BUF(piece, 2 * IMAP_OUT_BYTES);
        ASSERT_EQ(OK, imap_deflate(S(plain), &piece));
        EXPECT_LT(piece.len, i % 4 < 2 ? plain.size() + 32 : 700 + plain.size() / 2);
        ASSERT_EQ(OK, clients[i % 2].hear(str(buf_slice(&piece))));
        ASSERT_EQ(plain, clients[i % 2].take());
    }
}

} // namespace

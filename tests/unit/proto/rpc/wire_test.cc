#include <gtest/gtest.h>

#include <string>

extern "C" {
#include "proto/rpc/transport/frame.h"
#include "proto/rpc/transport/wire.h"
}

using namespace std::string_literals;

namespace
{

const struct rpc_wire kOld = {RPC_PROTOCOL_OLD, false};
const struct rpc_wire kTcp = {RPC_PROTOCOL_REP, false};
const struct rpc_wire kIpc = {RPC_PROTOCOL_REP, true};

struct slice slice_of(const std::string &s)
{
    return slice_make(s.data(), s.size());
}

std::string encoded(struct rpc_wire w, const struct rpc_prefix &p)
{
    uint8_t bytes[RPC_PREFIX_BYTES_MAX];
    return std::string((char *)bytes, rpc_prefix_encode(w, &p, bytes));
}

enum err decoded(struct rpc_wire w, const std::string &bytes)
{
    struct rpc_prefix p;
    size_t n;
    return rpc_prefix_decode(w, slice_of(bytes), &p, &n);
}

/* Each beginning of the prefix asks for more, and the whole of it gives `want`, whatever follows. */
void expect_at_every_split(struct rpc_wire w, const struct rpc_prefix &want)
{
    std::string prefix = encoded(w, want), all = prefix + "\xff\xff\xff\xff\xff";
    for (size_t at = 0; at <= all.size(); at++) {
        std::string some = all.substr(0, at);
        struct rpc_prefix got = {};
        size_t n = 99;
        ASSERT_EQ(OK, rpc_prefix_decode(w, slice_of(some), &got, &n));
        ASSERT_EQ(at < prefix.size() ? 0 : prefix.size(), n) << at;
        if (n > 0) {
            EXPECT_EQ(want.frame_bytes, got.frame_bytes);
            EXPECT_EQ(prefix, encoded(w, got));
        }
    }
}

} // namespace

TEST(Wire, PrefixesHaveTheBytesThatPeersExpect)
{
    std::string id = "\x80\0\0\x01"s;
    EXPECT_EQ("\x02\x01\0\0\0\0\0\0\x07\0\0\0\0\0\0\0"s, encoded(kOld, {0x102, 7, {}}));
    EXPECT_EQ("\0\0\0\0\0\0\x01\x06"s + id, encoded(kTcp, {0x102, 0, slice_of(id)}));
    EXPECT_EQ("\x01\0\0\0\0\0\0\x01\x06"s + id, encoded(kIpc, {0x102, 0, slice_of(id)}));
    EXPECT_EQ("\0\0\0\0\0\0\0\x34"s, encoded({RPC_PROTOCOL_PUB, false}, {RPC_HINT_BYTES, 0, {}}));
}

TEST(Wire, EverySplitOfAPrefixIsTheSame)
{
    for (size_t frame_bytes : {0, 1, RPC_RECV_BYTES_MAX - RPC_BACKTRACE_BYTES_MAX}) {
        expect_at_every_split(kOld, {frame_bytes, UINT64_MAX - 1, {}});
        for (std::string ids = "\x80\0\0\0"s; ids.size() <= RPC_BACKTRACE_BYTES_MAX; ids = "\x7f\xff\xff\xff" + ids) {
            expect_at_every_split(kTcp, {frame_bytes, 0, slice_of(ids)});
            expect_at_every_split(kIpc, {frame_bytes, 0, slice_of(ids)});
        }
    }
}

TEST(Wire, AWrongPrefixIsRefusedWithoutWaitingForItsMessage)
{
    EXPECT_EQ(ERR_LIMIT, decoded(kOld, encoded(kOld, {RPC_RECV_BYTES_MAX + 1, 0, {}})));
    for (struct rpc_wire w : {kTcp, kIpc}) {
        EXPECT_EQ(OK, decoded(w, encoded(w, {RPC_RECV_BYTES_MAX, 0, {}})));
        EXPECT_EQ(ERR_LIMIT, decoded(w, encoded(w, {RPC_RECV_BYTES_MAX + 1, 0, {}})));
        EXPECT_EQ(ERR_PROTOCOL, decoded(w, encoded(w, {3, 0, {}})));
        EXPECT_EQ(ERR_PROTOCOL, decoded(w, encoded(w, {7, 0, {}}) + "\0\0\0\0\x80\0\0\0"s)) << "the id is beyond it";
        EXPECT_EQ(ERR_PROTOCOL, decoded(w, encoded(w, {500, 0, {}}) + std::string(RPC_BACKTRACE_BYTES_MAX, 1)));
    }
    EXPECT_EQ(ERR_PROTOCOL, decoded(kIpc, "\0"s));
}

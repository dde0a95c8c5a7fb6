/* What an RPC server, client and subscriber take off the wire: the stream of a connection, frames, hints, the
 * hello of a link, and the protobuf message of every method. The first byte chooses; what decodes is encoded again and
 * must decode to the same.
 */
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <cstring>
#include <string>
#include <utility>
#include <vector>

#include <protobuf-c/protobuf-c.h>

extern "C" {
#include "proto/rpc/links/hello.h"
#include "proto/rpc/links/links.h"
#include "proto/rpc/method.h"
#include "proto/rpc/transport/frame.h"
#include "proto/rpc/transport/socket.h"
#include "proto/rpc/transport/stream.h"
#include "storage/mailbox/pb_check.h"
}

namespace
{

void must(bool x)
{
    if (!x) {
        abort();
    }
}

/* What passes a node's check and unpacks is packed into the size that is announced, and passes and unpacks again. */
void unpack(const ProtobufCMessageDescriptor *d, slice bytes)
{
    if (pb_check(d, bytes) != OK || d == nullptr) {
        return;
    }
    ProtobufCMessage *m = protobuf_c_message_unpack(d, nullptr, bytes.n, bytes.p);
    if (m == nullptr) {
        return;
    }
    size_t n = protobuf_c_message_get_packed_size(m);
    auto *packed = static_cast<uint8_t *>(malloc(n + 1));
    must(packed != nullptr);
    must(protobuf_c_message_pack(m, packed) == n);
    ProtobufCMessage *again = protobuf_c_message_unpack(d, nullptr, n, packed);
    must(again != nullptr && pb_check(d, slice_make(packed, n)) == OK);
    protobuf_c_message_free_unpacked(again, nullptr);
    free(packed);
    protobuf_c_message_free_unpacked(m, nullptr);
}

void unpack_as(unsigned number, slice bytes)
{
    const struct method_info *info = method_info(number);
    if (info != nullptr) {
        unpack(info->request, bytes);
        unpack(info->reply, bytes);
    }
}

void frame(slice bytes)
{
    rpc_head h;
    slice meta;
    slice attach;
    if (rpc_frame_decode(bytes, &h, &meta, &attach) != OK) {
        return;
    }
    must(meta.n == h.meta_bytes && attach.n == h.attach_bytes);
    must(RPC_HEAD_BYTES + meta.n + attach.n == bytes.n);
    uint8_t head[RPC_HEAD_BYTES];
    rpc_head_encode(&h, head);
    std::vector<uint8_t> copy(bytes.p, bytes.p + bytes.n);
    memcpy(copy.data(), head, sizeof(head));
    rpc_head again;
    must(rpc_frame_decode(slice_make(copy.data(), copy.size()), &again, &meta, &attach) == OK);
    uint8_t head_again[RPC_HEAD_BYTES];
    rpc_head_encode(&again, head_again);
    must(memcmp(head, head_again, sizeof(head)) == 0);
    unpack_as(h.method, meta);
}

void hint(slice bytes)
{
    rpc_hint h;
    if (rpc_hint_decode(bytes, &h) != OK) {
        return;
    }
    uint8_t once[RPC_HINT_BYTES];
    uint8_t twice[RPC_HINT_BYTES];
    rpc_hint_encode(&h, once);
    must(rpc_hint_decode(slice_make(once, sizeof(once)), &h) == OK);
    rpc_hint_encode(&h, twice);
    must(memcmp(once, twice, sizeof(once)) == 0);
}

/* A hello that decodes is encoded to the same bytes. */
void hello(slice bytes)
{
    rpc_hello h;
    if (rpc_hello_decode(bytes, &h) != OK) {
        return;
    }
    must(h.lane < RPC_LANES && h.from.v != 0 && h.to.v != 0 && h.epoch != 0);
    uint8_t again[RPC_HELLO_BYTES_MAX];
    must(rpc_hello_encode(&h, again) == bytes.n && memcmp(again, bytes.p, bytes.n) == 0);
}

/* The tag, and the backtrace with the frame. */
using Frames = std::vector<std::pair<uint64_t, std::string>>;

struct Peer {
    rpc_stream *stream = nullptr;
    Frames got;
};

/* The frame goes back as its own reply. */
void frame_echo(void *user, uint64_t tag, nng_msg *m)
{
    auto *peer = static_cast<Peer *>(user);
    std::string bytes(static_cast<const char *>(nng_msg_header(m)), nng_msg_header_len(m));
    peer->got.emplace_back(tag, bytes.append(static_cast<const char *>(nng_msg_body(m)), nng_msg_len(m)));
    if (rpc_stream_send(peer->stream, tag, m, 0) != OK) {
        nng_msg_free(m);
    }
}

/* A stream, and how a peer of its kind greets. */
struct Kind {
    bool offers;
    rpc_wire sp;
    const char *greeting;
    size_t prefix_bytes; /* without the backtrace */
};

const Kind kKinds[] = {
    {false, {}, "PBXRPC1\n", 16},
    {true, {RPC_PROTOCOL_REP, false}, "\0SP\0\0\x30\0\0", 8},
    {true, {RPC_PROTOCOL_REP, true}, "\0SP\0\0\x30\0\0", 9},
    {true, {RPC_PROTOCOL_PUB, false}, "\0SP\0\0\x21\0\0", 8},
    {true, {RPC_PROTOCOL_REP, true}, "PBXRPC1\n", 16},
};

/* The bytes that a peer sends, `piece` at a time; the frames that come out of them until the stream ends itself. */
Frames stream_run(const Kind &kind, const std::string &bytes, size_t piece)
{
    Peer peer;
    int fd[2];
    rpc_poller poller;
    rpc_stream_ops ops;
    memset(&ops, 0, sizeof(ops));
    ops.on_frame = frame_echo;
    must(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fd) == 0 && rpc_poller_open(&poller) == 0);
    must(rpc_stream_open(fd[0], &poller, &peer, &ops, &peer, &peer.stream) == OK);
    rpc_stream *s = peer.stream;
    if (kind.offers) {
        rpc_stream_offer(s, kind.sp);
    }
    bool alive = true;
    for (size_t at = 0; alive && at < bytes.size();) {
        size_t n = bytes.size() - at < piece ? bytes.size() - at : piece;
        ssize_t sent = write(fd[1], bytes.data() + at, n);
        must(sent > 0);
        at += static_cast<size_t>(sent);
        alive = rpc_stream_run(s, {s, false, false});
    }
    must(!alive || !rpc_stream_run(s, {s, true, true}));
    rpc_stream_free(s);
    rpc_poller_close(&poller);
    (void)close(fd[1]);
    return peer.got;
}

/* The frames are the same wherever the network cuts the stream. Every other input begins with the greeting. */
void stream(const Kind &kind, slice bytes)
{
    if (bytes.n == 0) {
        return;
    }
    std::string all(kind.greeting, bytes.p[0] % 2 == 0 ? RPC_GREETING_BYTES : 0);
    all.append(reinterpret_cast<const char *>(bytes.p) + 1, bytes.n - 1);
    Frames whole = stream_run(kind, all, 4096);
    must(stream_run(kind, all, 1 + bytes.p[0] / 8) == whole);
    size_t carried = 0;
    for (const auto &f : whole) {
        carried += (bytes.p[0] % 2 == 0 ? kind.prefix_bytes : 8) + f.second.size();
    }
    must(carried <= all.size());
}

constexpr uint8_t kStream = 254;
constexpr uint8_t kHello = 253;
constexpr uint8_t kPort = 248; /* plus 1 to 4: the other streams of kKinds */

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) {
        return 0;
    }
    slice rest = slice_make(data + 1, size - 1);
    if (data[0] == 0) {
        frame(rest);
    } else if (data[0] == 255) {
        hint(rest);
    } else if (data[0] == kStream) {
        stream(kKinds[0], rest);
    } else if (data[0] > kPort && data[0] < kHello) {
        stream(kKinds[data[0] - kPort], rest);
    } else if (data[0] == kHello) {
        hello(rest);
    } else {
        unpack_as(data[0], rest);
    }
    return 0;
}

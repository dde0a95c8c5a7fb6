#include "proto/rpc/transport/wire.h"

#include <string.h>

#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/minmax.h"
#include "proto/rpc/transport/frame.h"

#define OLD_PREFIX_BYTES 16
#define SP_IPC_MESSAGE 1 /* the byte in front of the length */
#define SP_LENGTH_BYTES 8
#define SP_ID_BYTES 4
#define SP_ID_LAST 0x80 /* in the first byte of the request's id, which ends the backtrace */

/* --- greetings --- */

static const struct {
    uint8_t ours[RPC_GREETING_BYTES];
    uint8_t theirs[RPC_GREETING_BYTES];
} greetings[] = {
    [RPC_PROTOCOL_OLD] = {{'P', 'B', 'X', 'R', 'P', 'C', '1', '\n'}, {'P', 'B', 'X', 'R', 'P', 'C', '1', '\n'}},
    [RPC_PROTOCOL_REP] = {{0, 'S', 'P', 0, 0, 0x31, 0, 0}, {0, 'S', 'P', 0, 0, 0x30, 0, 0}},
    [RPC_PROTOCOL_PUB] = {{0, 'S', 'P', 0, 0, 0x20, 0, 0}, {0, 'S', 'P', 0, 0, 0x21, 0, 0}},
};

struct rpc_wire rpc_wire_choose(struct rpc_wire sp, uint8_t first)
{
    if (first == greetings[RPC_PROTOCOL_OLD].theirs[0]) {
        sp.protocol = RPC_PROTOCOL_OLD;
    }
    return sp;
}

struct slice rpc_wire_greeting(struct rpc_wire w)
{
    return slice_make(greetings[w.protocol].ours, RPC_GREETING_BYTES);
}

bool rpc_wire_greeting_fits(struct rpc_wire w, struct slice in)
{
    return memcmp(in.p, greetings[w.protocol].theirs, size_min(in.n, RPC_GREETING_BYTES)) == 0;
}

/* --- prefixes --- */

static enum err old_decode(struct slice in, struct rpc_prefix *out, size_t *out_bytes)
{
    if (in.n < OLD_PREFIX_BYTES) {
        *out_bytes = 0;
        return OK;
    }
    if (get_le32(in.p) > RPC_RECV_BYTES_MAX) {
        return ERR_LIMIT;
    }
    *out = (struct rpc_prefix){.frame_bytes = get_le32(in.p), .tag = get_le64(in.p + 8)};
    *out_bytes = OLD_PREFIX_BYTES;
    return OK;
}

/* The length of the backtrace with which a message begins; `in` is what has come of it. 0: more input is needed. */
static enum err backtrace_measure(struct slice in, size_t message_bytes, size_t *out_bytes)
{
    for (size_t n = SP_ID_BYTES; n <= size_min(message_bytes, RPC_BACKTRACE_BYTES_MAX); n += SP_ID_BYTES) {
        if (in.n < n) {
            *out_bytes = 0;
            return OK;
        }
        if ((in.p[n - SP_ID_BYTES] & SP_ID_LAST) != 0) {
            *out_bytes = n;
            return OK;
        }
    }
    return ERR_HERE(ERR_PROTOCOL);
}

static enum err request_decode(bool ipc, struct slice in, struct rpc_prefix *out, size_t *out_bytes)
{
    size_t length_at = ipc ? 1 : 0;
    size_t message_at = length_at + SP_LENGTH_BYTES;
    if (ipc && in.p[0] != SP_IPC_MESSAGE) {
        return ERR_HERE(ERR_PROTOCOL);
    }
    if (in.n < message_at) {
        *out_bytes = 0;
        return OK;
    }
    uint64_t length = get_be64(in.p + length_at);
    if (length > RPC_RECV_BYTES_MAX) {
        return ERR_LIMIT;
    }
    size_t n;
    TRY(backtrace_measure(slice_make(in.p + message_at, in.n - message_at), (size_t)length, &n));
    *out = (struct rpc_prefix){.frame_bytes = (size_t)length - n, .backtrace = slice_make(in.p + message_at, n)};
    *out_bytes = n == 0 ? 0 : message_at + n;
    return OK;
}

enum err rpc_prefix_decode(struct rpc_wire w, struct slice in, struct rpc_prefix *out, size_t *out_bytes)
{
    if (in.n == 0) {
        *out_bytes = 0;
        return OK;
    }
    switch (w.protocol) {
    case RPC_PROTOCOL_OLD:
        return old_decode(in, out, out_bytes);
    case RPC_PROTOCOL_REP:
        return request_decode(w.ipc, in, out, out_bytes);
    case RPC_PROTOCOL_PUB:
        break; /* a subscriber sends nothing */
    }
    return ERR_HERE(ERR_PROTOCOL);
}

size_t rpc_prefix_encode(struct rpc_wire w, const struct rpc_prefix *p, uint8_t out[RPC_PREFIX_BYTES_MAX])
{
    if (w.protocol == RPC_PROTOCOL_OLD) {
        put_le32(out, (uint32_t)p->frame_bytes);
        put_le32(out + 4, 0);
        put_le64(out + 8, p->tag);
        return OLD_PREFIX_BYTES;
    }
    ASSERT(p->backtrace.n <= RPC_BACKTRACE_BYTES_MAX);
    size_t n = 0;
    if (w.ipc) {
        out[n++] = SP_IPC_MESSAGE;
    }
    put_be64(out + n, p->backtrace.n + p->frame_bytes);
    n += SP_LENGTH_BYTES;
    if (p->backtrace.n > 0) {
        memcpy(out + n, p->backtrace.p, p->backtrace.n);
    }
    return n + p->backtrace.n;
}

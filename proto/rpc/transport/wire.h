/* The bytes around frames (frame.h) on a connection: a greeting from each side, then a prefix in front of each frame.
 *
 * There are two wires, and README.md has their layouts. nng's protocols (SP) are for frontends, ctl and other programs;
 * only the node's side of them is here. The old wire is for storage nodes among themselves and for older programs.
 *
 * All functions are pure. */
#pragma once

#include "proto/base/slice.h"

#define RPC_GREETING_BYTES 8
/* A request id and 15 devices: nng cannot carry more. */
#define RPC_BACKTRACE_BYTES_MAX 64
#define RPC_PREFIX_BYTES_MAX (9 + RPC_BACKTRACE_BYTES_MAX)

/* What this end of a connection speaks. */
enum rpc_protocol { RPC_PROTOCOL_OLD, RPC_PROTOCOL_REP, RPC_PROTOCOL_PUB };

struct rpc_wire {
    enum rpc_protocol protocol;
    bool ipc; /* on a unix socket SP has one more byte in each prefix */
};

struct rpc_prefix {
    size_t frame_bytes;
    uint64_t tag;           /* the old wire: the caller's, which comes back with the reply */
    struct slice backtrace; /* REP: the ids of devices and of the request, which come back with the reply */
};

/* The wire of a caller who began with this byte, at a port that offers `sp` besides the old wire. */
struct rpc_wire rpc_wire_choose(struct rpc_wire sp, uint8_t first);
/* The greeting of this end. */
struct slice rpc_wire_greeting(struct rpc_wire w);
/* Whether `in` begins as the other end's greeting does, as far as it goes. */
bool rpc_wire_greeting_fits(struct rpc_wire w, struct slice in);

/* Reads the prefix at the start of `in`, into which the backtrace then points. *out_bytes is its length, or 0 if more
 * input is needed. ERR_LIMIT: it announces more than RPC_RECV_BYTES_MAX. ERR_PROTOCOL. An error comes as soon as the
 * bytes show it. */
MUST_CHECK enum err rpc_prefix_decode(struct rpc_wire w, struct slice in, struct rpc_prefix *out, size_t *out_bytes);
/* Returns the prefix's length. */
size_t rpc_prefix_encode(struct rpc_wire w, const struct rpc_prefix *p, uint8_t out[RPC_PREFIX_BYTES_MAX]);

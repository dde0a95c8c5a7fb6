/* A connection to one tcp or ipc url that is made again whenever it ends: 20 ms to 1 s between attempts. The threads
 * of dial_pool.h make it, and a stream keeps its thread while it lasts. The callbacks run one at a time: on these
 * threads, on libnng's, or within close. Failures of TLS are logged, at most
 * once a second. */
#pragma once

#include "proto/rpc/transport/nng_conn.h"
#include "proto/rpc/transport/stream.h"

struct rpc_redial;

struct rpc_redial_ops {
    void (*on_up)(void *user); /* may be NULL */
    void (*on_frame)(void *user, uint64_t tag, nng_msg *m);
    /* Requests that were sent and not answered will get no answer. No on_frame comes until the next on_up. */
    void (*on_down)(void *user);
};

/* libnng's sockets (nng_conn.h) give way to a stream for one connection if the node is too old to speak SP. */
enum rpc_redial_kind {
    RPC_REDIAL_STREAM,
    RPC_REDIAL_NNG_CALLS, /* tags are within RPC_TAG_MASK */
    RPC_REDIAL_NNG_HINTS,
};

struct rpc_redial_config {
    enum rpc_redial_kind kind;
    const char *url;
    const struct rpc_redial_ops *ops;
    void *user;
    const struct rpc_tls *tls; /* for tcp; NULL: plain */
};

MUST_CHECK enum err rpc_redial_open(const struct rpc_redial_config *cfg, struct rpc_redial **out, struct buf *why);
/* Ends the connection (on_down is called if it was up). */
void rpc_redial_close(struct rpc_redial *r);
bool rpc_redial_is_up(const struct rpc_redial *r);
/* Counts the connections. 0 while none is up. */
uint64_t rpc_redial_connection(const struct rpc_redial *r);
/* Takes m when OK. ERR_CLOSED, ERR_NOMEM. */
MUST_CHECK enum err rpc_redial_send(struct rpc_redial *r, uint64_t tag, nng_msg *m);

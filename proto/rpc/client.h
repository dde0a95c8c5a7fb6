/* RPC client: many calls in flight over one link, each completed by a callback. A link is a server of this process
 * (inproc.h) or a connection through libnng that is made again whenever it ends (redial.h). A request is sent once per
 * call of rpc_client_send; the caller may retry with the same id, which is idempotent.
 *
 * Threads: rpc_client_send from any thread, with no lock held that `done` or, over inproc, the server's handler takes.
 * `done` runs on one of the link's threads, on the thread that closes, or, over inproc, on the thread that replies: it
 * may run before rpc_client_send returns. It must only hand over (push to a queue, loop_post). */
#pragma once

#include "proto/base/buf.h"
#include "proto/rpc/transport/frame.h"

struct rpc_client;
struct rpc_dialer; /* dialer.h */
struct rpc_tls;    /* tls.h */

struct rpc_client_config {
    const char *url;           /* "inproc://pillarbox", "tcp://host:port", "ipc:///path" */
    uint32_t inflight_max;     /* calls; more fail with ERR_OVERLOAD. Default 4096 */
    const struct rpc_tls *tls; /* for tcp://, outlives the client; NULL: plain */
    bool between_nodes;        /* a storage node is the caller: it uses its own streams, and runs no thread of libnng */
    /* Such a client may use a dialer's thread and TLS, so that its connection needs no thread of its own. It connects
     * when it is used, and its calls wait for that. */
    struct rpc_dialer *dialer;
};

MUST_CHECK enum err rpc_client_open(const struct rpc_client_config *cfg, struct rpc_client **out, struct buf *why);
/* Fails what is outstanding with ERR_CLOSED (done is called, on this thread), waits for the callbacks. Nobody may send
 * any more. Over inproc the replies that the server still owes are thrown away when they come. */
void rpc_client_close(struct rpc_client *c);
/* True while the link to the node is up. */
bool rpc_client_connected(const struct rpc_client *c);
/* Names the connection that is up, since the next one may lead to another process. 0: none is. */
uint64_t rpc_client_connection(const struct rpc_client *c);
/* Of a client with a dialer: connects, or stays connected, as if it made a call. */
void rpc_client_use(struct rpc_client *c);

/* The received reply; owns the nng message. */
struct rpc_reply {
    struct rpc_head head;
    struct slice meta;
    struct slice attach;
    void *msg;
};
void rpc_reply_fini(struct rpc_reply *r);

struct rpc_call {
    /* set by the caller */
    struct rpc_head head; /* method, shard, account, request id, issue time, budget; lengths are filled in */
    struct slice meta;    /* copied by rpc_client_send */
    struct slice attach;  /* copied */
    uint32_t timeout_ms;
    void (*done)(struct rpc_call *c); /* exactly once after rpc_client_send returned OK */
    void *user;
    /* set before done */
    enum err status; /* transport: OK, ERR_TIMEOUT, ERR_CLOSED (link cut: the result is unknown), ERR_CORRUPT,
                      * ERR_UNAVAILABLE (a dialer could not connect); then reply.head.status is the method's */
    struct rpc_reply reply;
};

/* ERR_UNAVAILABLE (no link now: nothing is queued behind a dead link), ERR_OVERLOAD, ERR_LIMIT (frame too large),
 * ERR_NOMEM, ERR_CLOSED (closing): done will not be called. After ERR_TIMEOUT the request may still arrive and run;
 * over inproc it counts as in flight until its reply comes. */
MUST_CHECK enum err rpc_client_send(struct rpc_client *c, struct rpc_call *call);

/* Cancels a call. True: the call is the caller's again, and `done` will not be called. False: `done` was called or is
 * about to be. The request may still arrive and run, as after ERR_TIMEOUT. Slow (it looks through all calls in flight).
 * Any thread. */
MUST_CHECK bool rpc_client_cancel(struct rpc_client *c, const struct rpc_call *call);

/* Blocking convenience for ctl, tests and housekeeping threads (not for loops): waits for the link, sends and waits for
 * the reply, all within timeout_ms. Returns call->status, or the error of rpc_client_send. `done` and `user` are its
 * own. */
MUST_CHECK enum err rpc_client_call(struct rpc_client *c, struct rpc_call *call);

/* Receives change hints. on_link(up/down) tells when hints may have been missed. Both run on the transport's thread, or
 * within a process on the server's, and on_link maybe inside rpc_subscriber_open: they must not block. */
struct rpc_subscriber;
struct rpc_subscriber_config {
    const char *url;
    void *user;
    void (*on_hint)(void *user, const struct rpc_hint *h);
    void (*on_link)(void *user, bool up);
    const struct rpc_tls *tls; /* as above */
};
MUST_CHECK enum err rpc_subscriber_open(const struct rpc_subscriber_config *cfg, struct rpc_subscriber **out,
                                        struct buf *why);
void rpc_subscriber_close(struct rpc_subscriber *s);

/* A storage node's connections to other nodes, which all share one I/O thread. A connection is dialed when it is first
 * used, is made again whenever it ends (20 ms to 1 s between attempts), and is closed when it has long been unused.
 * Frames wait for the first attempt after such a sleep, and for no later one. Names are looked up by at most four more
 * threads. Failures of TLS are logged, at most once a second for each connection.
 *
 * Threads: every function from any thread, but nothing is closed from a callback. Callbacks run on the I/O thread. */
#pragma once

#include "proto/rpc/transport/stream.h"

struct rpc_dial;
struct rpc_dialer;

/* The pointers outlive the dialer. */
struct rpc_dialer_config {
    const struct rpc_tls *tls; /* for tcp; NULL: plain */
    const char *from;          /* rpc_socket_connect */
    size_t queued_bytes_max;   /* rpc_stream_limit */
    uint32_t silence_ms;       /* rpc_socket_set_user_timeout; 0: not that */
    uint32_t idle_ms;          /* a connection that is not used for so long is closed; 0: a minute */
};

/* ERR_NOMEM. */
MUST_CHECK enum err rpc_dialer_open(const struct rpc_dialer_config *cfg, struct rpc_dialer **out);
/* All its connections are closed. Waits for look-ups of names. NULL is fine. */
void rpc_dialer_close(struct rpc_dialer *all);

/* All but on_frame and on_down may be NULL. */
struct rpc_dial_ops {
    /* Makes the frame that each connection begins with. NULL: there is no memory, and the connection ends. */
    nng_msg *(*first)(void *user);
    void (*on_up)(void *user);
    void (*on_frame)(void *user, uint64_t tag, nng_msg *m);
    /* Frames may have been lost: the connection has ended (was_up), or the attempt that they waited for has failed. A
     * connection that falls asleep does not call this. */
    void (*on_down)(void *user, bool was_up);
};

enum rpc_dial_state {
    RPC_DIAL_ASLEEP, /* not in use, or without an address */
    RPC_DIAL_WAKING, /* the first attempt is under way */
    RPC_DIAL_UP,
    RPC_DIAL_DOWN,
};

/* It has no address yet. ERR_NOMEM. */
MUST_CHECK enum err rpc_dial_open(struct rpc_dialer *all, const struct rpc_dial_ops *ops, void *user,
                                  struct rpc_dial **out);
/* Ends the connection, and waits for the I/O thread. No callback runs afterwards. NULL is fine. */
void rpc_dial_close(struct rpc_dial *d);
/* Dials url from now on; nothing more is sent on the present connection. NULL: dials nothing, and drops the frames that
 * wait. The caller has checked url (rpc_socket_check). Does not wait. ERR_NOMEM. */
MUST_CHECK enum err rpc_dial_switch(struct rpc_dial *d, const char *url);
/* Counts as a use, as sending does, and as one that lasts so long. */
void rpc_dial_use(struct rpc_dial *d, uint32_t ms);
/* Takes m when OK. ERR_CLOSED (down, or no address), ERR_OVERLOAD, ERR_NOMEM. */
MUST_CHECK enum err rpc_dial_send(struct rpc_dial *d, uint64_t tag, nng_msg *m);
/* *out_since_ms (may be NULL): when it last came up, by the monotonic clock. */
enum rpc_dial_state rpc_dial_state(struct rpc_dial *d, uint64_t *out_since_ms);

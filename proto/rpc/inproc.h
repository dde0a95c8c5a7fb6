/* Calls within the process: a client finds the server of an inproc:// name here and runs the server's handler in its
 * own thread. The thread that replies completes the call. The frame is the same as on a wire, but no thread, queue or
 * socket lies in between.
 *
 * A name's port exists while a client or the server holds it, and is bound while a server listens. At most `contexts`
 * requests of a port are with the handler. Others wait in line, oldest first, and the thread whose reply made room runs
 * the next one. Each client bounds its part of the line (inflight_max), so the port never refuses.
 *
 * Threads: any. The handler and `done` run without the port's mutex and must only hand over. They may run inside of
 * inproc_port_run: `done` too, when the handler answers at once. */
#pragma once

#include "proto/base/list.h"
#include "proto/rpc/client.h"
#include "proto/rpc/server_internal.h"

struct inproc_port;

/* The memory is the caller's, and must stay from inproc_port_run until done. */
struct inproc_call {
    struct server_request r; /* first */
    struct list waiting;     /* for a context */
    struct inproc_port *port;
    /* The callee owns the reply. NULL: out of memory. */
    void (*done)(struct inproc_call *c, nng_msg *reply);
};

/* A reference to the name's port. ERR_NOMEM. */
MUST_CHECK enum err inproc_port_get(const char *url, struct inproc_port **out);
void inproc_port_put(struct inproc_port *p);

/* Calls may come from now on. ERR_EXISTS: the name has a server. */
MUST_CHECK enum err inproc_port_bind(struct inproc_port *p, struct rpc_server *srv);
/* Ends the calls: no new ones come, and it waits for the replies of the others. */
void inproc_port_unbind(struct inproc_port *p);
bool inproc_port_bound(const struct inproc_port *p);

/* Keeps the server alive until the call that follows has its reply, or until inproc_port_leave. False: there is no
 * server. */
MUST_CHECK bool inproc_port_enter(struct inproc_port *p);
void inproc_port_leave(struct inproc_port *p);
/* After inproc_port_enter. Takes m. */
void inproc_port_run(struct inproc_port *p, struct inproc_call *c, nng_msg *m);

/* Hints go to a port's subscribers by a call on the publishing thread. A subscriber's link is up while the port is
 * bound. */
struct inproc_subscriber {
    struct list node;
    const struct rpc_subscriber_config *cfg;
};
void inproc_port_subscribe(struct inproc_port *p, struct inproc_subscriber *s);
/* When it returns, no callback of s runs. */
void inproc_port_unsubscribe(struct inproc_port *p, struct inproc_subscriber *s);
void inproc_port_publish(struct inproc_port *p, const struct rpc_hint *h);

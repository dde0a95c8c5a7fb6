/* The threads of a frontend: N loops, each with an SO_REUSEPORT listener for every configured address, and the drain.
 *
 * Limits here: connections in all, connections per client IP (IPv6 by /64) over all listeners of the process but the
 * operators'; a refused connection gets proto's refusal line if it has one and is closed. Behind a balancer the client
 * is the one that the PROXY header names, and connections that wait for their header may take half of all places. */
#pragma once

#include "frontend/net/conn.h"
#include "frontend/net/loop.h"
#include "frontend/net/tls.h"

struct server;

struct listener_config {
    const char *address; /* "127.0.0.1:2143", "[::1]:2143", "*:2143" (both families) */
    const struct conn_proto *proto;
    void *user;              /* conn_user() */
    struct tls_context *tls; /* NULL: no TLS at all */
    bool implicit_tls;       /* handshake first (IMAPS, submissions, POP3S) */
    bool legacy_tls;         /* TLS from 1.0 on, with old ciphers: for a port that takes the same in clear */
    const char *refusal;     /* e.g. "* BYE too many connections\r\n", sent to connections over a limit; may be NULL */
    bool operators;          /* not counted by the limits, so that operators reach a flooded server */
    bool displaces;          /* At a limit, the longest idle connection is closed instead. `operators` implies this. */
    bool proxied;            /* for balancers only, which begin each connection with a PROXY header */
    bool optional;           /* an address that cannot be bound is left out, with a warning */
};

struct server_config {
    enum io_backend backend;
    unsigned threads;         /* 0 = one a CPU */
    unsigned connections_max; /* process-wide */
    unsigned connections_per_ip_max;
    unsigned fibers_max;     /* per loop */
    uint64_t handshake_ms;   /* TLS handshake limit */
    uint64_t write_stall_ms; /* a client that takes no byte for this long is evicted */
    size_t out_bytes_high;   /* conn_write blocks above it */
    uint64_t budget_bytes;   /* for all reservations, and output that waits for its client; 0: no limit */
    /* For proxied listeners. */
    uint64_t proxy_ms;                                                               /* the time for a header */
    bool (*is_balancer)(const void *balancers, const struct sockaddr_storage *peer); /* called on every loop */
    const void *balancers;
};

/* Whether listeners can stand beside each other: each address can be read, and none is another owner's as well, also by
 * "*" or 0.0.0.0. The kernel would share out the connections between the two. ERR_INVAL, with all reasons in why, a
 * line each. */
struct server_place {
    const char *owner; /* the key that names it */
    const char *address;
};
MUST_CHECK enum err server_places_check(const struct server_place *places, size_t n, struct buf *why);

/* Binds every listener before it returns (so that the caller can drop privileges or fail cleanly: the address and errno
 * are in why), starts the threads. */
MUST_CHECK enum err server_start(const struct server_config *cfg, const struct listener_config *listeners, size_t n,
                                 struct server **out_server, struct buf *why);
struct loop *server_loop(struct server *s, unsigned i);
/* Stops accepting, sends CONN_EVENT_DRAIN to every session, waits up to grace_ms for them to end, closes the rest.
 * Blocks; not from a loop thread. */
void server_drain(struct server *s, uint64_t grace_ms);
/* Stops the threads and frees. */
void server_stop(struct server *s);
/* The port of the i-th listener: the kernel's choice when the configured port was 0. */
uint16_t server_port(const struct server *s, unsigned listener);
/* Returns false for an optional listener whose address could not be bound. */
bool server_listens(const struct server *s, unsigned listener);
/* Current connections, for metrics and readiness. */
unsigned server_connections(const struct server *s);

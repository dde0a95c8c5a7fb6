#include "proto/base/thread.h"
#include "proto/rpc/server_internal.h"

#include <errno.h>
#include <stddef.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/base/clock.h"
#include "proto/base/list.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/metrics.h"
#include "proto/base/rng.h"
#include "proto/rpc/hint_filter.h"
#include "proto/rpc/transport/refusal.h"
#include "proto/rpc/transport/stream.h"

#define LISTENERS_MAX 24
/* Maximum number of hints that wait to be sent to one subscriber. Further hints are dropped. */
#define HINTS_QUEUED 1024
/* Maximum number of accounts that all subscribers together may register for hints. That many take about 100 MB. */
#define REGISTRATIONS_MAX 1000000
/* With each heartbeat, the node asks its subscribers to renew at most this many expiring registrations. */
#define RENEWALS_MAX (HINTS_QUEUED / 2)
#define ACCEPT_RETRY_MS 100
#define EVENTS_MAX 64
/* With TLS a peer that has not proved itself gets little time and room. */
#define GREETING_MS_DEFAULT 5000
#define GREETING_TICK_MS 500
#define UNIDENTIFIED_MAX 256

#define METRIC_CONNECTIONS(var, labels)                                                                                \
    METRIC_GAUGE_L(var, "pillarbox_rpc_connections",                                                                   \
                   "Number of RPC connections from other processes, by port and wire protocol. The protocol is `sp` "  \
                   "(that of the nng library) or `old`.",                                                              \
                   labels)
METRIC_CONNECTIONS(metric_calls_sp, "port=\"calls\",wire=\"sp\"");
METRIC_CONNECTIONS(metric_calls_old, "port=\"calls\",wire=\"old\"");
METRIC_CONNECTIONS(metric_hints_sp, "port=\"hints\",wire=\"sp\"");
METRIC_CONNECTIONS(metric_hints_old, "port=\"hints\",wire=\"old\"");

/* What the poller's events name. */
enum source_kind { SOURCE_PORT, SOURCE_PEER };

struct port {
    enum source_kind kind; /* first */
    int fd;                /* -1 until the socket has been created */
    char *url;
    bool pub;
    bool secure;
    bool local; /* a unix socket */
    bool for_group;
    enum rpc_caller unix_caller;
    struct rpc_refusal refusal;
    bool starved; /* Creating the socket or accepting failed for lack of a resource, and will be retried. */
};

/* An accepted connection. Freed by the I/O thread once it is closed and no request of it is with the handler. */
struct peer {
    enum source_kind kind; /* first */
    struct list node;
    struct stream_server *ss;
    struct rpc_stream *stream;
    struct port *port;
    struct rpc_peer who;     /* does not change after its greeting */
    uint64_t greet_until_ms; /* unidentified: no greeting inside TLS yet. 0: none. The I/O thread's. */
    bool pub;
    bool greeted;
    bool restricted; /* an MX frontend or a relay; known from its greeting on */
    bool closed;
    bool paused;
    bool corked; /* it has frames that wait for rpc_server_uncork, and is in stream_server.corked */
    struct peer *next_corked;
    uint32_t handled; /* requests with the handler, and others that keep it alive */
    uint32_t unsent;  /* replies not yet written */
    struct hint_subscriber subscriber;
};

struct stream_request {
    struct server_request r; /* first */
    struct peer *peer;
    uint64_t tag;
    size_t backtrace_bytes;
    uint8_t backtrace[RPC_BACKTRACE_BYTES_MAX];
};

struct stream_server {
    struct rpc_server *srv;
    struct rpc_poller poller;
    pthread_t io;
    bool running;
    struct port ports[LISTENERS_MAX];
    uint32_t n_ports;
    uint32_t n_unidentified; /* the I/O thread's */
    pthread_mutex_t mutex;   /* all below */
    struct list peers;
    struct hint_filter filter;
    uint32_t inflight; /* handled + unsent of all peers: at srv->contexts reading stops */
    uint32_t n_paused;
    bool stopping;
    bool corking;     /* from rpc_server_cork on, */
    pthread_t holder; /* by this thread */
    struct peer *corked;
};

/* --- back-pressure --- */

/* With the mutex held: takes the peers that may read again, and keeps each of them alive. */
static uint32_t paused_take(struct stream_server *ss, struct peer **out, uint32_t max)
{
    uint32_t n = 0;
    if (ss->n_paused == 0 || ss->inflight >= ss->srv->contexts) {
        return 0;
    }
    LIST_FOREACH (it, &ss->peers) {
        struct peer *p = LIST_ENTRY(it, struct peer, node);
        if (p->paused && n < max) {
            p->paused = false;
            p->handled++;
            ss->n_paused--;
            out[n++] = p;
        }
    }
    return n;
}

/* With the mutex held. */
static void peer_unuse(struct peer *p)
{
    p->handled--;
    if (p->closed && p->handled == 0) {
        rpc_poller_wake(&p->ss->poller);
    }
}

/* Ends with the mutex unlocked. */
static void unlock_and_resume(struct stream_server *ss)
{
    struct peer *p[16];
    uint32_t n = paused_take(ss, p, 16);
    (void)pthread_mutex_unlock(&ss->mutex);
    for (uint32_t i = 0; i < n; i++) {
        rpc_stream_resume(p[i]->stream);
    }
    if (n > 0) {
        (void)pthread_mutex_lock(&ss->mutex);
        for (uint32_t i = 0; i < n; i++) {
            peer_unuse(p[i]);
        }
        (void)pthread_mutex_unlock(&ss->mutex);
    }
}

/* --- many frames in one write --- */

/* With the mutex held. Whether the calling thread's next frame for this peer is to wait. */
static bool peer_holds(struct peer *p)
{
    struct stream_server *ss = p->ss;
    if (!ss->corking || !pthread_equal(ss->holder, pthread_self())) {
        return false;
    }
    if (!p->corked) {
        p->corked = true;
        p->handled++;
        p->next_corked = ss->corked;
        ss->corked = p;
    }
    return true;
}

void server_stream_cork(struct stream_server *ss)
{
    (void)pthread_mutex_lock(&ss->mutex);
    ss->corking = true;
    ss->holder = pthread_self();
    (void)pthread_mutex_unlock(&ss->mutex);
}

void server_stream_uncork(struct stream_server *ss)
{
    (void)pthread_mutex_lock(&ss->mutex);
    ss->corking = false;
    while (ss->corked != NULL) {
        struct peer *p = ss->corked;
        ss->corked = p->next_corked;
        p->corked = false;
        (void)pthread_mutex_unlock(&ss->mutex);
        rpc_stream_flush(p->stream);
        (void)pthread_mutex_lock(&ss->mutex);
        peer_unuse(p);
    }
    (void)pthread_mutex_unlock(&ss->mutex);
}

/* --- requests --- */

/* The reply may be the request's own message, which has the backtrace still. */
static bool reply_address(const struct stream_request *q, nng_msg *m)
{
    nng_msg_header_clear(m);
    return nng_msg_header_append(m, q->backtrace, q->backtrace_bytes) == 0;
}

static void request_send(struct server_request *r, nng_msg *m)
{
    struct stream_request *q = (struct stream_request *)r;
    struct peer *p = q->peer;
    struct stream_server *ss = p->ss;
    (void)pthread_mutex_lock(&ss->mutex);
    p->unsent++;
    bool holds = peer_holds(p);
    (void)pthread_mutex_unlock(&ss->mutex);
    bool sent = m != NULL && reply_address(q, m) &&
                (holds ? rpc_stream_send_corked : rpc_stream_send)(p->stream, q->tag, m, 0) == OK;
    if (!sent && m != NULL) {
        nng_msg_free(m);
    }
    mem_free(q);
    (void)pthread_mutex_lock(&ss->mutex);
    if (!sent) {
        p->unsent--;
        ss->inflight--;
    }
    peer_unuse(p);
    unlock_and_resume(ss);
}

static void peer_sent(void *user, uint32_t n)
{
    struct peer *p = user;
    struct stream_server *ss = p->ss;
    if (p->pub) {
        return;
    }
    (void)pthread_mutex_lock(&ss->mutex);
    p->unsent -= n;
    ss->inflight -= n;
    unlock_and_resume(ss);
}

static enum rpc_caller peer_caller(const struct peer *p)
{
    return p->port->local ? p->port->unix_caller : rpc_stream_peer(p->stream);
}

static void peer_frame(void *user, uint64_t tag, nng_msg *m)
{
    struct peer *p = user;
    struct stream_server *ss = p->ss;
    struct stream_request *q = p->pub ? NULL : mem_zalloc(sizeof(*q));
    if (q == NULL) {
        nng_msg_free(m); /* a subscriber sends nothing; without memory the caller's deadline passes */
        return;
    }
    q->r.req.server = ss->srv;
    q->r.req.caller = peer_caller(p);
    q->r.req.peer = &p->who;
    q->r.req.carries_large = rpc_stream_protocol(p->stream) != RPC_PROTOCOL_OLD;
    q->r.msg = m;
    q->r.send = request_send;
    q->peer = p;
    q->tag = tag;
    q->backtrace_bytes = nng_msg_header_len(m);
    memcpy(q->backtrace, nng_msg_header(m), q->backtrace_bytes);
    (void)pthread_mutex_lock(&ss->mutex);
    p->handled++;
    ss->inflight++;
    if (ss->inflight >= ss->srv->contexts && !p->paused) {
        p->paused = true;
        ss->n_paused++;
        rpc_stream_pause(p->stream);
    }
    (void)pthread_mutex_unlock(&ss->mutex);
    server_request_run(&q->r);
}

static void peer_known(void *user)
{
    struct peer *p = user;
    if (p->greet_until_ms != 0) {
        p->ss->n_unidentified--;
    }
    p->greet_until_ms = 0;
}

static struct metric *peer_metric(const struct peer *p)
{
    if (rpc_stream_protocol(p->stream) == RPC_PROTOCOL_OLD) {
        return p->pub ? &metric_hints_old : &metric_calls_old;
    }
    return p->pub ? &metric_hints_sp : &metric_calls_sp;
}

static void peer_greeted(void *user)
{
    struct peer *p = user;
    const enum rpc_caller caller = peer_caller(p);
    rpc_stream_subject(p->stream, p->who.subject, sizeof(p->who.subject));
    peer_known(p);
    metric_add(peer_metric(p), 1);
    (void)pthread_mutex_lock(&p->ss->mutex);
    p->greeted = true;
    p->restricted = caller == RPC_CALLER_MX || caller == RPC_CALLER_RELAY;
    if (p->pub && !p->restricted && p->ss->srv->cfg.filters_hints) {
        hint_filter_add(&p->ss->filter, &p->subscriber, rng_u64(rng_system()));
    }
    (void)pthread_mutex_unlock(&p->ss->mutex);
}

static const struct rpc_stream_ops peer_ops = {.on_open = peer_greeted, .on_frame = peer_frame, .on_sent = peer_sent};

/* --- the I/O thread --- */

/* If the peer has greeted, the caller must hold the mutex or be the only thread. */
static void peer_free(struct peer *p)
{
    hint_filter_remove(&p->ss->filter, &p->subscriber);
    if (p->greeted) {
        metric_add(peer_metric(p), -1);
    }
    rpc_stream_free(p->stream);
    mem_free(p);
}

/* Takes fd in any case. */
static void peer_new(struct stream_server *ss, int fd, struct port *port)
{
    struct peer *p = port->secure && ss->n_unidentified >= UNIDENTIFIED_MAX ? NULL : mem_zalloc(sizeof(*p));
    if (p == NULL) {
        rpc_socket_close(fd);
        return;
    }
    p->kind = SOURCE_PEER;
    p->ss = ss;
    p->port = port;
    p->pub = port->pub;
    rpc_peer_of_socket(fd, &p->who);
    if (rpc_stream_open(fd, &ss->poller, p, &peer_ops, p, &p->stream) != OK) {
        rpc_socket_close(fd);
        mem_free(p);
        return;
    }
    rpc_stream_offer(p->stream, (struct rpc_wire){port->pub ? RPC_PROTOCOL_PUB : RPC_PROTOCOL_REP, port->local});
    if (port->secure) {
        if (rpc_stream_secure(p->stream, ss->srv->cfg.tls, true) != OK) {
            peer_free(p);
            return;
        }
        uint32_t ms = ss->srv->cfg.greeting_ms;
        if (ms == 0) {
            ms = GREETING_MS_DEFAULT;
        }
        p->greet_until_ms = clock_mono_ms(clock_system()) + ms;
        ss->n_unidentified++;
    }
    (void)pthread_mutex_lock(&ss->mutex);
    list_push_back(&ss->peers, &p->node);
    (void)pthread_mutex_unlock(&ss->mutex);
}

/* Accepts all that wait: the event comes only once. */
static void port_accept(struct stream_server *ss, struct port *port)
{
    for (;;) {
        int fd, error = rpc_socket_accept(port->fd, &fd);
        if (error == ECONNABORTED || error == EINTR) {
            continue;
        }
        if (error != 0) {
            port->starved = error != EAGAIN;
            return;
        }
        peer_new(ss, fd, port);
    }
}

/* Frees the peers that are done, and lets others read when that made room. */
static void peers_reap(struct stream_server *ss)
{
    (void)pthread_mutex_lock(&ss->mutex);
    LIST_FOREACH_SAFE (it, &ss->peers) {
        struct peer *p = LIST_ENTRY(it, struct peer, node);
        if (!p->closed || p->handled > 0) {
            continue;
        }
        list_remove(&p->node);
        ss->inflight -= p->unsent;
        if (p->paused) {
            ss->n_paused--;
        }
        peer_free(p);
    }
    unlock_and_resume(ss);
}

static void peer_run(struct peer *p, struct rpc_poll_event event)
{
    struct stream_server *ss = p->ss;
    if (rpc_stream_run(p->stream, event)) {
        return;
    }
    const char *why = rpc_stream_tls_failure(p->stream);
    if (why == NULL) {
        why = rpc_stream_violation(p->stream);
    }
    if (why != NULL && !p->closed) {
        rpc_refusal_log(&p->port->refusal, "rpc.refused", p->port->url, p->who.address, why);
    }
    peer_known(p); /* the limit for unidentified peers is over */
    (void)pthread_mutex_lock(&ss->mutex);
    p->closed = true;
    (void)pthread_mutex_unlock(&ss->mutex);
}

/* The shutdown makes an event, which ends the connection. */
static void unidentified_expire(struct stream_server *ss)
{
    if (ss->n_unidentified == 0) {
        return;
    }
    uint64_t now = clock_mono_ms(clock_system());
    (void)pthread_mutex_lock(&ss->mutex);
    LIST_FOREACH (it, &ss->peers) {
        struct peer *p = LIST_ENTRY(it, struct peer, node);
        if (p->greet_until_ms != 0 && p->greet_until_ms <= now) {
            rpc_stream_shut(p->stream);
        }
    }
    (void)pthread_mutex_unlock(&ss->mutex);
}

/* Creates the port's socket. Returns 0 or an errno. */
static int port_open(struct stream_server *ss, struct port *port)
{
    int fd;
    int error = rpc_socket_listen(port->url, &fd);
    if (error != 0) {
        return error;
    }
    if (port->for_group && chmod(port->url + strlen(IPC_SCHEME), 0660) != 0) {
        error = errno;
    } else {
        error = rpc_poller_add(&ss->poller, fd, port);
    }
    if (error != 0) {
        rpc_socket_close(fd);
        return error;
    }
    port->fd = fd;
    return 0;
}

static bool ports_retry(struct stream_server *ss)
{
    bool starved = false;
    for (struct port *port = ss->ports; port < ss->ports + ss->n_ports; port++) {
        if (port->starved && (port->fd >= 0 || port_open(ss, port) == 0)) {
            port_accept(ss, port);
        }
        starved = starved || port->starved;
    }
    return starved;
}

static bool io_done(struct stream_server *ss)
{
    (void)pthread_mutex_lock(&ss->mutex);
    bool done = ss->stopping;
    (void)pthread_mutex_unlock(&ss->mutex);
    return done;
}

/* How long the thread may sleep when nothing happens. */
static int io_wait_ms(const struct stream_server *ss, bool starved)
{
    if (starved) {
        return ACCEPT_RETRY_MS;
    }
    if (ss->n_unidentified > 0) {
        return GREETING_TICK_MS;
    }
    return -1;
}

static void *io_main(void *arg)
{
    struct stream_server *ss = arg;
    struct rpc_poll_event ev[EVENTS_MAX];
    bool starved = ports_retry(ss);
    while (!io_done(ss)) {
        int n = rpc_poller_wait(&ss->poller, ev, EVENTS_MAX, io_wait_ms(ss, starved));
        for (int i = 0; i < n; i++) {
            if (ev[i].source == NULL) {
                continue;
            }
            if (*(enum source_kind *)ev[i].source == SOURCE_PORT) {
                port_accept(ss, ev[i].source);
            } else {
                peer_run(ev[i].source, ev[i]);
            }
        }
        unidentified_expire(ss);
        starved = ports_retry(ss);
        peers_reap(ss);
    }
    return NULL;
}

/* --- life --- */

static int streams_open(struct rpc_server *srv)
{
    struct stream_server *ss = mem_zalloc(sizeof(*ss));
    if (ss == NULL) {
        return ENOMEM;
    }
    ss->srv = srv;
    list_init(&ss->peers);
    hint_filter_init(&ss->filter, REGISTRATIONS_MAX);
    int error = rpc_poller_open(&ss->poller);
    if (error != 0) {
        mem_free(ss);
        return error;
    }
    (void)pthread_mutex_init(&ss->mutex, NULL);
    metric_register(&metric_calls_sp);
    metric_register(&metric_calls_old);
    metric_register(&metric_hints_sp);
    metric_register(&metric_hints_old);
    srv->streams = ss;
    return 0;
}

int server_stream_listen(struct rpc_server *srv, struct server_listener listener)
{
    int error;
    if (srv->streams == NULL && (error = streams_open(srv)) != 0) {
        return error;
    }
    struct stream_server *ss = srv->streams;
    if (ss->n_ports == LISTENERS_MAX) {
        return EINVAL;
    }
    struct port *port = &ss->ports[ss->n_ports];
    *port = (struct port){.kind = SOURCE_PORT,
                          .fd = -1,
                          .url = mem_strdup(listener.url),
                          .pub = listener.pub,
                          .secure = srv->cfg.tls != NULL && rpc_url_is_tcp(listener.url),
                          .local = !rpc_url_is_tcp(listener.url),
                          .for_group = listener.for_group,
                          .unix_caller = listener.unix_caller};
    if (port->url == NULL) {
        return ENOMEM;
    }
    ss->n_ports++;
    error = port_open(ss, port);
    if (!port->local || (error != ENOSPC && error != EDQUOT)) {
        return error;
    }
    log_warn("rpc.socket_delayed", "the disk is too full for a socket; it will be created when space is available",
             LOG_STR("url", port->url));
    port->starved = true;
    return 0;
}

int server_stream_start(struct rpc_server *srv)
{
    struct stream_server *ss = srv->streams;
    if (ss == NULL) {
        return 0;
    }
    ss->running = thread_create("pb-rpc-server", io_main, ss, &ss->io) == OK;
    return ss->running ? 0 : EAGAIN;
}

static void hint_send(struct peer *peer, const struct rpc_hint *h)
{
    nng_msg *m = NULL;
    if (nng_msg_alloc(&m, RPC_HINT_BYTES) != 0) {
        return;
    }
    rpc_hint_encode(h, nng_msg_body(m));
    if ((peer_holds(peer) ? rpc_stream_send_corked : rpc_stream_send)(peer->stream, 0, m, HINTS_QUEUED) != OK) {
        nng_msg_free(m);
    }
}

static void renewals_request(struct stream_server *ss)
{
    const uint64_t now_ms = clock_mono_ms(clock_system());
    for (unsigned i = 0; i < RENEWALS_MAX; i++) {
        struct rpc_hint h;
        struct hint_subscriber *s = hint_filter_expire(&ss->filter, now_ms, &h);
        if (s == NULL) {
            return;
        }
        struct peer *peer = LIST_ENTRY(s, struct peer, subscriber);
        if (!peer->closed) {
            hint_send(peer, &h);
        }
    }
}

void server_stream_watch(struct stream_server *ss, uint64_t token, const uint64_t *accounts, size_t n)
{
    (void)pthread_mutex_lock(&ss->mutex);
    hint_filter_watch(&ss->filter, token, accounts, n, clock_mono_ms(clock_system()));
    (void)pthread_mutex_unlock(&ss->mutex);
}

/* MX frontends and restricted relays watch no mailbox. They get only the node's heartbeat, which counts no hints. */
void server_stream_publish(struct rpc_server *srv, const struct rpc_hint *h)
{
    struct stream_server *ss = srv->streams;
    (void)pthread_mutex_lock(&ss->mutex);
    if (h->shard.v == RPC_HINT_SHARD_ALL) {
        renewals_request(ss);
    }
    LIST_FOREACH (it, &ss->peers) {
        struct peer *peer = LIST_ENTRY(it, struct peer, node);
        struct rpc_hint passed;
        if (!peer->pub || !peer->greeted || peer->closed) {
            continue;
        }
        if (peer->restricted && h->shard.v == RPC_HINT_SHARD_ALL) {
            hint_send(peer, &(struct rpc_hint){.shard = h->shard, .epoch = h->epoch});
        } else if (!peer->restricted && hint_filter_pass(&ss->filter, &peer->subscriber, h, &passed)) {
            hint_send(peer, &passed);
        }
    }
    (void)pthread_mutex_unlock(&ss->mutex);
}

bool server_stream_sending(struct rpc_server *srv)
{
    struct stream_server *ss = srv->streams;
    bool sending = false;
    if (ss == NULL) {
        return false;
    }
    (void)pthread_mutex_lock(&ss->mutex);
    LIST_FOREACH (it, &ss->peers) {
        struct peer *p = LIST_ENTRY(it, struct peer, node);
        sending = sending || (!p->closed && rpc_stream_sending(p->stream));
    }
    (void)pthread_mutex_unlock(&ss->mutex);
    return sending;
}

/* Called when no request is with the handler any more. */
void server_stream_close(struct rpc_server *srv)
{
    struct stream_server *ss = srv->streams;
    if (ss == NULL) {
        return;
    }
    (void)pthread_mutex_lock(&ss->mutex);
    ss->stopping = true;
    (void)pthread_mutex_unlock(&ss->mutex);
    rpc_poller_wake(&ss->poller);
    if (ss->running) {
        (void)pthread_join(ss->io, NULL);
    }
    LIST_FOREACH_SAFE (it, &ss->peers) {
        peer_free(LIST_ENTRY(it, struct peer, node));
    }
    for (uint32_t i = 0; i < ss->n_ports; i++) {
        if (ss->ports[i].fd >= 0) {
            rpc_socket_close(ss->ports[i].fd);
        }
        mem_free(ss->ports[i].url);
    }
    hint_filter_fini(&ss->filter);
    rpc_poller_close(&ss->poller);
    (void)pthread_mutex_destroy(&ss->mutex);
    mem_free(ss);
    srv->streams = NULL;
}

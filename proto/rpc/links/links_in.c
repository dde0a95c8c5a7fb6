/* The links that we accept, with one I/O thread for all connections. */
#include <errno.h>
#include <string.h>

#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/base/thread.h"
#include "proto/rpc/links/links_internal.h"

#define UNIDENTIFIED_MAX 128 /* each node that has said hello has room for its two connections besides */
#define EVENTS_MAX 64
#define ACCEPT_RETRY_MS 100
#define HELLO_TICK_MS 500
#define IP_TICK_MS 200
/* How long an epoch counts after its connection: longer than a dead connection can still deliver. */
#define EPOCH_KEEP_MS 60000
#define FRAME_COST 128 /* of a frame, besides its bytes */

/* Freed at the end of a round of events, once it is closed. */
struct links_accepted {
    struct list node;
    struct rpc_links *links;
    struct rpc_stream *stream;
    struct links_node *peer; /* NULL: unidentified, no hello yet */
    enum rpc_lane lane;
    struct rpc_ip ip;
    uint64_t hello_until_ms;
    bool resumes; /* the process that dialed it had dialed the one before */
    bool closed;
};

static void sender_notify(const struct links_accepted *a, bool resumed)
{
    const struct rpc_links *l = a->links;
    if (a->lane == RPC_LANE_CONTROL && l->cfg.on_sender != NULL && !__atomic_load_n(&l->stopping, __ATOMIC_ACQUIRE)) {
        l->cfg.on_sender(l->cfg.user, (struct node_id){__atomic_load_n(&a->peer->id, __ATOMIC_ACQUIRE)}, resumed);
    }
}

/* Nothing of it is delivered any more. */
static void accepted_close(struct links_accepted *a)
{
    struct rpc_links *l = a->links;
    if (a->closed) {
        return;
    }
    a->closed = true;
    l->n_closed++;
    rpc_stream_shut(a->stream);
    if (a->peer == NULL) {
        l->n_unidentified--;
        return;
    }
    struct rpc_links_in *in = &a->peer->in[a->lane];
    (void)pthread_mutex_lock(&l->mutex);
    const bool is_newest = in->conn == a;
    if (is_newest) {
        in->conn = NULL;
        in->paused = false;
        in->forget_ms = clock_mono_ms(clock_system()) + EPOCH_KEEP_MS;
    }
    (void)pthread_mutex_unlock(&l->mutex);
    if (is_newest) {
        sender_notify(a, false);
    }
}

static void accepted_refuse(struct links_accepted *a, const char *why)
{
    rpc_refusal_log(&a->links->refusal, "links.refused", a->links->cfg.listen_url, a->ip.text, why);
    accepted_close(a);
}

/* --- the hello --- */

/* With the mutex held: the epoch that a new connection must exceed; 0: any will do. */
static uint64_t epoch_held(const struct rpc_links_in *in)
{
    if (in->conn != NULL || clock_mono_ms(clock_system()) < in->forget_ms) {
        return in->epoch;
    }
    return 0;
}

/* With the mutex held: the reason to refuse, or NULL. Only the newest hello of both lanes has the right address. An
 * older one may have waited in a queue while the node moved. */
static const char *dial_back(const struct rpc_hello *h, struct links_node *n)
{
    char url[RPC_HELLO_ADDRESS_BYTES_MAX + 1];
    if (n->told || h->address.n == 0 || h->epoch < epoch_held(&n->in[RPC_LANE_CONTROL]) ||
        h->epoch < epoch_held(&n->in[RPC_LANE_BULK])) {
        return NULL;
    }
    memcpy(url, h->address.p, h->address.n);
    url[h->address.n] = '\0';
    if (!links_address_ok(url)) {
        return "the address in the hello message is invalid";
    }
    if (links_dial(n, url) != OK) {
        return "not enough memory to connect back to the peer";
    }
    return NULL;
}

/* With the mutex held: the reason to refuse, or NULL. out_old is the connection that this one ends. */
static const char *hello_accept(struct links_accepted *a, const struct rpc_hello *h, struct links_accepted **out_old)
{
    struct links_node *n;
    enum err e = links_find_or_add(a->links, h->from, &n);
    if (e == ERR_LIMIT) {
        return "too many nodes";
    }
    if (e != OK) {
        return "out of memory";
    }
    struct rpc_links_in *in = &n->in[h->lane];
    if (h->epoch <= epoch_held(in)) {
        return "the node has a newer connection";
    }
    const char *why = dial_back(h, n);
    if (why != NULL) {
        return why;
    }
    if (h->lane == RPC_LANE_CONTROL) {
        links_ip_set(n, &a->ip);
        rpc_dial_use(n->out[RPC_LANE_CONTROL].dial, 0); /* what comes will need answers */
    }
    *out_old = in->conn;
    a->resumes = h->epoch >> LINKS_EPOCH_SHIFT == in->epoch >> LINKS_EPOCH_SHIFT;
    in->conn = a;
    in->epoch = h->epoch;
    in->paused = in->unreleased + RPC_LINKS_FRAME_BYTES_MAX + FRAME_COST > LINKS_WINDOW_BYTES;
    if (in->paused) {
        rpc_stream_pause(a->stream);
    }
    a->peer = n;
    a->lane = (enum rpc_lane)h->lane;
    return NULL;
}

/* NULL when the peer may send frames from now on, else what is wrong. */
static const char *hello_check(struct links_accepted *a, struct slice bytes, struct links_accepted **out_old)
{
    struct rpc_links *l = a->links;
    struct rpc_hello h;
    enum err e = rpc_hello_decode(bytes, &h);
    if (e == ERR_UNSUPPORTED) {
        return "the peer's hello message is of another version";
    }
    if (e != OK) {
        return "the first message is not a valid hello";
    }
    if (!u128_eq(&h.cluster, &l->cfg.cluster)) {
        return "a node of another cluster";
    }
    if (h.to.v != l->cfg.self.v) {
        return "the peer expected to reach a different node";
    }
    if (h.from.v == l->cfg.self.v) {
        return "the peer has this node's own id";
    }
    (void)pthread_mutex_lock(&l->mutex);
    const char *why = hello_accept(a, &h, out_old);
    (void)pthread_mutex_unlock(&l->mutex);
    return why;
}

static void hello_run(struct links_accepted *a, struct slice bytes)
{
    struct links_accepted *old = NULL;
    const char *why = hello_check(a, bytes, &old);
    if (why != NULL) {
        accepted_refuse(a, why);
        return;
    }
    a->links->n_unidentified--;
    if (old != NULL) {
        accepted_close(old);
    }
    sender_notify(a, a->resumes);
}

/* --- frames --- */

static struct rpc_links_frame *frame_make(struct links_accepted *a, nng_msg *m)
{
    struct rpc_links_frame *f = mem_zalloc(sizeof(*f));
    if (f == NULL) {
        return NULL;
    }
    f->from.v = __atomic_load_n(&a->peer->id, __ATOMIC_ACQUIRE);
    f->lane = a->lane;
    f->bytes = slice_make(nng_msg_body(m), nng_msg_len(m));
    f->links = a->links;
    f->in = &a->peer->in[a->lane];
    f->msg = m;
    return f;
}

/* If there is no memory for a frame, its connection ends, since later frames must not overtake it. */
static void frame_run(struct links_accepted *a, nng_msg *m)
{
    struct rpc_links *l = a->links;
    if (nng_msg_len(m) > RPC_LINKS_FRAME_BYTES_MAX) {
        nng_msg_free(m);
        accepted_refuse(a, "the peer sent a frame that is too long");
        return;
    }
    struct rpc_links_frame *f = frame_make(a, m);
    if (f == NULL) {
        nng_msg_free(m);
        accepted_refuse(a, "out of memory");
        return;
    }
    struct rpc_links_in *in = f->in;
    (void)pthread_mutex_lock(&l->mutex);
    in->unreleased += f->bytes.n + FRAME_COST;
    if (!in->paused && in->unreleased + RPC_LINKS_FRAME_BYTES_MAX + FRAME_COST > LINKS_WINDOW_BYTES) {
        in->paused = true;
        rpc_stream_pause(a->stream);
    }
    (void)pthread_mutex_unlock(&l->mutex);
    l->cfg.on_frame(l->cfg.user, f);
}

void rpc_links_release(struct rpc_links_frame *f)
{
    struct rpc_links *l = f->links;
    struct rpc_links_in *in = f->in;
    (void)pthread_mutex_lock(&l->mutex);
    ASSERT(in->unreleased >= f->bytes.n + FRAME_COST);
    in->unreleased -= f->bytes.n + FRAME_COST;
    if (in->paused && in->unreleased + RPC_LINKS_FRAME_BYTES_MAX + FRAME_COST <= LINKS_WINDOW_BYTES) {
        in->paused = false;
        rpc_stream_resume(in->conn->stream);
    }
    (void)pthread_mutex_unlock(&l->mutex);
    nng_msg_free(f->msg);
    mem_free(f);
}

static void accepted_frame(void *user, uint64_t tag, nng_msg *m)
{
    struct links_accepted *a = user;
    (void)tag;
    if (a->closed) {
        nng_msg_free(m);
    } else if (a->peer == NULL) {
        hello_run(a, slice_make(nng_msg_body(m), nng_msg_len(m)));
        nng_msg_free(m);
    } else {
        frame_run(a, m);
    }
}

static const struct rpc_stream_ops accepted_ops = {.on_frame = accepted_frame};

/* --- accepting --- */

/* When all places are taken the unidentified connection that has waited longest gives way. */
static void place_make(struct rpc_links *l)
{
    LIST_FOREACH (it, &l->accepted) {
        struct links_accepted *a = LIST_ENTRY(it, struct links_accepted, node);
        if (a->peer == NULL && !a->closed) {
            accepted_refuse(a, "too many connections");
            return;
        }
    }
}

/* Takes fd in any case. */
static void accepted_new(struct rpc_links *l, int fd)
{
    if (l->n_unidentified + l->n_closed >= UNIDENTIFIED_MAX) {
        place_make(l);
        rpc_socket_close(fd); /* the place is free after this round */
        return;
    }
    struct links_accepted *a = mem_zalloc(sizeof(*a));
    if (a == NULL || rpc_stream_open(fd, &l->poller, a, &accepted_ops, a, &a->stream) != OK) {
        rpc_socket_close(fd);
        mem_free(a);
        return;
    }
    if (l->cfg.tls != NULL && rpc_url_is_tcp(l->cfg.listen_url) &&
        rpc_stream_secure(a->stream, l->cfg.tls, true) != OK) {
        rpc_stream_free(a->stream);
        mem_free(a);
        return;
    }
    rpc_socket_set_user_timeout(fd, l->cfg.silence_ms);
    a->links = l;
    a->ip = rpc_ip_of_peer(fd);
    a->hello_until_ms = clock_mono_ms(clock_system()) + l->cfg.silence_ms;
    list_push_back(&l->accepted, &a->node);
    l->n_unidentified++;
}

/* Accepts all that wait: the event comes only once. */
static void port_accept(struct rpc_links *l)
{
    for (;;) {
        int fd, error = rpc_socket_accept(l->listen_fd, &fd);
        if (error == ECONNABORTED || error == EINTR) {
            continue;
        }
        if (error != 0) {
            l->starved = error != EAGAIN;
            return;
        }
        accepted_new(l, fd);
    }
}

static void accepted_run(struct links_accepted *a, struct rpc_poll_event event)
{
    if (a->closed || rpc_stream_run(a->stream, event)) {
        return;
    }
    const char *why = rpc_stream_tls_failure(a->stream);
    if (why != NULL && !a->closed) {
        accepted_refuse(a, why);
    }
    accepted_close(a);
}

static void unidentified_expire(struct rpc_links *l)
{
    if (l->n_unidentified == 0) {
        return;
    }
    uint64_t now = clock_mono_ms(clock_system());
    LIST_FOREACH (it, &l->accepted) {
        struct links_accepted *a = LIST_ENTRY(it, struct links_accepted, node);
        if (!a->closed && a->peer == NULL && a->hello_until_ms <= now) {
            accepted_refuse(a, "no hello message arrived in time");
        }
    }
}

static void accepted_reap(struct rpc_links *l, bool all)
{
    if (!all && l->n_closed == 0) {
        return;
    }
    LIST_FOREACH_SAFE (it, &l->accepted) {
        struct links_accepted *a = LIST_ENTRY(it, struct links_accepted, node);
        if (all) {
            accepted_close(a);
        }
        if (a->closed) {
            list_remove(&a->node);
            rpc_stream_free(a->stream);
            mem_free(a);
            l->n_closed--;
        }
    }
}

/* How long the thread may sleep when nothing happens. */
static int io_wait_ms(const struct rpc_links *l, bool ips)
{
    if (l->starved) {
        return ACCEPT_RETRY_MS;
    }
    if (ips) {
        return IP_TICK_MS;
    }
    if (l->n_unidentified > 0) {
        return HELLO_TICK_MS;
    }
    return -1;
}

static void *io_main(void *arg)
{
    struct rpc_links *l = arg;
    struct rpc_poll_event ev[EVENTS_MAX];
    uint64_t tick_ms = 0;
    bool ips = false;
    while (!__atomic_load_n(&l->stopping, __ATOMIC_ACQUIRE)) {
        int n = rpc_poller_wait(&l->poller, ev, EVENTS_MAX, io_wait_ms(l, ips));
        for (int i = 0; i < n; i++) {
            if (ev[i].source != NULL && ev[i].source != l) {
                accepted_run(ev[i].source, ev[i]);
            } else if (ev[i].source == l) {
                port_accept(l);
            }
        }
        if (l->starved) {
            port_accept(l);
        }
        ips = true; /* whatever came may have changed that */
        if (clock_mono_ms(clock_system()) >= tick_ms) {
            tick_ms = clock_mono_ms(clock_system()) + IP_TICK_MS;
            ips = links_ip_tick(l);
        }
        unidentified_expire(l);
        accepted_reap(l, false);
    }
    accepted_reap(l, true);
    return NULL;
}

/* --- life --- */

int links_in_start(struct rpc_links *l)
{
    int error = rpc_poller_open(&l->poller);
    if (error != 0) {
        l->poller = (struct rpc_poller){-1, -1}; /* it has closed the descriptor */
        return error;
    }
    if ((error = rpc_socket_listen(l->cfg.listen_url, &l->listen_fd)) != 0 ||
        (error = rpc_poller_add(&l->poller, l->listen_fd, l)) != 0) {
        return error;
    }
    if (thread_create("pb-peers", io_main, l, &l->io) != OK) {
        return EAGAIN;
    }
    l->io_running = true;
    return 0;
}

void links_in_stop(struct rpc_links *l)
{
    if (l->io_running) {
        rpc_poller_wake(&l->poller);
        (void)pthread_join(l->io, NULL);
        l->io_running = false;
    }
    if (l->listen_fd >= 0) {
        rpc_socket_close(l->listen_fd);
        l->listen_fd = -1;
    }
    rpc_poller_close(&l->poller);
    l->poller = (struct rpc_poller){-1, -1};
}

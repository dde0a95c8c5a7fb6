/* Accepting, limits and the end of connections: all of it on the loop's own thread. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "frontend/net/client_files.h"
#include "frontend/net/net_metrics.h"
#include "frontend/net/peer.h"
#include "frontend/net/server_internal.h"
#include "proto/base/log.h"
#include "proto/base/outage.h"
#include "proto/base/clock.h"

#define RETRY_MS 100
#define OPERATORS_MAX 64
#define OPERATORS_LOOP_MIN 4 /* A loop can close only its own connections, so it may always have this many. */

static bool out_of_resources(int error)
{
    return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
}

static void log_rarely(struct server *s, uint64_t now_ms, int error)
{
    if (!net_log_due(&s->accept_logged_ms, now_ms)) {
        return;
    }
    log_error("net.accept", "connections cannot be accepted", LOG_I64("errno", error), LOG_STR("text", strerror(error)),
              LOG_STR("remedy", out_of_resources(error) ? "raise the limit of open files or of memory" : ""));
}

/* --- limits --- */

/* A place among at most max (0: any number). */
static enum err place_take(unsigned *taken, unsigned max)
{
    if (__atomic_add_fetch(taken, 1, __ATOMIC_RELAXED) <= max || max == 0) {
        return OK;
    }
    (void)__atomic_sub_fetch(taken, 1, __ATOMIC_RELAXED);
    return ERR_LIMIT;
}

/* peer is NULL while a PROXY header is awaited. A connection whose address is not known counts for no address. */
static enum err peer_enter(struct server *s, const struct sockaddr_storage *peer)
{
    if (peer == NULL) {
        return place_take(&s->pending, (s->cfg.connections_max + 1) / 2);
    }
    if (peer->ss_family == AF_UNSPEC) {
        return OK;
    }
    return ip_limit_enter(s->ip_limit, peer);
}

static void peer_leave(struct server *s, const struct sockaddr_storage *peer)
{
    if (peer == NULL) {
        (void)__atomic_sub_fetch(&s->pending, 1, __ATOMIC_RELAXED);
    } else if (peer->ss_family != AF_UNSPEC) {
        ip_limit_leave(s->ip_limit, peer);
    }
}

enum err server_accept_moved(void *owner, const struct sockaddr_storage *from, const struct sockaddr_storage *to)
{
    if (from != NULL && ip_limit_same(from, to)) {
        return OK;
    }
    TRY(peer_enter(owner, to));
    peer_leave(owner, from);
    return OK;
}

static void limit_reached(const struct server *s)
{
    static uint64_t logged_ms;
    outage_note(OUTAGE_CONNECTIONS);
    if (net_log_due(&logged_ms, clock_mono_ms(clock_system()))) {
        log_warn("net.connections_max", "the limit of connections from clients is reached, so new clients are refused",
                 LOG_U64("connections_max", s->cfg.connections_max));
    }
}

static enum err file_and_peer_enter(struct server *s, const struct sockaddr_storage *peer)
{
    if (!client_files_take(CLIENT_FILE_CONNECTION)) {
        outage_note(OUTAGE_FILES);
        log_rarely(s, clock_mono_ms(clock_system()), EMFILE);
        return ERR_LIMIT;
    }
    enum err e = peer_enter(s, peer);
    if (e != OK) {
        client_files_release();
    }
    return e;
}

static enum err place_take_limited(struct server *s, const struct sockaddr_storage *peer)
{
    if (place_take(&s->limited, s->cfg.connections_max) != OK) {
        limit_reached(s);
        return ERR_LIMIT;
    }
    enum err e = file_and_peer_enter(s, peer);
    if (e != OK) {
        (void)__atomic_sub_fetch(&s->limited, 1, __ATOMIC_RELAXED);
    }
    return e;
}

/* --- making room, so that idle connections cannot keep health checks out --- */

/* Returns whichever of the two can be displaced and has been idle longer. `idlest` may be NULL. */
static struct conn *idler_of(struct conn *idlest, struct conn *c)
{
    if (c->displaced || !conn_awaits_client(c) || (idlest != NULL && idlest->active_ms <= c->active_ms)) {
        return idlest;
    }
    return c;
}

/* Closes an idle connection if the operators' limit is reached. ERR_LIMIT: none of this loop's connections is idle. */
static enum err operators_make_room(struct server_loop *sl)
{
    struct conn *idlest = NULL;
    unsigned own = 0;
    if (__atomic_load_n(&sl->server->operators, __ATOMIC_RELAXED) < OPERATORS_MAX) {
        return OK;
    }
    LIST_FOREACH_SAFE (n, &sl->displaceable) {
        struct conn *c = LIST_ENTRY(n, struct conn, node);
        if (c->env->operators && !c->displaced) {
            own++;
            idlest = idler_of(idlest, c);
        }
    }
    if (own < OPERATORS_LOOP_MIN) {
        return OK;
    }
    if (idlest == NULL) {
        return ERR_LIMIT;
    }
    conn_displace(idlest);
    return OK;
}

static bool counts_for_peer(const struct conn *c, const struct sockaddr_storage *peer)
{
    const struct sockaddr_storage *own = conn_peer_counted(c);
    if (own == NULL || peer == NULL) {
        return own == peer;
    }
    return ip_limit_same(own, peer);
}

/* If the peer is at its own limit, only one of its own connections can make room. */
static void clients_make_room(struct server_loop *sl, const struct sockaddr_storage *peer)
{
    struct server *s = sl->server;
    struct conn *idlest = NULL;
    const bool peer_fits = peer_enter(s, peer) == OK;
    if (peer_fits) {
        peer_leave(s, peer);
    }
    if (peer_fits &&
        (s->cfg.connections_max == 0 || __atomic_load_n(&s->limited, __ATOMIC_RELAXED) < s->cfg.connections_max)) {
        return;
    }
    LIST_FOREACH_SAFE (n, &sl->displaceable) {
        struct conn *c = LIST_ENTRY(n, struct conn, node);
        if (!c->env->operators && (peer_fits || counts_for_peer(c, peer))) {
            idlest = idler_of(idlest, c);
        }
    }
    if (idlest != NULL) {
        conn_displace(idlest);
    }
}

/* --- entering and leaving --- */

static enum err accept_enter(struct server_loop *sl, const struct conn_env *env, const struct sockaddr_storage *peer)
{
    struct server *s = sl->server;
    if (env->operators) {
        TRY(operators_make_room(sl));
        (void)__atomic_add_fetch(&s->operators, 1, __ATOMIC_RELAXED);
    } else {
        if (env->displaces) {
            clients_make_room(sl, peer);
        }
        TRY(place_take_limited(s, peer));
    }
    (void)__atomic_add_fetch(&s->connections, 1, __ATOMIC_RELAXED);
    return OK;
}

void server_accept_vacated(void *owner, const struct conn_env *env, const struct sockaddr_storage *peer)
{
    struct server *s = owner;
    if (env->operators) {
        (void)__atomic_sub_fetch(&s->operators, 1, __ATOMIC_RELAXED);
    } else {
        peer_leave(s, peer);
        client_files_release();
        (void)__atomic_sub_fetch(&s->limited, 1, __ATOMIC_RELAXED);
    }
}

void server_accept_released(void *owner)
{
    struct server *s = owner;
    (void)__atomic_sub_fetch(&s->connections, 1, __ATOMIC_RELEASE);
}

static void accept_refuse(const struct server_listener *listener, int fd)
{
    conn_refuse(&listener->env, fd);
    (void)close(fd);
}

/* --- accepting --- */

/* Stops all of this loop's listeners for a moment: trying at once would only burn the processor. */
static void accept_failed(struct server_loop *sl, int error)
{
    if (error == ECONNABORTED || error == EINTR || error == EPROTO) {
        return; /* the client's fault */
    }
    if (out_of_resources(error)) {
        outage_note(OUTAGE_FILES);
    }
    log_rarely(sl->server, sl->loop->now_ms, error);
    for (unsigned i = 0; i < sl->n_sockets; i++) {
        if (sl->sockets[i].attached) {
            io_accept_stop(sl->loop->io, sl->sockets[i].sock);
        }
    }
    loop_timer_arm(sl->loop, &sl->retry, RETRY_MS);
}

void server_accept_retry(struct loop *l, struct loop_timer *t)
{
    struct server_loop *sl = LIST_ENTRY(t, struct server_loop, retry);
    for (unsigned i = 0; i < sl->n_sockets; i++) {
        if (sl->sockets[i].attached) {
            io_accept_start(l->io, sl->sockets[i].sock);
        }
    }
}

static void accept_admit(struct server_socket *ss, int fd, const struct sockaddr_storage *peer)
{
    struct server_loop *sl = ss->owner;
    const struct conn_env *env = &ss->listener->env;
    const struct sockaddr_storage *counted = env->proxy_ms != 0 ? NULL : peer;
    if (accept_enter(sl, env, counted) != OK) {
        accept_refuse(ss->listener, fd);
        return;
    }
    if (conn_new(sl->loop, env, fd, peer, env->displaces ? &sl->displaceable : &sl->conns) != OK) {
        outage_note(OUTAGE_FILES);
        server_accept_vacated(sl->server, env, counted);
        server_accept_released(sl->server);
        accept_refuse(ss->listener, fd);
    }
}

/* Whoever may send a PROXY header can claim any address, so nothing is read from an untrusted peer. */
static void untrusted_refuse(const struct server_socket *ss, int fd, const struct sockaddr_storage *peer)
{
    static uint64_t logged_ms;
    char ip[INET6_ADDRSTRLEN];
    metric_inc(&net_metric_proxy_untrusted);
    if (net_log_due(&logged_ms, ss->owner->loop->now_ms)) {
        peer_text(peer, ip);
        log_warn("net.proxy_stranger", "a client outside proxy.networks connected to a PROXY protocol port",
                 LOG_STR("protocol", ss->listener->env.proto->name), LOG_STR("ip", ip));
    }
    (void)close(fd);
}

static void accept_take(struct server_socket *ss, int fd)
{
    const struct server_config *cfg = &ss->owner->server->cfg;
    struct sockaddr_storage peer = {.ss_family = AF_UNSPEC};
    socklen_t len = sizeof(peer);
    metric_inc(&net_metric_accepted);
    if (getpeername(fd, (struct sockaddr *)&peer, &len) != 0) {
        (void)close(fd); /* reset before we looked */
    } else if (ss->listener->env.proxy_ms != 0 && !cfg->is_balancer(cfg->balancers, &peer)) {
        untrusted_refuse(ss, fd, &peer);
    } else {
        accept_admit(ss, fd, &peer);
    }
}

static void on_accepted(void *user, int fd)
{
    struct server_socket *ss = user;
    if (fd >= 0) {
        accept_take(ss, fd);
    } else {
        accept_failed(ss->owner, -fd);
    }
}

static const struct io_sink accept_sink = {.accepted = on_accepted};

void server_accept_start(struct loop *l, struct loop_task *t)
{
    struct server_loop *sl = LIST_ENTRY(t, struct server_loop, task_start);
    for (unsigned i = 0; i < sl->n_sockets; i++) {
        struct server_socket *ss = &sl->sockets[i];
        if (io_attach(l->io, ss->fd, &accept_sink, ss, &ss->sock) == OK) {
            ss->attached = true;
            io_accept_start(l->io, ss->sock);
        } else {
            (void)close(ss->fd);
            log_error("net.listen", "a network thread could not start one of its listeners",
                      LOG_U64("thread", l->index));
        }
    }
}

/* --- the end --- */

/* Clients whose connection the kernel has made already would be reset by the close. */
static void take_queued(struct server_socket *ss)
{
    int flags = fcntl(ss->fd, F_GETFL);
    if (flags < 0 || fcntl(ss->fd, F_SETFL, flags | O_NONBLOCK) != 0) {
        return;
    }
    for (int fd; (fd = accept4(ss->fd, NULL, NULL, SOCK_CLOEXEC)) >= 0;) {
        accept_take(ss, fd);
    }
}

static void conns_signal(struct server_loop *sl, void (*send_to)(struct conn *c))
{
    LIST_FOREACH_SAFE (n, &sl->conns) {
        send_to(LIST_ENTRY(n, struct conn, node));
    }
    LIST_FOREACH_SAFE (n, &sl->displaceable) {
        send_to(LIST_ENTRY(n, struct conn, node));
    }
}

void server_accept_drain(struct loop *l, struct loop_task *t)
{
    struct server_loop *sl = LIST_ENTRY(t, struct server_loop, task_drain);
    loop_timer_cancel(l, &sl->retry);
    for (unsigned i = 0; i < sl->n_sockets; i++) {
        struct server_socket *ss = &sl->sockets[i];
        if (ss->attached) {
            take_queued(ss);
            ss->attached = false;
            io_close(l->io, ss->sock);
        }
    }
    conns_signal(sl, conn_drain);
    (void)__atomic_sub_fetch(&sl->server->accepting, 1, __ATOMIC_RELEASE);
}

void server_accept_force(struct loop *l, struct loop_task *t)
{
    (void)l;
    conns_signal(LIST_ENTRY(t, struct server_loop, task_force), conn_force);
}

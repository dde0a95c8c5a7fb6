#include "frontend/net/server.h"

#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "frontend/net/net_metrics.h"
#include "frontend/net/peer.h"
#include "frontend/net/server_internal.h"
#include "proto/base/assert.h"
#include "proto/base/clock.h"
#include "proto/base/cpus.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/base/thread.h"

#define HANDSHAKE_MS_DEFAULT 30000
#define WRITE_STALL_MS_DEFAULT 60000
#define OUT_BYTES_HIGH_DEFAULT (256 * 1024)
#define REASON_BYTES_MAX 512
#define POLL_MS 5
#define FORCE_MS_MAX 5000 /* for fibers that wait for storage to answer */

/* --- making --- */

static enum err server_explain(struct buf *why, const char *text, enum err e)
{
    (void)!buf_printf(why, "%s: %s", text, err_text(e)); /* the text is an extra */
    return e;
}

static void apply_defaults(struct server_config *cfg)
{
    if (cfg->threads == 0) {
        cfg->threads = cpus_usable();
    }
    if (cfg->handshake_ms == 0) {
        cfg->handshake_ms = HANDSHAKE_MS_DEFAULT;
    }
    if (cfg->write_stall_ms == 0) {
        cfg->write_stall_ms = WRITE_STALL_MS_DEFAULT;
    }
    if (cfg->out_bytes_high == 0) {
        cfg->out_bytes_high = OUT_BYTES_HIGH_DEFAULT;
    }
}

/* If an optional address cannot be bound, its listener has no addresses from then on, and there is no socket. */
static enum err listener_bind(struct server_listener *l, unsigned index, bool shared, int *out_fd, struct buf *why)
{
    struct server_address *a = &l->addresses[index];
    if (!a->optional) {
        return server_address_listen(a, shared, out_fd, why);
    }
    SCOPED_BUF(reason, REASON_BYTES_MAX);
    if (server_address_listen(a, shared, out_fd, &reason) != OK) {
        log_warn("net.left_out", "a listener could not be opened; the server starts without it",
                 LOG_STR("protocol", l->env.proto->name), LOG_SLICE("why", buf_slice(&reason)));
        l->n_addresses = 0;
        *out_fd = -1;
    }
    return OK;
}

static enum err listener_init(struct server *s, struct server_listener *l, const struct listener_config *cfg,
                              struct buf *why)
{
    ASSERT(!cfg->implicit_tls || cfg->tls != NULL);
    ASSERT(!cfg->proxied || (s->cfg.is_balancer != NULL && s->cfg.proxy_ms != 0));
    l->env = (struct conn_env){
        .proto = cfg->proto,
        .user = cfg->user,
        .tls = cfg->tls,
        .implicit_tls = cfg->implicit_tls,
        .legacy_tls = cfg->legacy_tls,
        .operators = cfg->operators,
        .displaces = cfg->displaces || cfg->operators,
        .proxy_ms = cfg->proxied ? s->cfg.proxy_ms : 0,
        .handshake_ms = s->cfg.handshake_ms,
        .write_stall_ms = s->cfg.write_stall_ms,
        .out_bytes_high = s->cfg.out_bytes_high,
        .moved = server_accept_moved,
        .vacated = server_accept_vacated,
        .released = server_accept_released,
        .owner = s,
    };
    if (!cfg->operators && s->cfg.budget_bytes != 0) {
        l->env.budget = &s->budget;
    }
    if (cfg->refusal != NULL && !cfg->implicit_tls) {
        l->env.refusal = l->refusal = mem_strdup(cfg->refusal);
        if (l->refusal == NULL) {
            return server_explain(why, cfg->address, ERR_NOMEM);
        }
    }
    TRY(server_address_parse(cfg->address, l, why));
    /* Without SO_REUSEPORT first: otherwise a second server of the same user would silently share the port. */
    for (unsigned i = 0; i < l->n_addresses; i++) {
        int fd;
        l->addresses[i].optional = cfg->optional;
        TRY(listener_bind(l, i, false, &fd, why));
        if (fd >= 0) {
            (void)close(fd);
        }
    }
    return OK;
}

static unsigned count_addresses(const struct server *s)
{
    unsigned n = 0;
    for (unsigned i = 0; i < s->n_listeners; i++) {
        n += s->listeners[i].n_addresses;
    }
    return n;
}

static enum err loop_init(struct server *s, unsigned index, struct buf *why)
{
    struct server_loop *sl = &s->loops[index];
    sl->server = s;
    list_init(&sl->conns);
    list_init(&sl->displaceable);
    loop_timer_init(&sl->retry, server_accept_retry);
    sl->task_start.fn = server_accept_start;
    sl->task_drain.fn = server_accept_drain;
    sl->task_force.fn = server_accept_force;
    const struct loop_config cfg = {.backend = s->backend, .fibers_max = s->cfg.fibers_max, .index = index};
    enum err e = loop_new(&cfg, &sl->loop);
    if (e != OK) {
        return server_explain(why, "cannot create an event loop", e);
    }
    sl->sockets = mem_calloc(count_addresses(s), sizeof(*sl->sockets));
    if (sl->sockets == NULL) {
        return server_explain(why, "listeners", ERR_NOMEM);
    }
    for (unsigned i = 0; i < s->n_listeners; i++) {
        struct server_listener *l = &s->listeners[i];
        for (unsigned a = 0; a < l->n_addresses; a++) {
            struct server_socket *ss = &sl->sockets[sl->n_sockets];
            TRY(listener_bind(l, a, true, &ss->fd, why));
            ss->owner = sl;
            ss->listener = l;
            sl->n_sockets += ss->fd >= 0;
        }
    }
    loop_post(sl->loop, &sl->task_start);
    return OK;
}

static void *thread_main(void *arg)
{
    struct server_loop *sl = arg;
    loop_run(sl->loop);
    return NULL;
}

static enum err loop_thread_start(struct server *s, unsigned i, struct buf *why)
{
    struct server_loop *sl = &s->loops[i];
    char name[THREAD_NAME_BYTES];
    (void)snprintf(name, sizeof(name), "pb-loop-%u", i % 1000);
    if (thread_create(name, thread_main, sl, &sl->thread) != OK) {
        return server_explain(why, "cannot create a thread", ERR_LIMIT);
    }
    sl->started = true;
    (void)__atomic_add_fetch(&s->accepting, 1, __ATOMIC_RELAXED);
    return OK;
}

/* Signals are the main thread's. */
static enum err threads_start(struct server *s, struct buf *why)
{
    sigset_t before;
    enum err e = OK;
    thread_signals_block(&before);
    for (unsigned i = 0; e == OK && i < s->n_loops; i++) {
        e = loop_thread_start(s, i, why);
    }
    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    return e;
}

static enum err server_init(struct server *s, const struct listener_config *listeners, size_t n, struct buf *why)
{
    apply_defaults(&s->cfg);
    s->budget =
        (struct conn_budget){.max_bytes = s->cfg.budget_bytes, .loop_bytes = s->cfg.budget_bytes / s->cfg.threads};
    net_metrics_register();
    if (s->cfg.budget_bytes != 0) {
        metric_set(&net_metric_buffer_budget, (int64_t)s->cfg.budget_bytes);
    }
    TRY(loop_backend_decide(s->cfg.backend, &s->backend, why));
    TRY(ip_limit_new(s->cfg.connections_per_ip_max, &s->ip_limit));
    s->listeners = mem_calloc(n, sizeof(*s->listeners));
    s->loops = mem_calloc(s->cfg.threads, sizeof(*s->loops));
    if (s->listeners == NULL || s->loops == NULL) {
        return server_explain(why, "server", ERR_NOMEM);
    }
    for (size_t i = 0; i < n; i++) {
        s->n_listeners++;
        TRY(listener_init(s, &s->listeners[i], &listeners[i], why));
    }
    for (unsigned i = 0; i < s->cfg.threads; i++) {
        s->n_loops++;
        TRY(loop_init(s, i, why));
    }
    return threads_start(s, why);
}

/* --- ending --- */

static void thread_stop(struct server_loop *sl)
{
    if (sl->started) {
        loop_stop(sl->loop);
        int rc = pthread_join(sl->thread, NULL);
        ASSERT(rc == 0);
    }
}

static void loop_fini(struct server_loop *sl)
{
    for (unsigned i = 0; i < sl->n_sockets; i++) {
        if (!sl->started) {
            (void)close(sl->sockets[i].fd);
        }
    }
    mem_free(sl->sockets);
    loop_free(sl->loop);
}

/* Whether all connections have ended, and the fibers that clean up after them. */
static bool all_ended(const struct server *s)
{
    if (server_connections(s) > 0) {
        return false;
    }
    for (unsigned i = 0; i < s->n_loops; i++) {
        if (s->loops[i].loop != NULL && loop_fibers(s->loops[i].loop) > 0) {
            return false;
        }
    }
    return true;
}

static void server_free(struct server *s)
{
    for (unsigned i = 0; i < s->n_loops; i++) {
        thread_stop(&s->loops[i]);
    }
    if (!all_ended(s)) {
        return; /* fibers still wait in a backend call, so their memory must stay */
    }
    for (unsigned i = 0; i < s->n_loops; i++) {
        loop_fini(&s->loops[i]);
    }
    for (unsigned i = 0; i < s->n_listeners; i++) {
        mem_free(s->listeners[i].refusal);
    }
    mem_free(s->loops);
    mem_free(s->listeners);
    ip_limit_free(s->ip_limit);
    mem_free(s);
}

static void sleep_ms(unsigned ms)
{
    const struct timespec ts = {.tv_sec = 0, .tv_nsec = (long)ms * 1000000};
    (void)nanosleep(&ts, NULL); /* a signal makes it shorter, which is fine for polling */
}

static bool all_gone(const struct server *s)
{
    return __atomic_load_n(&s->accepting, __ATOMIC_ACQUIRE) == 0 && all_ended(s);
}

static bool wait_gone(const struct server *s, uint64_t limit_ms)
{
    uint64_t start = clock_mono_ms(clock_system());
    while (!all_gone(s)) {
        if (clock_mono_ms(clock_system()) - start >= limit_ms) {
            return false;
        }
        sleep_ms(POLL_MS);
    }
    return true;
}

void server_drain(struct server *s, uint64_t grace_ms)
{
    if (s->drained) {
        return;
    }
    s->drained = true;
    for (unsigned i = 0; i < s->n_loops; i++) {
        loop_post(s->loops[i].loop, &s->loops[i].task_drain);
    }
    if (wait_gone(s, grace_ms)) {
        return;
    }
    for (unsigned i = 0; i < s->n_loops; i++) {
        loop_post(s->loops[i].loop, &s->loops[i].task_force);
    }
    if (!wait_gone(s, FORCE_MS_MAX)) {
        log_warn("net.drain", "some sessions did not end in time during shutdown",
                 LOG_U64("connections", server_connections(s)));
    }
}

void server_stop(struct server *s)
{
    if (s == NULL) {
        return;
    }
    server_drain(s, 0);
    server_free(s);
}

enum err server_start(const struct server_config *cfg, const struct listener_config *listeners, size_t n,
                      struct server **out_server, struct buf *why)
{
    struct server *s = mem_zalloc(sizeof(*s));
    TRY_ALLOC(s);
    s->cfg = *cfg;
    enum err e = server_init(s, listeners, n, why);
    if (e != OK) {
        server_stop(s);
        return e;
    }
    *out_server = s;
    return OK;
}

struct loop *server_loop(struct server *s, unsigned i)
{
    ASSERT(i < s->n_loops);
    return s->loops[i].loop;
}

unsigned server_connections(const struct server *s)
{
    return __atomic_load_n(&s->connections, __ATOMIC_ACQUIRE);
}

bool server_listens(const struct server *s, unsigned listener)
{
    ASSERT(listener < s->n_listeners);
    return s->listeners[listener].n_addresses > 0;
}

uint16_t server_port(const struct server *s, unsigned listener)
{
    ASSERT(listener < s->n_listeners);
    return peer_port(&s->listeners[listener].addresses[0].addr);
}

#include "deploy/ldap/ldapd_failover.h"

#include "deploy/ldap/ldapd_directory.h"
#include "proto/base/clock.h"
#include "proto/base/explain.h"
#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"

#define DOWN_PROBE_MS 5000
#define REASON_BYTES_MAX 4096

/* In the order in which a login prefers them. */
enum server_state {
    SERVER_UP,
    SERVER_PROBED,   /* it has failed, and has answered a search since */
    SERVER_ON_TRIAL, /* the same, and a login is asking it */
    SERVER_DOWN,
};

struct directory_server {
    struct ldapd_failover *failover;
    const char *url;
    enum server_state state;
    struct job prober;
};

struct ldapd_failover {
    const struct ldapd_config *config;
    pthread_mutex_t lock; /* for the states */
    size_t n;
    struct directory_server servers[];
};

/* --- states --- */

static enum server_state server_state_get(const struct directory_server *s)
{
    pthread_mutex_lock(&s->failover->lock);
    const enum server_state state = s->state;
    pthread_mutex_unlock(&s->failover->lock);
    return state;
}

static void server_enter(struct directory_server *s, enum server_state next, const struct buf *reason)
{
    pthread_mutex_lock(&s->failover->lock);
    const enum server_state before = s->state;
    if (before != SERVER_UP || next != SERVER_PROBED) {
        s->state = next;
    }
    pthread_mutex_unlock(&s->failover->lock);
    if (before == SERVER_UP && next == SERVER_DOWN) {
        log_warn("ldap.server_down", "an LDAP server has failed, and is asked last", LOG_STR("url", s->url),
                 LOG_SLICE("why", buf_slice(reason)));
    } else if (before != SERVER_UP && next == SERVER_UP) {
        log_info("ldap.server_up", "an LDAP server answers again", LOG_STR("url", s->url));
    }
}

/* Only the answer to a user's bind shows that the server is up. */
static enum server_state state_after(enum err answer)
{
    if (answer == OK || answer == ERR_AUTH) {
        return SERVER_UP;
    }
    if (answer == ERR_UNAVAILABLE) {
        return SERVER_DOWN;
    }
    return SERVER_PROBED;
}

size_t ldapd_failover_down(struct ldapd_failover *f)
{
    size_t n = 0;
    for (size_t i = 0; i < f->n; i++) {
        n += server_state_get(&f->servers[i]) != SERVER_UP;
    }
    return n;
}

/* --- probes --- */

static void server_probe(struct directory_server *s)
{
    SCOPED_BUF(reason, REASON_BYTES_MAX);
    enum server_state next = SERVER_PROBED;
    if (ldapd_directory_probe(s->failover->config, s->url, &reason) == ERR_UNAVAILABLE) {
        next = SERVER_DOWN;
    }
    server_enter(s, next, &reason);
}

/* A server that is up is probed too, since no login reaches it while one before it answers. */
static void prober_run(void *arg)
{
    struct directory_server *s = arg;
    const uint64_t interval_ms = s->failover->config->probe_interval_ms;
    uint64_t due_ms = clock_mono_ms(clock_system()) + interval_ms;
    while (job_sleep(&s->prober, u64_min(DOWN_PROBE_MS, interval_ms)) != ERR_SHUTDOWN) {
        const uint64_t now_ms = clock_mono_ms(clock_system());
        if (now_ms >= due_ms || server_state_get(s) == SERVER_DOWN) {
            due_ms = now_ms + interval_ms;
            server_probe(s);
        }
    }
}

/* --- a login --- */

/* A login has time to wait for one silent server, so only its first choice is a trial in preference to a server that
 * is up. */
static size_t server_choose(struct ldapd_failover *f, const bool *asked, bool first)
{
    size_t best = f->n;
    pthread_mutex_lock(&f->lock);
    for (size_t i = 0; i < f->n; i++) {
        if (first && f->servers[i].state == SERVER_PROBED) {
            best = i;
            break;
        }
        if (!asked[i] && (best == f->n || f->servers[i].state < f->servers[best].state)) {
            best = i;
        }
    }
    if (f->servers[best].state == SERVER_PROBED) {
        f->servers[best].state = SERVER_ON_TRIAL;
    }
    pthread_mutex_unlock(&f->lock);
    return best;
}

/* The reasons of servers that have failed add up in why, as far as they fit. An answer replaces them. */
static enum err server_ask(struct directory_server *s, const struct ldapd_login *login, struct buf *why)
{
    SCOPED_BUF(reason, REASON_BYTES_MAX);
    const enum err e = ldapd_directory_check(s->failover->config, s->url, login->user, login->password, &reason);
    server_enter(s, state_after(e), &reason);
    if (e != ERR_UNAVAILABLE) {
        buf_reset(why);
    }
    if (reason.len == 0) {
        return e;
    }
    const char *separator = "";
    if (why->len > 0) {
        separator = "; ";
    }
    return EXPLAIN(why, e, "%s%s: %.*s", separator, s->url, (int)reason.len, (const char *)buf_slice(&reason).p);
}

enum err ldapd_failover_check(struct ldapd_failover *f, const struct ldapd_login *login, struct buf *why)
{
    bool asked[LDAPD_SERVERS_MAX] = {false};
    enum err e = ERR_UNAVAILABLE;
    if (login->password[0] == '\0') { /* such a bind succeeds, as an anonymous one (RFC 4513, 5.1.2) */
        return EXPLAIN(why, ERR_AUTH, "the password is empty");
    }
    for (size_t n = 0; n < f->n && e == ERR_UNAVAILABLE; n++) {
        if (login->abandoned(login->client)) {
            return ERR_CLOSED;
        }
        const size_t i = server_choose(f, asked, n == 0);
        asked[i] = true;
        e = server_ask(&f->servers[i], login, why);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_AUTH;
    }
    return e;
}

/* --- life --- */

static enum err failover_start(struct ldapd_failover *f)
{
    for (size_t i = 0; i < f->n; i++) {
        f->servers[i].failover = f;
        f->servers[i].url = f->config->urls[i];
    }
    for (size_t i = 0; i < f->n && f->n > 1; i++) {
        TRY(job_start(&f->servers[i].prober, "pb-ldap-probe", prober_run, &f->servers[i]));
    }
    return OK;
}

enum err ldapd_failover_open(const struct ldapd_config *c, struct ldapd_failover **out)
{
    struct ldapd_failover *f = mem_zalloc(sizeof(*f) + c->n_urls * sizeof(f->servers[0]));
    if (f == NULL) {
        return ERR_NOMEM;
    }
    f->config = c;
    f->n = c->n_urls;
    pthread_mutex_init(&f->lock, NULL);
    const enum err e = failover_start(f);
    if (e != OK) {
        ldapd_failover_close(f);
        return e;
    }
    *out = f;
    return OK;
}

void ldapd_failover_close(struct ldapd_failover *f)
{
    if (f == NULL) {
        return;
    }
    for (size_t i = 0; i < f->n; i++) {
        job_cancel(&f->servers[i].prober);
    }
    for (size_t i = 0; i < f->n; i++) {
        job_stop(&f->servers[i].prober);
    }
    pthread_mutex_destroy(&f->lock);
    mem_free(f);
}

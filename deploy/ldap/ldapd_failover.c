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
    struct ldapd_address address;
    enum server_state state;
};

/* Each address of a URL is a server. A server keeps its place while the URL has its address. A place without an address
 * is free, but until the host name has been resolved the first one stands for the URL. */
struct directory_url {
    struct ldapd_failover *failover;
    const char *text;
    bool resolved;
    bool has_answered[2]; /* by IPv4 or ldapi://, and by IPv6 */
    struct directory_server servers[LDAPD_ADDRESSES_MAX];
    struct job prober;
};

struct ldapd_failover {
    const struct ldapd_config *config;
    pthread_mutex_t lock; /* for what changes in the URLs */
    size_t n;
    struct directory_url urls[];
};

/* A copy of a server, for use without the lock. */
struct choice {
    struct directory_url *url;
    size_t place;
    struct directory_server server;
};

/* --- addresses --- */

static bool place_is_taken(const struct directory_url *u, size_t place)
{
    return u->servers[place].address.socket.any.sa_family != AF_UNSPEC || (place == 0 && !u->resolved);
}

static void address_place(struct directory_url *u, const struct ldapd_address *address)
{
    size_t vacant = LDAPD_ADDRESSES_MAX;
    for (size_t i = LDAPD_ADDRESSES_MAX; i-- > 0;) {
        if (ldapd_address_same(&u->servers[i].address, address)) {
            return;
        }
        if (!place_is_taken(u, i)) {
            vacant = i;
        }
    }
    if (vacant < LDAPD_ADDRESSES_MAX) {
        u->servers[vacant].address = *address;
    }
}

/* After a failure the known addresses stay: in Active Directory the server that is down often serves DNS too. */
static enum err url_resolve(struct directory_url *u, struct buf *why)
{
    struct ldapd_addresses found = {.n = 0};
    TRY(ldapd_addresses_resolve(u->text, &found, why));
    pthread_mutex_lock(&u->failover->lock);
    for (size_t i = 0; i < LDAPD_ADDRESSES_MAX && u->resolved; i++) {
        if (!ldapd_addresses_have(&found, &u->servers[i].address)) {
            u->servers[i] = (struct directory_server){.state = SERVER_UP};
        }
    }
    u->resolved = true;
    for (size_t i = 0; i < found.n; i++) {
        address_place(u, &found.list[i]);
    }
    pthread_mutex_unlock(&u->failover->lock);
    return OK;
}

/* Returns whether the place is taken. */
static bool choice_read(struct choice *io)
{
    pthread_mutex_lock(&io->url->failover->lock);
    const bool taken = place_is_taken(io->url, io->place);
    io->server = io->url->servers[io->place];
    pthread_mutex_unlock(&io->url->failover->lock);
    return taken;
}

/* Gives the choice an address, if it stands for a URL that has none yet. */
static enum err choice_resolve(struct choice *io, struct buf *why)
{
    if (io->server.address.socket.any.sa_family == AF_UNSPEC) {
        TRY(url_resolve(io->url, why));
        (void)choice_read(io);
    }
    return OK;
}

/* --- states --- */

static bool is_ipv6(const struct directory_server *s)
{
    return s->address.socket.any.sa_family == AF_INET6;
}

/* The place may have gone to another address meanwhile. */
static void server_enter(const struct choice *c, enum server_state next, const struct buf *reason)
{
    struct directory_url *u = c->url;
    struct directory_server *s = &u->servers[c->place];
    pthread_mutex_lock(&u->failover->lock);
    const bool same = place_is_taken(u, c->place) && ldapd_address_same(&s->address, &c->server.address);
    const enum server_state before = s->state;
    if (same && (before != SERVER_UP || next != SERVER_PROBED)) {
        s->state = next;
    }
    if (next != SERVER_DOWN) {
        u->has_answered[is_ipv6(&c->server)] = true;
    }
    pthread_mutex_unlock(&u->failover->lock);
    if (same && before == SERVER_UP && next == SERVER_DOWN) {
        log_warn("ldap.server_down", "an LDAP server has failed and will be tried last", LOG_STR("url", u->text),
                 LOG_STR("address", c->server.address.text), LOG_SLICE("why", buf_slice(reason)));
    } else if (same && before != SERVER_UP && next == SERVER_UP) {
        log_info("ldap.server_up", "an LDAP server is responding again", LOG_STR("url", u->text),
                 LOG_STR("address", c->server.address.text));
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

/* Many names have addresses of both IP versions although their servers are reached by only one. */
static bool counts_as_down(const struct directory_url *u, const struct directory_server *s)
{
    return s->state != SERVER_UP && (u->has_answered[is_ipv6(s)] || !u->has_answered[!is_ipv6(s)]);
}

size_t ldapd_failover_down(struct ldapd_failover *f)
{
    size_t n = 0;
    pthread_mutex_lock(&f->lock);
    for (const struct directory_url *u = f->urls; u < f->urls + f->n; u++) {
        for (size_t i = 0; i < LDAPD_ADDRESSES_MAX; i++) {
            n += counts_as_down(u, &u->servers[i]);
        }
    }
    pthread_mutex_unlock(&f->lock);
    return n;
}

/* --- probes --- */

static void server_probe(struct choice *c)
{
    SCOPED_BUF(reason, REASON_BYTES_MAX);
    enum server_state next = SERVER_PROBED;
    if (choice_resolve(c, &reason) != OK ||
        ldapd_directory_probe(c->url->failover->config, c->url->text, &c->server.address, &reason) == ERR_UNAVAILABLE) {
        next = SERVER_DOWN;
    }
    server_enter(c, next, &reason);
}

static bool has_several_servers(struct directory_url *u)
{
    size_t n = 0;
    for (struct choice c = {.url = u}; c.place < LDAPD_ADDRESSES_MAX; c.place++) {
        n += choice_read(&c);
    }
    return n > 1 || u->failover->n > 1;
}

/* The only server gets every login, whatever its state is. */
static void url_probe(struct directory_url *u, bool due)
{
    if (!has_several_servers(u)) {
        return;
    }
    for (struct choice c = {.url = u}; c.place < LDAPD_ADDRESSES_MAX && !job_stopping(&u->prober); c.place++) {
        if (choice_read(&c) && (due || c.server.state == SERVER_DOWN)) {
            server_probe(&c);
        }
    }
}

/* A failure is told by the login or the probe that finds no address. */
static void url_refresh(struct directory_url *u)
{
    SCOPED_BUF(reason, REASON_BYTES_MAX);
    (void)!url_resolve(u, &reason);
}

/* A server that is up is probed too, since no login reaches it while one before it answers. */
static void prober_run(void *arg)
{
    struct directory_url *u = arg;
    const uint64_t interval_ms = u->failover->config->probe_interval_ms;
    uint64_t due_ms = clock_mono_ms(clock_system()) + interval_ms;
    url_refresh(u);
    while (job_sleep(&u->prober, u64_min(DOWN_PROBE_MS, interval_ms)) != ERR_SHUTDOWN) {
        const uint64_t now_ms = clock_mono_ms(clock_system());
        const bool due = now_ms >= due_ms;
        if (due) {
            due_ms = now_ms + interval_ms;
        }
        url_refresh(u);
        url_probe(u, due);
    }
}

/* --- a login --- */

/* A login has time to wait for one silent server, so only its first choice is a trial in preference to a server that
 * is up. */
static bool is_preferred(enum server_state state, enum server_state best, bool first)
{
    if (first && (state == SERVER_PROBED || best == SERVER_PROBED)) {
        return best != SERVER_PROBED;
    }
    return state < best;
}

/* `asked` has a bit for each place of each URL. Returns false if all servers have been asked. */
static bool server_choose(struct ldapd_failover *f, uint64_t *asked, bool first, struct choice *out)
{
    struct choice best = {.url = NULL};
    pthread_mutex_lock(&f->lock);
    for (struct directory_url *u = f->urls; u < f->urls + f->n; u++) {
        for (size_t i = 0; i < LDAPD_ADDRESSES_MAX; i++) {
            if (place_is_taken(u, i) && (asked[u - f->urls] >> i & 1) == 0 &&
                (best.url == NULL || is_preferred(u->servers[i].state, best.server.state, first))) {
                best = (struct choice){u, i, u->servers[i]};
            }
        }
    }
    if (best.url != NULL) {
        asked[best.url - f->urls] |= UINT64_C(1) << best.place;
        if (best.server.state == SERVER_PROBED) {
            best.url->servers[best.place].state = SERVER_ON_TRIAL;
        }
        *out = best;
    }
    pthread_mutex_unlock(&f->lock);
    return best.url != NULL;
}

static void trial_cancel(const struct choice *c)
{
    struct directory_server *s = &c->url->servers[c->place];
    pthread_mutex_lock(&c->url->failover->lock);
    if (c->server.state == SERVER_PROBED && s->state == SERVER_ON_TRIAL) {
        s->state = SERVER_PROBED;
    }
    pthread_mutex_unlock(&c->url->failover->lock);
}

static enum err reason_append(const struct choice *c, const struct buf *reason, struct buf *why)
{
    if (why->len > 0) {
        TRY(buf_append_str(why, "; "));
    }
    TRY(buf_append_str(why, c->url->text));
    if (strstr(c->url->text, c->server.address.text) == NULL) {
        TRY(buf_printf(why, " (%s)", c->server.address.text));
    }
    TRY(buf_append_str(why, ": "));
    return buf_append_slice(why, buf_slice(reason));
}

/* The reasons of servers that have failed add up in why, as far as they fit. An answer replaces them. */
static enum err server_ask(struct choice *c, const struct ldapd_login *login, struct buf *why)
{
    SCOPED_BUF(reason, REASON_BYTES_MAX);
    enum err e = choice_resolve(c, &reason);
    if (e == OK) {
        e = ldapd_directory_check(c->url->failover->config, c->url->text, &c->server.address, login->user,
                                  login->password, &reason);
    }
    server_enter(c, state_after(e), &reason);
    if (e != ERR_UNAVAILABLE) {
        buf_reset(why);
    }
    if (reason.len > 0) {
        (void)!reason_append(c, &reason, why);
    }
    return e;
}

enum err ldapd_failover_check(struct ldapd_failover *f, const struct ldapd_login *login, struct buf *why)
{
    uint64_t asked[LDAPD_SERVERS_MAX] = {0};
    struct choice choice = {.url = NULL};
    enum err e = ERR_UNAVAILABLE;
    if (login->password[0] == '\0') { /* such a bind succeeds, as an anonymous one (RFC 4513, 5.1.2) */
        return EXPLAIN(why, ERR_AUTH, "the password is empty");
    }
    for (bool first = true; e == ERR_UNAVAILABLE && server_choose(f, asked, first, &choice); first = false) {
        if (login->abandoned(login->client)) {
            trial_cancel(&choice);
            return ERR_CLOSED;
        }
        e = server_ask(&choice, login, why);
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
        f->urls[i].failover = f;
        f->urls[i].text = f->config->urls[i];
    }
    for (size_t i = 0; i < f->n; i++) {
        TRY(job_start(&f->urls[i].prober, "pb-ldap-probe", prober_run, &f->urls[i]));
    }
    return OK;
}

enum err ldapd_failover_open(const struct ldapd_config *c, struct ldapd_failover **out)
{
    struct ldapd_failover *f = mem_zalloc(sizeof(*f) + c->n_urls * sizeof(f->urls[0]));
    TRY_ALLOC(f);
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
        job_cancel(&f->urls[i].prober);
    }
    for (size_t i = 0; i < f->n; i++) {
        job_stop(&f->urls[i].prober);
    }
    pthread_mutex_destroy(&f->lock);
    mem_free(f);
}

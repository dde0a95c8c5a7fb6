/* Who serves a login: this cluster, the account's source, or nobody until a freeze is over. */
#include "frontend/proxy/proxy_session.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

#define FREEZE_POLL_MS 250
#define TRIES_MAX 5 /* each follows a change of the account */
#define ARENA_BYTES (64 * 1024)

struct proxy_attempt {
    struct proxies *proxies;
    struct conn *conn;
    const struct auth_request *request;
    struct account_ref account;
    uint64_t until_ms;
    unsigned polls; /* they are counted too, since a pause may end early */
};

/* ERR_STALE: the account is gone. */
static enum err account_state_read(struct proxy_attempt *t, struct arena *arena, const Pb__ReadAccountResult **out)
{
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    SCOPED_REPLY(reply);
    req.account = t->account.id.v;
    req.have_version = t->account.version;
    arena_reset(arena);
    enum err e =
        backend_account_call(t->proxies->backend, &t->account, rpc_account(&req, out), slice_str(""), arena, &reply);
    if (e == ERR_NOTFOUND) {
        return ERR_STALE;
    }
    return e;
}

static enum err freeze_pause(struct proxy_attempt *t)
{
    if (conn_gone(t->conn) || conn_draining(t->conn)) {
        return ERR_UNAVAILABLE;
    }
    if (clock_mono_ms(clock_system()) >= t->until_ms || ++t->polls > PROXY_FREEZE_WAIT_MS / FREEZE_POLL_MS) {
        log_info("remote.held", "a login timed out because the account is frozen for a migration step",
                 LOG_STR("user", t->account.name), LOG_STR("protocol", conn_proto(t->conn)->name),
                 LOG_STR("ip", conn_peer_ip(t->conn)));
        return ERR_UNAVAILABLE;
    }
    conn_pause(t->conn, FREEZE_POLL_MS);
    return OK;
}

/* ERR_STALE: the account has changed since the login was verified, and its password may have. */
static enum err login_route(struct proxy_attempt *t, struct proxy **out)
{
    const Pb__ReadAccountResult *r;
    SCOPED_ARENA(arena, ARENA_BYTES);
    TRY(account_state_read(t, &arena, &r));
    while (r->remote != NULL && r->remote->frozen) {
        TRY(freeze_pause(t));
        TRY(account_state_read(t, &arena, &r));
    }
    if (r->version != t->account.version) {
        return ERR_STALE;
    }
    if (r->remote == NULL || !r->remote->remote) {
        return OK;
    }
    const struct proxy_wish wish = {t->conn, t->request, &t->account, r->remote->source};
    return proxy_session_open(t->proxies, &wish, out);
}

enum err proxy_login(struct proxies *p, struct auth *auth, struct conn *c, const struct auth_request *request,
                     struct account_ref *out_account, struct proxy **out_proxy)
{
    struct proxy_attempt t = {
        .proxies = p, .conn = c, .request = request, .until_ms = clock_mono_ms(clock_system()) + PROXY_FREEZE_WAIT_MS};
    enum err e = ERR_STALE;
    for (unsigned i = 0; i < TRIES_MAX && e == ERR_STALE; i++) {
        TRY(auth_login(auth, c, request, out_account));
        if (p == NULL || out_account->local) {
            return OK;
        }
        t.account = *out_account;
        e = login_route(&t, out_proxy);
    }
    if (e == OK) {
        out_account->shard = t.account.shard;
        return OK;
    }
    out_account->id.v = 0;
    if (e == ERR_LOCKED) {
        return e;
    }
    return ERR_UNAVAILABLE;
}

#include "frontend/auth/auth_attempt.h"

#include "frontend/backend/access_check.h"
#include "frontend/net/conn.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

enum err attempt_name(struct auth_attempt *t, struct slice user)
{
    const char *domain = t->auth->cfg.default_domain;
    char *text;
    if (user.n == 0 || user.n > AUTH_USER_BYTES_MAX || slice_find(user, '\0') < user.n) {
        return ERR_AUTH;
    }
    if (mail_address_has_at(user) || domain == NULL || domain[0] == '\0') {
        text = arena_slice_str(&t->arena, user);
    } else {
        text = arena_printf(&t->arena, "%.*s@%s", (int)user.n, (const char *)user.p, domain);
    }
    if (text == NULL) {
        return ERR_OVERLOAD;
    }
    if (strlen(text) > AUTH_USER_BYTES_MAX) {
        return ERR_AUTH;
    }
    for (char *p = text; *p != '\0'; p++) {
        *p = (char)ascii_lower((uint8_t)*p);
    }
    t->name = slice_make(text, user.n);
    t->address = slice_str(text);
    return OK;
}

struct sockaddr_storage attempt_peer(const struct auth_attempt *t)
{
    if (t->conn == NULL) {
        return network_address_socket(&t->who.address);
    }
    return *conn_peer_addr(t->conn);
}

const char *attempt_peer_ip(const struct auth_attempt *t, char room[INET6_ADDRSTRLEN])
{
    if (t->conn == NULL) {
        return network_address_text(&t->who.address, room);
    }
    return conn_peer_ip(t->conn);
}

void attempt_pause(const struct auth_attempt *t, uint64_t ms)
{
    if (t->conn == NULL) {
        backend_pause(ms);
    } else {
        conn_pause(t->conn, ms);
    }
}

bool attempt_throttled(const struct auth_attempt *t)
{
    return auth_limits_closed(t->auth->limits, &t->who, clock_mono_ms(clock_system()));
}

void attempt_count_failure(struct auth_attempt *t)
{
    auth_limits_failed(t->auth->limits, &t->who, clock_mono_ms(clock_system()));
}

/* --- the account --- */

/* ERR_NOTFOUND: the answer is not one account. */
static enum err answer_check(const struct auth_attempt *t, const Pb__ReadResolveResult *r)
{
    if (r->refusals_wait) { /* a device that hears "wrong password" may forget the right one */
        return ERR_UNAVAILABLE;
    }
    if (r->kind != PB__READ_RESOLVE_RESULT__KIND__LOCAL || r->n_targets != 1 || r->targets[0]->account == 0 ||
        strlen(r->targets[0]->name) >= sizeof(t->account.name)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* Nobody can tell users which of their two addresses they have while their domain is renamed, so both log in. */
static bool is_other_address(struct auth_attempt *t, const Pb__ReadResolveResult *r)
{
    const struct slice local = mail_address_split(t->address).local;
    if (t->mode != RESOLVE_FRESH || r->other_domain[0] == '\0') {
        return false;
    }
    const char *other = arena_printf(&t->arena, "%.*s@%s", (int)local.n, (const char *)local.p, r->other_domain);
    return other != NULL && mail_address_same(&t->arena, slice_str(r->targets[0]->name), slice_str(other));
}

static enum err find_by_address(struct auth_attempt *t)
{
    const Pb__ReadResolveResult *r;
    TRY(backend_resolve_with(t->auth->cfg.backend, t->address, t->mode, &t->arena, &r));
    enum err e = answer_check(t, r);
    if (e == OK && is_other_address(t, r)) {
        t->address = slice_str(r->targets[0]->name);
    }
    if (e == OK && !mail_address_same(&t->arena, slice_str(r->targets[0]->name), t->address)) {
        e = ERR_NOTFOUND;
    }
    if (e == ERR_NOTFOUND && r->n_targets > 0 && t->mode != RESOLVE_FRESH) {
        return ERR_STALE;
    }
    TRY(e);
    t->target = r->targets[0];
    return OK;
}

static enum err find_by_login_name(struct auth_attempt *t)
{
    const Pb__ReadResolveResult *r;
    TRY(backend_resolve_login_name(t->auth->cfg.backend, t->name, t->mode, &t->arena, &r));
    TRY(answer_check(t, r));
    t->target = r->targets[0];
    t->address = slice_str(t->target->name);
    return OK;
}

enum err attempt_find(struct auth_attempt *t)
{
    bool may_be_name = login_name_valid(t->name) && backend_has(t->auth->cfg.backend, FEATURE_LOGIN_NAMES);
    enum err e = ERR_NOTFOUND;
    if (!may_be_name || mail_address_has_at(t->address)) {
        e = find_by_address(t);
    }
    if (e == ERR_NOTFOUND && may_be_name) {
        e = find_by_login_name(t);
    }
    TRY(e);
    const bool refused = t->target->suspended || (t->target->denied_protocols & t->protocol) != 0;
    if (refused && t->mode != RESOLVE_FRESH) { /* The suspension or the restriction may have ended. */
        return ERR_STALE;
    }
    t->account =
        (struct account_ref){.id = {t->target->account}, .shard = {t->target->shard}, .tenant = t->target->tenant};
    memcpy(t->account.name, t->target->name, strlen(t->target->name) + 1);
    t->account.grant.protocol = t->protocol;
    /* IMAP ID does not count here, because any client in a trusted network could claim an allowed address. */
    const struct network_address client =
        t->conn != NULL ? network_address_of(conn_peer_addr(t->conn)) : t->who.address;
    memcpy(t->account.grant.client, client.b, sizeof(t->account.grant.client));
    return OK;
}

enum err attempt_read(struct auth_attempt *t, uint64_t have_version)
{
    Pb__ReadAccount req = PB__READ_ACCOUNT__INIT;
    const Pb__ReadAccountResult *r = NULL;
    SCOPED_REPLY(reply);
    req.account = t->account.id.v;
    req.have_version = have_version;
    TRY(backend_account_call(t->auth->cfg.backend, &t->account, rpc_account(&req, &r), slice_str(""), &t->arena,
                             &reply));
    if (t->mode != RESOLVE_FRESH && !mail_address_same(&t->arena, slice_str(r->name), t->address)) {
        return ERR_STALE;
    }
    t->state = r;
    t->account.names = namespace_of(r->folder_namespace);
    t->account.local = r->remote == NULL || (!r->remote->remote && !r->remote->frozen);
    t->account.last_login_due =
        last_login_is_due(r->last_login_s, (int64_t)(backend_wall_ms(t->auth->cfg.backend) / 1000));
    t->login.version = r->version;
    return OK;
}

/* The credentials are absent only if a password is remembered under their version, and a refused one never is. */
bool attempt_needs_app_password(const struct auth_attempt *t)
{
    return t->protocol != LOGIN_CONSOLE && t->state->credentials != NULL && t->state->credentials->app_passwords_only;
}

enum err attempt_admit(const struct auth_attempt *t)
{
    if (t->state->disabled) {
        return ERR_PERM;
    }
    return OK;
}

enum err attempt_tenant_check(const struct auth_attempt *t)
{
    if (t->target->suspended) {
        return ERR_PERM;
    }
    return OK;
}

enum err attempt_access_check(struct auth_attempt *t)
{
    bool allowed = (t->target->denied_protocols & t->protocol) == 0;
    char ip[INET6_ADDRSTRLEN];
    if (allowed && t->target->has_networks) {
        TRY(backend_access_check(t->auth->cfg.backend, t->account.name, &t->account.grant, &allowed));
    }
    if (allowed) {
        return OK;
    }
    log_info("auth.restricted", "a login was refused because its protocol or its network is not allowed for the user",
             LOG_STR("user", t->account.name), LOG_STR("protocol", login_protocol_name(t->protocol)),
             LOG_STR("ip", network_address_text(&t->who.address, ip)));
    t->account.restricted = true;
    return ERR_PERM;
}

/* --- hashes --- */

/* Runs on a hashing thread when the job's turn comes. Guesses that were sent together passed the limits before the
 * first one failed, so the limits are checked again. If a client opens several connections at once, only the first
 * login needs a hash. */
static bool shortcut_answered(void *user, enum err *out_result)
{
    const struct auth_attempt *t = user;
    if (attempt_throttled(t)) {
        *out_result = ERR_THROTTLED;
        return true;
    }
    *out_result = OK;
    return t->login.version != 0 && verified_has(t->verified, &t->login, clock_mono_ms(clock_system()));
}

enum err attempt_hash(struct auth_attempt *t, const Pb__Credentials *c)
{
    static const Pb__Credentials nobody = PB__CREDENTIALS__INIT;
    const struct auth_pool_shortcut shortcut = {shortcut_answered, t};
    return auth_pool_verify(t->auth->pool, c == NULL ? &nobody : c, t->password, &shortcut);
}

enum err attempt_recall(struct auth_attempt *t)
{
    if (attempt_throttled(t)) {
        return attempt_hash(t, NULL);
    }
    t->recalled = true;
    return OK;
}

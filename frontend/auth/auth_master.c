/* A master's login as a user. The master's password is checked first, so nobody else learns which users exist, and
 * nothing counts against the user. */
#include <stdio.h>

#include "frontend/auth/auth_attempt.h"
#include "frontend/backend/settings.h"
#include "frontend/net/conn.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define WHY_BYTES_MAX 1024

/* --- which master --- */

/* The peer counts, not the client that it names: a webmail logs in for clients from everywhere. */
static enum err peer_check(struct auth_attempt *t, const char *networks)
{
    SCOPED_BUF(why, WHY_BYTES_MAX);
    const struct network_address peer = network_address_of(conn_peer_addr(t->conn));
    struct networks *allowed = arena_alloc(&t->arena, sizeof(*allowed));
    if (allowed == NULL) {
        return ERR_OVERLOAD;
    }
    if (networks_parse(networks, allowed, &why) != OK || !networks_have(allowed, &peer)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* ERR_NOTFOUND also for a master that may not log in from there or by this protocol: that client cannot learn its name,
 * or use up its limit. name ends with a NUL. */
static enum err master_get(struct auth_attempt *t, const char *name, const Pb__Setting **out)
{
    const Pb__Setting *found = NULL;
    if (backend_has(t->auth->cfg.backend, FEATURE_MASTERS)) {
        TRY(settings_get(t->auth->cfg.backend, PB__SETTING_KIND__SETTING_MASTER, name, &t->arena, &found));
    }
    if (found == NULL || (found->master->protocols & t->protocol) == 0) {
        return ERR_NOTFOUND;
    }
    if (found->master->networks[0] != '\0') {
        TRY(peer_check(t, found->master->networks));
    }
    *out = found;
    return OK;
}

/* Users are counted in lower case, so no typed name has this key. */
static enum err master_who(struct auth_attempt *t, const char *name)
{
    const char *key = arena_printf(&t->arena, "MASTER %s", name);
    if (key == NULL) {
        return ERR_OVERLOAD;
    }
    t->who.user = slice_str(key);
    return OK;
}

static enum err find_by_authzid(struct auth_attempt *t, struct slice authzid, const Pb__Setting **out)
{
    const char *name = arena_slice_str(&t->arena, t->name);
    if (name == NULL) {
        return ERR_OVERLOAD;
    }
    if (!login_label_valid(t->name) || attempt_name(t, authzid) != OK) {
        return ERR_AUTHZ;
    }
    enum err e = master_get(t, name, out);
    if (e == ERR_NOTFOUND && attempt_throttled(t)) {
        return ERR_THROTTLED;
    }
    if (e == ERR_NOTFOUND) {
        attempt_count_failure(t);
        return ERR_AUTHZ;
    }
    TRY(e);
    return master_who(t, name);
}

/* A local part may have a "*", so without such a master it is a user's own login. */
static enum err find_by_suffix(struct auth_attempt *t, const Pb__Setting **out)
{
    const uint8_t *star = memrchr(t->name.p, '*', t->name.n);
    if (star == NULL) {
        return OK;
    }
    struct slice user = slice_sub(t->name, 0, (size_t)(star - t->name.p));
    struct slice suffix = slice_sub(t->name, user.n + 1, t->name.n);
    if (user.n == 0 || !login_label_valid(suffix)) {
        return OK;
    }
    const char *name = arena_slice_str(&t->arena, suffix);
    if (name == NULL) {
        return ERR_OVERLOAD;
    }
    enum err e = master_get(t, name, out);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    TRY(master_who(t, name));
    return attempt_name(t, user);
}

enum err auth_master_find(struct auth_attempt *t, struct slice authzid, const Pb__Setting **out)
{
    *out = NULL;
    if (authzid.n > 0) {
        return find_by_authzid(t, authzid, out);
    }
    return find_by_suffix(t, out);
}

/* --- its password --- */

static enum err master_password_check(struct auth_attempt *t, const Pb__Setting *master)
{
    Pb__Credentials hash = PB__CREDENTIALS__INIT;
    struct verified own;
    if (attempt_throttled(t)) {
        return ERR_THROTTLED;
    }
    t->verified = t->auth->verified_masters;
    t->login = (struct verified){.account = {master->master->id}, .version = master->version, .key = t->auth->key_id};
    credentials_fingerprint(t->auth->key, t->login.account, t->password, t->login.digest);
    enum verified_match match = verified_lookup(t->verified, &t->login, clock_mono_ms(clock_system()), &own);
    if (match != VERIFIED_UNKNOWN && own.version == master->version) {
        if (match == VERIFIED_SAME) {
            return attempt_recall(t);
        }
        attempt_count_failure(t);
    }
    hash.argon2id = master->master->argon2id;
    TRY(attempt_hash(t, &hash));
    t->login.since_ms = clock_mono_ms(clock_system());
    verified_put(t->verified, &t->login);
    return OK;
}

/* --- the user --- */

/* ERR_NOTFOUND: the user's domain was not given to the master. */
static enum err domain_check(struct auth_attempt *t, const Pb__Master *master)
{
    const Pb__Setting *given;
    if (master->all_domains) {
        return OK;
    }
    TRY(settings_get(t->auth->cfg.backend, PB__SETTING_KIND__SETTING_DOMAIN_MASTERS,
                     mail_address_domain(t->account.name), &t->arena, &given));
    for (size_t i = 0; given != NULL && i < given->domain_masters->n_masters; i++) {
        if (given->domain_masters->masters[i] == master->id) {
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

static enum err user_open(struct auth_attempt *t, const Pb__Master *master)
{
    TRY(attempt_find(t));
    TRY(domain_check(t, master));
    return attempt_read(t, 0);
}

static enum err user_enter(struct auth_attempt *t, const Pb__Setting *master)
{
    const struct slice typed = t->address;
    enum err e = user_open(t, master->master);
    if (e == ERR_STALE || (e == ERR_NOTFOUND && t->target != NULL)) {
        t->mode = RESOLVE_FRESH;
        t->address = typed;
        e = user_open(t, master->master);
    }
    if (e == ERR_NOTFOUND) {
        return ERR_AUTHZ;
    }
    TRY(e);
    t->account.grant.master = master->master->id;
    snprintf(t->account.grant.master_name, sizeof(t->account.grant.master_name), "%s", master->name);
    /* A master can enter a disabled, suspended or restricted user, but cannot send as that user. */
    t->account.grant.cannot_submit =
        (master->master->protocols & LOGIN_SUBMISSION) == 0 || t->state->disabled || t->target->suspended;
    if (t->protocol == LOGIN_SUBMISSION) {
        TRY(attempt_tenant_check(t));
        TRY(attempt_access_check(t));
        return attempt_admit(t);
    }
    return OK;
}

static enum err master_enter(struct auth_attempt *t, const Pb__Setting *master)
{
    TRY(master_password_check(t, master));
    return user_enter(t, master);
}

enum err auth_master_login(struct auth_attempt *t, const Pb__Setting *master)
{
    enum err e = master_enter(t, master);
    if (e != OK) {
        log_info("auth.master_refused", "a master user's login was refused", LOG_STR("master", master->name),
                 LOG_SLICE("user", t->address), LOG_STR("protocol", login_protocol_name(t->protocol)),
                 LOG_STR("ip", conn_peer_ip(t->conn)), LOG_ERR(e));
        return e;
    }
    log_info("auth.master_login", "a master user has logged in as another user", LOG_STR("master", master->name),
             LOG_STR("user", t->account.name), LOG_STR("protocol", login_protocol_name(t->protocol)),
             LOG_STR("ip", conn_peer_ip(t->conn)));
    return OK;
}

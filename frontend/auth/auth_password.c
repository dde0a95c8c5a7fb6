/* A user's own password: from the cheapest check to the dearest. */
#include "frontend/auth/auth_attempt.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"

enum err auth_password_store(struct auth_attempt *t)
{
    Pb__Credentials made = PB__CREDENTIALS__INIT;
    Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
    SCOPED_REPLY(reply);
    TRY(auth_pool_make(t->auth->pool, t->password, &t->arena, &made));
    op.account = t->account.id.v;
    op.credentials = &made;
    op.if_version = t->login.version;
    TRY(backend_account_call(t->auth->cfg.backend, &t->account, rpc_credentials_set(&op), slice_str(""), &t->arena,
                             &reply));
    t->login.version++; /* the credentials were still the same, and each change adds one */
    return OK;
}

/* An imported hash becomes Argon2id at the first login with the password; failing to do so fails nothing. Of logins at
 * the same time one does it. */
static void hash_upgrade(struct auth_attempt *t)
{
    struct verified known;
    char ip[INET6_ADDRSTRLEN];
    if (verified_get(t->auth->verified, t->account.id, t->login.key, clock_mono_ms(clock_system()), &known) &&
        known.version > t->login.version) {
        return; /* done already */
    }
    enum err e = auth_password_store(t);
    if (e == OK) {
        log_info("auth.upgraded", "an imported password hash was upgraded", LOG_STR("user", t->account.name),
                 LOG_STR("ip", attempt_peer_ip(t, ip)));
    } else if (e != ERR_STALE) {
        log_warn("auth.upgrade", "an imported password hash could not be upgraded", LOG_STR("user", t->account.name),
                 LOG_STR("ip", attempt_peer_ip(t, ip)), LOG_ERR(e));
    }
}

static void login_remember(struct auth_attempt *t)
{
    t->login.since_ms = clock_mono_ms(clock_system());
    verified_put(t->auth->verified, &t->login);
    if (t->auth->resend != NULL) {
        (void)auth_share_publish(t->auth->cfg.backend, &t->account, &t->login,
                                 &t->arena); /* the next login tells it again */
    }
}

/* Compares the password with the account's credentials. own: what this frontend remembers of the account; match:
 * whether that is the same password. Then the version of the credentials is enough, and no hash is made.
 * ERR_STALE: the account has another name than the cache says. */
static enum err password_compare(struct auth_attempt *t, enum verified_match match, const struct verified *own)
{
    TRY(attempt_read(t, match == VERIFIED_SAME ? own->version : 0));
    const Pb__ReadAccountResult *r = t->state;
    if (attempt_needs_app_password(t)) {
        return attempt_hash(t, NULL);
    }
    if (match != VERIFIED_UNKNOWN && own->version == r->version) {
        if (match == VERIFIED_SAME) {
            return attempt_recall(t);
        }
        attempt_count_failure(t);
    }
    if (auth_source_knows(t)) {
        TRY(auth_source_check(t));
    } else {
        TRY(attempt_hash(t, r->credentials));
    }
    TRY(attempt_admit(t)); /* a disabled user is not remembered, because enabling the user changes the version */
    if (r->credentials->argon2id.len == 0) {
        hash_upgrade(t);
    }
    if (!r->credentials->app_passwords_only) { /* the console has let it in, and mail programs must not recall that */
        login_remember(t);
    }
    return OK;
}

/* Asks the account's leader whether another frontend has verified this password, or tells it that this one has.
 * *out_known: the password is right, and no hash is needed. */
static enum err login_query(struct auth_attempt *t, enum verified_match match, const struct verified *own,
                            bool *out_known)
{
    struct auth_shared known;
    const struct verified *v = match == VERIFIED_SAME ? own : &t->login;
    enum err e = auth_share_lookup(t->auth->cfg.backend, &t->account, v, &t->arena, &known);
    if (e != OK) {
        return e == ERR_UNSUPPORTED ? OK : e; /* an older program: each frontend knows its own */
    }
    bool told = match == VERIFIED_SAME && own->version == known.version;
    bool fresh = known.match == VERIFIED_SAME && clock_mono_ms(clock_system()) < known.since_ms + t->auth->cfg.cache_ms;
    if (told || fresh) {
        t->login.version = known.version;
        *out_known = true;
    }
    if (fresh) {
        t->login.since_ms = known.since_ms;
        verified_put(t->auth->verified, &t->login);
    }
    if (known.match == VERIFIED_OTHER || (match == VERIFIED_OTHER && own->version == known.version)) {
        attempt_count_failure(t);
    }
    return OK;
}

/* Asks from the cheapest to the dearest: this frontend's memory, the leader's, a hash. */
enum err auth_password_check(struct auth_attempt *t)
{
    struct auth *a = t->auth;
    struct verified own = {.version = 0};
    bool known = false;
    t->account.by_password = true;
    t->login.account = t->account.id;
    t->login.shard = t->account.shard;
    t->login.key = a->key_id;
    credentials_fingerprint(a->key, t->account.id, t->password, t->login.digest);
    enum verified_match match = verified_lookup(a->verified, &t->login, clock_mono_ms(clock_system()), &own);
    if (a->resend != NULL) {
        TRY(login_query(t, match, &own, &known));
    }
    if (known) {
        return attempt_recall(t);
    }
    return password_compare(t, match, &own);
}

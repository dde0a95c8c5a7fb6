#include "deploy/admin/verbs/recovery/handover.h"

#include <stdio.h>

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/users/leaver.h"
#include "deploy/admin/verbs/users/secure.h"
#include "frontend/auth/auth.h"
#include "proto/base/rng.h"

#define LOCK_TRIES 20

enum err verb_handover_is_needed(struct verb *v, const struct verb_recovery_user *u, bool *out)
{
    const Pb__Credentials *c = u->user.row->credentials;
    bool has_left;
    TRY(verb_leaver_is_marked(v, u->user.name, &has_left));
    *out = has_left || c->argon2id.len + c->crypt.len > 0 || u->user.row->last_login_s != 0;
    return OK;
}

/* A write with `if_version` does not count as a new password, so it does not end the link. */
static enum err handover_lock_write(struct verb *v, const struct verb_user_row *user, uint64_t version,
                                    Pb__Credentials *unknown)
{
    Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
    op.account = user->account.v;
    op.credentials = unknown;
    op.if_version = version;
    verb_audit(v, user->name, "", "password=locked");
    return verb_call(v, user->shard, user->account, rpc_credentials_set(&op));
}

/* The password is replaced instead of removed, so that verb_handover_is_needed stays true for a repeated request. */
enum err verb_handover_lock(struct verb *v, const struct verb_recovery_user *u, const Pb__RecoveryLink *link)
{
    Pb__Credentials unknown = PB__CREDENTIALS__INIT;
    const struct u128 random = rng_u128(rng_system());
    char password[33];
    VERB_OWN_ARENA(v);
    u128_hex(&random, password);
    TRY(credentials_make(slice_str(password), rng_system(), &v->arena, &unknown));
    for (int i = 0; i < LOCK_TRIES; i++) {
        const Pb__ReadAccountResult *row;
        TRY(verb_account_read(v, u->user.shard, u->user.account, &row));
        if (row->credentials->password_since > link->version) {
            return ERR_STALE;
        }
        const enum err e = handover_lock_write(v, &u->user, row->version, &unknown);
        if (e != ERR_STALE) {
            return e;
        }
    }
    return ERR_LOCKED;
}

static enum err handover_pass(struct verb *v, struct verb_secure *s, void *user)
{
    (void)user;
    TRY(verb_secure_pass_begin(v, s));
    TRY(verb_secure_tokens(v, s));
    TRY(verb_secure_passwords(v, s));
    return verb_secure_mail(v, s);
}

static enum err handover_passes_run(struct verb *v, const struct verb_user_row *user)
{
    struct verb_secure s = {
        .user = {.id = user->account, .shard = user->shard}, .suspends = true, .reason = SUSPENDED_NEW_HOLDER};
    VERB_OWN_ARENA(v);
    snprintf(s.user.name, sizeof(s.user.name), "%s", user->name);
    TRY(handover_pass(v, &s, NULL));
    return verb_secure_repeat(v, &s, handover_pass, NULL);
}

/* The link's holder has no role, and so could not see the user's tokens. The server acts with its own rights. */
enum err verb_handover_clear(struct verb *v, const struct verb_recovery_user *u)
{
    const struct verb_caller *holder = v->caller;
    const struct verb_principal rights = {.role = ROLE_OPERATOR, .token = verb_principal(v)->token};
    struct verb_caller server = *holder;
    server.principal = &rights;
    v->caller = &server;
    const enum err e = handover_passes_run(v, &u->user);
    v->caller = holder;
    return e;
}

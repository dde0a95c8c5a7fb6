#include "deploy/admin/verbs/users/change.h"

#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/aliases/alias.h"
#include "deploy/admin/verbs/directory/limits.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/leaver.h"
#include "frontend/auth/auth.h"

enum err verb_user_row_find(struct verb *v, const char *address, struct verb_user_row *out)
{
    const Pb__ResolvedTarget *user;
    TRY(verb_account_find(v, address, &user));
    struct verb_user_row u = {user->name, {user->shard}, {user->account}, NULL};
    TRY(verb_account_read(v, u.shard, u.account, &u.row));
    *out = u;
    return OK;
}

enum err verb_user_credentials_set(struct verb *v, const struct verb_user_row *u, Pb__Credentials *made)
{
    return verb_user_credentials_replace(v, u, 0, made);
}

enum err verb_user_credentials_replace(struct verb *v, const struct verb_user_row *u, uint64_t version,
                                       Pb__Credentials *made)
{
    Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
    const char *change = "new";
    if (made->password_off) {
        change = "off";
    }
    op.account = u->account.v;
    op.credentials = made;
    op.unchanged_since = version;
    verb_audit(v, u->name, arena_printf(&v->arena, "scheme=%s", credentials_scheme_of(u->row->credentials).name),
               arena_printf(&v->arena, "scheme=%s password=%s", credentials_scheme_of(made).name, change));
    return verb_call(v, u->shard, u->account, rpc_credentials_set(&op));
}

/* Whoever has taken over the account may have set it. */
static void forward_warn(struct verb *v, const char *user, const struct verb_targets *targets)
{
    for (size_t i = 0; i < targets->n; i++) {
        if (!verb_name_same(v, targets->list[i], user)) {
            verb_warn_on(v, user, CODED("forward.stays targets", "this user's mail is still forwarded to %s"),
                         verb_safe(&v->arena, targets->list[i]));
        }
    }
}

enum err verb_user_disabled_write(struct verb *v, const struct verb_user_row *u, bool disabled)
{
    static const char *const words[] = {"disabled=no", "disabled=yes"};
    Pb__OpAccountDisable op = PB__OP_ACCOUNT_DISABLE__INIT;
    op.account = u->account.v;
    op.disabled = disabled;
    verb_audit(v, u->name, words[u->row->disabled != 0], words[disabled]);
    return verb_call(v, u->shard, u->account, rpc_account_disable(&op));
}

enum err verb_user_disabled_set(struct verb *v, const struct verb_user_row *u, bool disabled)
{
    struct verb_targets forward = {.n = 0};
    if (disabled) {
        TRY(verb_alias_get(v, u->name, &forward));
    } else {
        TRY(verb_leaver_return(v, u->name));
    }
    TRY(verb_user_disabled_write(v, u, disabled));
    forward_warn(v, u->name, &forward);
    return OK;
}

enum err verb_user_quota_set(struct verb *v, const struct verb_user_row *u, struct verb_quota quota)
{
    const struct verb_quota before = {u->row->quota_bytes, u->row->quota_messages};
    return verb_quota_store(v, &(struct verb_quota_change){u->name, u->shard, u->account, before, quota});
}

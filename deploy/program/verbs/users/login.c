#include "deploy/program/verbs/users/login.h"

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/users/account.h"

static const char *login_state(bool disabled)
{
    return disabled ? "disabled=yes" : "disabled=no";
}

enum err verb_login_set(struct verb *v, const char *name, bool disabled)
{
    const Pb__ResolvedTarget *user;
    const Pb__ReadAccountResult *now;
    Pb__OpAccountDisable op = PB__OP_ACCOUNT_DISABLE__INIT;
    TRY(verb_account_find(v, name, &user));
    struct shard_id shard = {user->shard};
    struct account_id account = {user->account};
    TRY(verb_account_read(v, shard, account, &now));
    op.account = account.v;
    op.disabled = disabled;
    verb_audit(v, user->name, login_state(now->disabled), login_state(disabled));
    return verb_call(v, shard, account, METHOD_ACCOUNT_DISABLE, &op.base, NULL);
}

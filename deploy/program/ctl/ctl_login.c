#include "deploy/program/ctl/ctl_login.h"

#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_names.h"
#include "deploy/program/ctl/ctl_nodes.h"

static const char *login_state(bool disabled)
{
    return disabled ? "disabled=yes" : "disabled=no";
}

static enum err login_set(struct ctl *c, const char *name, bool disabled)
{
    const Pb__ResolvedTarget *user;
    const Pb__ReadAccountResult *now;
    Pb__OpAccountDisable op = PB__OP_ACCOUNT_DISABLE__INIT;
    TRY(ctl_account_find(c, name, &user));
    struct shard_id shard = {user->shard};
    struct account_id account = {user->account};
    TRY(ctl_account_read(c, shard, account, &now));
    op.account = account.v;
    op.disabled = disabled;
    ctl_audit(c, user->name, login_state(now->disabled), login_state(disabled));
    return ctl_call(c, shard, account, METHOD_ACCOUNT_DISABLE, &op.base, NULL);
}

int ctl_login_set(struct ctl *c, const char *what, const char *name, bool disabled)
{
    enum err e = login_set(c, name, disabled);
    if (e != OK) {
        return ctl_level_fail(what, name, e);
    }
    return 0;
}

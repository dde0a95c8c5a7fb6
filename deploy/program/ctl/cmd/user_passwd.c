#include "deploy/program/ctl/ctl_audit.h"
#include "deploy/program/ctl/ctl_input.h"
#include "frontend/auth/auth.h"

static enum err password_set(struct ctl *c, struct shard_id shard, struct account_id account, Pb__Credentials *cred)
{
    Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
    const Pb__ReadAccountResult *now;
    TRY(ctl_account_read(c, shard, account, &now));
    op.account = account.v;
    op.credentials = cred;
    ctl_audit(c, now->name, arena_printf(&c->arena, "scheme=%s", credentials_scheme_of(now->credentials).name),
              arena_printf(&c->arena, "scheme=%s password=new", credentials_scheme_of(cred).name));
    return ctl_call(c, shard, account, METHOD_CREDENTIALS_SET, &op.base, NULL);
}

static int user_passwd_run(struct ctl *c, int argc, char **argv)
{
    struct shard_id shard;
    struct account_id account;
    if (argc != 1) {
        return CTL_USAGE;
    }
    enum err e = ctl_account(c, argv[0], &shard, &account);
    if (e != OK) {
        return ctl_missing("user passwd", argv[0], e, CTL_NO_USER);
    }
    Pb__Credentials cred = PB__CREDENTIALS__INIT;
    if (ctl_credentials(c, &cred) != OK) {
        return 1;
    }
    e = password_set(c, shard, account, &cred);
    if (e != OK) {
        return ctl_fail("user passwd", argv[0], e);
    }
    return 0;
}

CTL_CMD(user_passwd) = {
    .name = "user passwd",
    .args = "ADDRESS",
    .help = "set a password from a prompt or stdin; sessions under the old one end",
    .run = user_passwd_run,
};

#include "deploy/program/verbs/audit.h"
#include "deploy/program/verbs/input.h"
#include "frontend/auth/auth.h"
#include "deploy/program/verbs/verb.h"

static enum err password_set(struct verb *v, struct shard_id shard, struct account_id account, Pb__Credentials *cred)
{
    Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
    const Pb__ReadAccountResult *now;
    TRY(verb_account_read(v, shard, account, &now));
    op.account = account.v;
    op.credentials = cred;
    verb_audit(v, now->name, arena_printf(&v->arena, "scheme=%s", credentials_scheme_of(now->credentials).name),
               arena_printf(&v->arena, "scheme=%s password=new", credentials_scheme_of(cred).name));
    return verb_call(v, shard, account, METHOD_CREDENTIALS_SET, &op.base, NULL);
}

static int user_passwd_run(struct verb *v, int argc, char **argv)
{
    struct shard_id shard;
    struct account_id account;
    if (argc != 1) {
        return CTL_USAGE;
    }
    enum err e = verb_account(v, argv[0], &shard, &account);
    if (e != OK) {
        return old_missing("user passwd", argv[0], e, VERB_NO_USER);
    }
    Pb__Credentials cred = PB__CREDENTIALS__INIT;
    if (old_credentials(v, &cred) != OK) {
        return 1;
    }
    e = password_set(v, shard, account, &cred);
    if (e != OK) {
        return old_fail("user passwd", argv[0], e);
    }
    return 0;
}

VERB(user_passwd) = {
    .name = "user passwd",
    .old_args = "ADDRESS",
    .help = "set a password from a prompt or stdin; sessions under the old one end",
    .old_run = user_passwd_run,
};

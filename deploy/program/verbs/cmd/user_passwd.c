#include "deploy/program/verbs/audit.h"
#include "frontend/auth/auth.h"
#include "deploy/program/verbs/verb.h"
#include "deploy/program/verbs/users/credentials.h"
#include "deploy/program/verbs/users/account.h"

static const struct verb_param params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the user"},
    {"none", PARAM_FLAG, PARAM_OPTION, "leave only application passwords and tokens"},
    VERB_PASSWORD_PARAM,
    {NULL},
};

static enum err user_passwd_run(struct verb *v)
{
    struct shard_id shard;
    struct account_id account;
    const Pb__ReadAccountResult *now;
    const char *change = "new";
    Pb__Credentials cred = PB__CREDENTIALS__INIT;
    Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
    TRY(verb_account(v, verb_text(v, "address"), &shard, &account));
    if (verb_given(v, "none")) {
        TRY(verb_require(v, FEATURE_APP_PASSWORDS));
        cred.password_off = true;
        change = "off";
    } else {
        TRY(verb_credentials(v, &cred));
    }
    TRY(verb_account_read(v, shard, account, &now));
    op.account = account.v;
    op.credentials = &cred;
    verb_audit(v, now->name, arena_printf(&v->arena, "scheme=%s", credentials_scheme_of(now->credentials).name),
               arena_printf(&v->arena, "scheme=%s password=%s", credentials_scheme_of(&cred).name, change));
    return verb_call(v, shard, account, METHOD_CREDENTIALS_SET, &op.base, NULL);
}

VERB(user_passwd) = {
    .name = "user passwd",
    .help = "set a password from a prompt or stdin; sessions under the old one end",
    .params = params,
    .missing = VERB_NO_USER,
    .run = user_passwd_run,
};

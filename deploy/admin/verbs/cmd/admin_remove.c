#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tokens/created.h"

static const struct verb_param admin_remove_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the administrator."},
    {"dry_run", PARAM_FLAG, PARAM_OPTION, "Change nothing. Only name the tokens that would stop working."},
    {NULL},
};

static enum err admin_remove_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    const Pb__TokenState *grant;
    TRY(verb_account_find(v, verb_text(v, "address"), &user));
    TRY(verb_grant_find(v, user->name, &grant));
    if (grant == NULL || !verb_token_covered(v, grant)) {
        return ERR_NOTFOUND;
    }
    verb_tokens_role_end_warn(v, user->name);
    if (verb_given(v, "dry_run")) {
        verb_say(v, CODED("nothing_changed", "nothing was changed"));
        return OK;
    }
    verb_token_audit(v, user->name, grant->token, NULL);
    return verb_token_remove(v, grant->token->id);
}

VERB(admin_remove) = {
    .name = "admin remove",
    .group = GROUP_CUSTOMERS,
    .help = "revoke a user's role in the console, end the sessions that use that role, and suspend the user's tokens",
    .params = admin_remove_params,
    .missing = PHRASE("no_administrator", "there is no such administrator"),
    .run = admin_remove_run,
    .route = "DELETE /v1/administrators/{address}",
    .role = ROLE_DOMAIN,
};

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/tokens/token.h"

static const struct verb_param admin_remove_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the administrator."},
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
    verb_token_audit(v, user->name, grant->token, NULL);
    return verb_token_remove(v, grant->token->id);
}

VERB(admin_remove) = {
    .name = "admin remove",
    .group = GROUP_CUSTOMERS,
    .help = "revoke a user's role in the console, and end the sessions that use that role",
    .params = admin_remove_params,
    .missing = "there is no such administrator",
    .run = admin_remove_run,
    .route = "DELETE /v1/administrators/{address}",
    .role = ROLE_DOMAIN,
};

#include "deploy/admin/verbs/tokens/token.h"

static const struct verb_param token_remove_params[] = {
    {"id", PARAM_WORD, PARAM_SUBJECT | PARAM_UNSCOPED, "ID of the token, as shown by `token list`."},
    {NULL},
};

static enum err token_remove_run(struct verb *v)
{
    return verb_token_revoke(v, PB__TOKEN_KIND__TOKEN_BEARER);
}

VERB(token_remove) = {
    .name = "token remove",
    .group = GROUP_CUSTOMERS,
    .help = "revoke a token at once, together with the sign-in links and sessions that were created with it",
    .params = token_remove_params,
    .missing = PHRASE("no_token", "there is no such token"),
    .run = token_remove_run,
    .route = "DELETE /v1/tokens/{id}",
    .role = ROLE_DOMAIN,
};

#include "deploy/admin/verbs/tokens/token.h"

static const struct verb_param console_kick_params[] = {
    {"id", PARAM_WORD, PARAM_SUBJECT | PARAM_UNSCOPED, "Id of the session to end, as listed by `console sessions`."},
    {NULL},
};

static enum err console_kick_run(struct verb *v)
{
    return verb_token_revoke(v, PB__TOKEN_KIND__TOKEN_SESSION);
}

VERB(console_kick) = {
    .name = "console kick",
    .group = GROUP_CUSTOMERS,
    .help = "end a console session",
    .params = console_kick_params,
    .missing = PHRASE("no_session", "there is no such session"),
    .run = console_kick_run,
    .route = "DELETE /v1/console-sessions/{id}",
    .role = ROLE_USER,
};

#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/users/session.h"

static const struct verb_param params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the user"},
    {NULL},
};

static enum err session_kick_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    TRY(verb_account_find(v, verb_text(v, "address"), &user));
    return verb_sessions_kick(v, (struct shard_id){user->shard}, (struct account_id){user->account}, user->name);
}

VERB(session_kick) = {
    .name = "session kick",
    .help = "end a user's sessions on all frontends; the user may log in again",
    .params = params,
    .run = session_kick_run,
    .route = "DELETE /v1/users/{address}/sessions",
    .role = ROLE_USER,
    .traits = VERB_LONG,
};

#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/users/session.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param session_list_params[] = {
    {"address", PARAM_USER, PARAM_OPTIONAL_SUBJECT, "List only the sessions of this user."},
    {NULL},
};

static enum err all_list(struct verb *v, bool *io_partial)
{
    uint32_t shards;
    TRY(verb_shards(v, &shards));
    for (struct shard_id shard = {1}; shard.v <= shards; shard.v++) {
        TRY(verb_session_rows(v, shard, (struct account_id){0}, io_partial));
    }
    return OK;
}

static enum err user_list(struct verb *v, const char *name, bool *io_partial)
{
    struct shard_id shard;
    struct account_id account;
    TRY(verb_account(v, name, &shard, &account));
    return verb_session_rows(v, shard, account, io_partial);
}

static enum err session_list_run(struct verb *v)
{
    bool partial = false;
    if (verb_given(v, "address")) {
        TRY(user_list(v, verb_text(v, "address"), &partial));
    } else {
        TRY(all_list(v, &partial));
    }
    return verb_sessions_end(v, partial);
}

VERB(session_list) = {
    .name = "session list",
    .group = GROUP_USERS,
    .help = "list the logged-in sessions on all frontends, with protocol, client, TLS, start time and frontend",
    .params = session_list_params,
    .rows = verb_session_cells,
    .forms = FORMS_ALL,
    .run = session_list_run,
    .route = "GET /v1/users/{address}/sessions",
    .role = ROLE_USER,
};

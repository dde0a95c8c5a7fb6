#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/session.h"

static const struct verb_param session_kick_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {NULL},
};

/* Frontends remember the answer of a login URL for one version of the credentials, so these are stored again as they
 * are. If they have changed meanwhile, they have another version already. */
static enum err login_cache_flush(struct verb *v, const Pb__ResolvedTarget *user)
{
    const struct shard_id shard = {user->shard};
    const struct account_id account = {user->account};
    const Pb__ReadAccountResult *row = NULL;
    Pb__OpCredentialsSet op = PB__OP_CREDENTIALS_SET__INIT;
    if (!user->has_login_url) {
        return OK;
    }
    TRY(verb_account_read(v, shard, account, &row));
    op.account = account.v;
    op.credentials = row->credentials;
    op.if_version = row->version;
    const enum err e = verb_call(v, shard, account, rpc_credentials_set(&op));
    if (e == ERR_STALE) {
        return OK;
    }
    return e;
}

/* The cache goes first, since a client logs in again at once. The sessions end also if the shard takes no writes. */
static enum err session_kick_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    TRY(verb_account_find(v, verb_text(v, "address"), &user));
    const enum err flushed = login_cache_flush(v, user);
    TRY(verb_sessions_kick(v, (struct shard_id){user->shard}, (struct account_id){user->account}, user->name));
    return flushed;
}

VERB(session_kick) = {
    .name = "session kick",
    .group = GROUP_USERS,
    .help = "end a user's sessions on all frontends; the user may log in again",
    .params = session_kick_params,
    .run = session_kick_run,
    .route = "DELETE /v1/users/{address}/sessions",
    .role = ROLE_USER,
    .traits = VERB_LONG,
};

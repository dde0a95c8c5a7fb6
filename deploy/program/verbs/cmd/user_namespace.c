#include "deploy/program/verbs/directory/names.h"
#include "deploy/program/verbs/users/account.h"
#include "deploy/program/verbs/users/namespace.h"

static const struct verb_param params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the user"},
    VERB_NAMESPACE_PARAMS,
    {NULL},
};

static const struct verb_cell fields[] = {
    VERB_NAMESPACE_CELLS,
    {NULL},
};

static enum err user_namespace_run(struct verb *v)
{
    const Pb__ResolvedTarget *user;
    const Pb__ReadAccountResult *row;
    TRY(verb_user_find(v, verb_text(v, "address"), &user));
    const struct shard_id shard = {user->shard};
    const struct account_id account = {user->account};
    TRY(verb_account_read(v, shard, account, &row));
    struct folder_namespace names = namespace_of(row->folder_namespace);
    if (verb_given(v, "prefix") || verb_given(v, "separator")) {
        TRY(verb_namespace_options(v, &names));
        TRY(verb_namespace_set(v, shard, account, user->name, names));
    }
    verb_namespace_give(v, names, 0);
    return OK;
}

VERB(user_namespace) = {
    .name = "user namespace",
    .help = "show or set the prefix and the separator of a user's folder names; a change ends the user's sessions",
    .params = params,
    .fields = fields,
    .forms = FORMS_ALL,
    .errors = {{ERR_NONEMPTY, "a folder was made below INBOX meanwhile; try again"}},
    .run = user_namespace_run,
    .route = "PUT /v1/users/{address}/namespace",
    .role = ROLE_DOMAIN,
};

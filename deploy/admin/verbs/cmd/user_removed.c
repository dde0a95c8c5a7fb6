#include <stdio.h>

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/accounts/removed.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/message/mail_address.h"

static const struct verb_param user_removed_params[] = {
    {"domain", PARAM_DOMAIN, PARAM_OPTIONAL_SUBJECT | PARAM_STRICT, "List only the removed accounts of this domain."},
    {NULL},
};

static const struct verb_cell user_removed_rows[] = {
    {"user", CELL_TEXT, "Address that the account had when it was removed."},
    {"account", CELL_NUMBER, "ID of the removed account, for use with `user restore`."},
    {"removed", CELL_TIME, "Time at which the account was removed."},
    {"messages", CELL_NUMBER, "Number of messages in the removed account."},
    {"bytes", CELL_BYTES, "Total size of the messages in the removed account."},
    {NULL},
};

static enum err removed_row(struct verb *v, struct shard_id shard, const Pb__RemovedAccount *a, void *user)
{
    (void)shard;
    if (verb_given(v, "domain") && !verb_name_same(v, a->name + mail_address_split_str(a->name).local.n, user)) {
        return OK;
    }
    VERB_ROW(v, {"user", .text = a->name}, {"account", .number = a->account},
             {"removed", .seconds = (int64_t)(a->removed_ms / 1000)}, {"messages", .number = a->used_messages},
             {"bytes", .number = a->used_bytes});
    return OK;
}

static enum err user_removed_run(struct verb *v)
{
    char whole_domain[VERB_DOMAIN_BYTES + 1];
    snprintf(whole_domain, sizeof(whole_domain), "@%s", verb_text_or(v, "domain", ""));
    return verb_removed_list(v, "", removed_row, whole_domain);
}

VERB(user_removed) = {
    .name = "user removed",
    .group = GROUP_RUNNING,
    .help = "list the removed accounts that `user restore` can still restore",
    .params = user_removed_params,
    .rows = user_removed_rows,
    .forms = FORMS_ALL,
    .run = user_removed_run,
    .route = "GET /v1/removed-users",
    .role = ROLE_DOMAIN,
};

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/senders.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param sender_show_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {NULL},
};

static enum err sender_show_run(struct verb *v)
{
    const Pb__ResolvedTarget *account;
    struct verb_senders lists;
    TRY(verb_account_find(v, verb_text(v, "address"), &account));
    TRY(verb_senders_get(v, account->name, &lists));
    verb_senders_give(v, &lists);
    return OK;
}

VERB(sender_show) = {
    .name = "sender show",
    .group = GROUP_RECEIVING,
    .help = "show a user's lists of blocked and allowed senders",
    .params = sender_show_params,
    .fields = verb_senders_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = sender_show_run,
    .route = "GET /v1/users/{address}/senders",
    .role = ROLE_USER,
};

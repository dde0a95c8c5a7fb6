#include "deploy/admin/verbs/aliases/forward.h"
#include "deploy/admin/verbs/directory/names.h"

static const struct verb_param forward_show_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Address of the user."},
    {NULL},
};

static enum err forward_show_run(struct verb *v)
{
    const Pb__ResolvedTarget *account;
    struct verb_targets alias;
    struct verb_forward forward;
    TRY(verb_account_find(v, verb_text(v, "address"), &account));
    TRY(verb_alias_get(v, account->name, &alias));
    TRY(verb_forward_of(v, account->name, &alias, &forward));
    verb_forward_give(v, &forward);
    return OK;
}

VERB(forward_show) = {
    .name = "forward show",
    .group = GROUP_USERS,
    .help = "show where a user's mail is forwarded",
    .params = forward_show_params,
    .fields = verb_forward_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = forward_show_run,
    .route = "GET /v1/users/{address}/forward",
    .role = ROLE_USER,
};

#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/vacation.h"

static const struct verb_param vacation_show_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {NULL},
};

static enum err vacation_show_run(struct verb *v)
{
    const Pb__ResolvedTarget *account;
    const Pb__Vacation *vacation;
    TRY(verb_account_find(v, verb_text(v, "address"), &account));
    TRY(verb_vacation_get(v, account->name, &vacation));
    verb_vacation_give(v, account, vacation);
    return OK;
}

VERB(vacation_show) = {
    .name = "vacation show",
    .group = GROUP_USERS,
    .help = "show a user's automatic reply",
    .params = vacation_show_params,
    .fields = verb_vacation_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = vacation_show_run,
    .route = "GET /v1/users/{address}/vacation",
    .role = ROLE_USER,
};

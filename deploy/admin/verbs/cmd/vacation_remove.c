#include "deploy/admin/verbs/directory/names.h"
#include "deploy/admin/verbs/users/vacation.h"

static const struct verb_param vacation_remove_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {NULL},
};

static enum err vacation_remove_edit(struct verb *v, const Pb__Vacation *old, void *user, const Pb__Vacation **out)
{
    (void)user;
    *out = NULL;
    return verb_vacation_precondition(v, old);
}

static enum err vacation_remove_run(struct verb *v)
{
    const Pb__ResolvedTarget *account;
    TRY(verb_account_find(v, verb_text(v, "address"), &account));
    return verb_vacation_change(v, account->name, vacation_remove_edit, NULL);
}

VERB(vacation_remove) = {
    .name = "vacation remove",
    .group = GROUP_USERS,
    .help = "turn off a user's automatic reply, and delete its text",
    .params = vacation_remove_params,
    .missing = VERB_NO_USER,
    .run = vacation_remove_run,
    .route = "DELETE /v1/users/{address}/vacation",
    .role = ROLE_USER,
};

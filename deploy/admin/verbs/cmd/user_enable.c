#include "deploy/admin/verbs/users/change.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param user_enable_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {NULL},
};

static enum err user_enable_run(struct verb *v)
{
    struct verb_user_row user;
    TRY(verb_user_row_find(v, verb_text(v, "address"), &user));
    return verb_user_disabled_set(v, &user, false);
}

VERB(user_enable) = {
    .name = "user enable",
    .group = GROUP_USERS,
    .help = "let a disabled user log in again",
    .params = user_enable_params,
    .run = user_enable_run,
};

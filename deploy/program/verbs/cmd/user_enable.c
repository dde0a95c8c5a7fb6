#include "deploy/program/verbs/users/login.h"
#include "deploy/program/verbs/verb.h"

static const struct verb_param params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the user"},
    {NULL},
};

static enum err user_enable_run(struct verb *v)
{
    return verb_login_set(v, verb_text(v, "address"), false);
}

VERB(user_enable) = {
    .name = "user enable",
    .help = "let a disabled user log in again",
    .params = params,
    .run = user_enable_run,
};

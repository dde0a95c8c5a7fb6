#include "deploy/program/verbs/users/login.h"
#include "deploy/program/verbs/verb.h"

static const struct verb_param params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "the user"},
    {NULL},
};

static enum err user_disable_run(struct verb *v)
{
    return verb_login_set(v, verb_text(v, "address"), true);
}

VERB(user_disable) = {
    .name = "user disable",
    .help = "refuse a user's logins and end the user's sessions; mail goes on arriving",
    .params = params,
    .run = user_disable_run,
};

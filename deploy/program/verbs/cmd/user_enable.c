#include "deploy/program/verbs/users/login.h"

static int user_enable_run(struct verb *v, int argc, char **argv)
{
    if (argc != 1) {
        return CTL_USAGE;
    }
    return verb_login_set(v, "user enable", argv[0], false);
}

VERB(user_enable) = {
    .name = "user enable",
    .old_args = "ADDRESS",
    .help = "let a disabled user log in again",
    .old_run = user_enable_run,
};

#include "deploy/program/verbs/users/login.h"

static int user_disable_run(struct verb *v, int argc, char **argv)
{
    if (argc != 1) {
        return CTL_USAGE;
    }
    return verb_login_set(v, "user disable", argv[0], true);
}

VERB(user_disable) = {
    .name = "user disable",
    .old_args = "ADDRESS",
    .help = "refuse a user's logins and end the user's sessions; mail goes on arriving",
    .old_run = user_disable_run,
};

#include "deploy/program/ctl/ctl_login.h"

static int user_disable_run(struct ctl *c, int argc, char **argv)
{
    if (argc != 1) {
        return CTL_USAGE;
    }
    return ctl_login_set(c, "user disable", argv[0], true);
}

CTL_CMD(user_disable) = {
    .name = "user disable",
    .args = "ADDRESS",
    .help = "refuse a user's logins and end the user's sessions; mail goes on arriving",
    .run = user_disable_run,
};

#include "deploy/program/ctl/ctl_login.h"

static int user_enable_run(struct ctl *c, int argc, char **argv)
{
    if (argc != 1) {
        return CTL_USAGE;
    }
    return ctl_login_set(c, "user enable", argv[0], false);
}

CTL_CMD(user_enable) = {
    .name = "user enable",
    .args = "ADDRESS",
    .help = "let a disabled user log in again",
    .run = user_enable_run,
};

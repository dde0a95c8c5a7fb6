#include "deploy/program/ctl/ctl_dkim.h"

static enum err add_pending(struct ctl *c, struct ctl_dkim *d, void *user)
{
    (void)user;
    return ctl_dkim_generate(c, d);
}

static int dkim_rotate_run(struct ctl *c, int argc, char **argv)
{
    struct ctl_dkim d;
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!ctl_dkim_open(c, "dkim rotate", argv[0], &d)) {
        return 1;
    }
    enum err e = ctl_dkim_change(c, &d, add_pending, NULL);
    if (e != OK) {
        return ctl_dkim_fail(&d, e);
    }
    return ctl_dkim_print_pending(c, &d);
}

CTL_CMD(dkim_rotate) = {
    .name = "dkim rotate",
    .args = "DOMAIN",
    .help = "make new DKIM keys, or the first ones, and print their records; they sign after `dkim activate`",
    .run = dkim_rotate_run,
};

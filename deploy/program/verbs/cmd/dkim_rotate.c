#include "deploy/program/verbs/domains/dkim.h"

static enum err add_pending(struct verb *v, struct verb_dkim *d, void *user)
{
    (void)user;
    return verb_dkim_generate(v, d);
}

static int dkim_rotate_run(struct verb *v, int argc, char **argv)
{
    struct verb_dkim d;
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!verb_dkim_open(v, "dkim rotate", argv[0], &d)) {
        return 1;
    }
    enum err e = verb_dkim_change(v, &d, add_pending, NULL);
    if (e != OK) {
        return verb_dkim_fail(&d, e);
    }
    return verb_dkim_print_pending(v, &d);
}

VERB(dkim_rotate) = {
    .name = "dkim rotate",
    .old_args = "DOMAIN",
    .help = "make new DKIM keys, or the first ones, and print their records; they sign after `dkim activate`",
    .old_run = dkim_rotate_run,
};

#include "deploy/program/verbs/sieve/sieve.h"
#include "proto/base/scope.h"

#define WHAT "sieve activate"

static int sieve_activate_run(struct verb *v, int argc, char **argv)
{
    struct verb_scripts all;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    enum err (*activate)(struct backend *, struct account_ref *, const char *) = script_store_activate;
    const char *name = ctl_option(&argc, argv, "--name");
    if (ctl_flag(&argc, argv, "--no-wait")) {
        activate = script_store_activate_soon;
    }
    if (argc == 2 && name == NULL) {
        name = argv[--argc];
    }
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!verb_sieve_open(v, WHAT, argv[0], &s)) {
        return 1;
    }
    if (s.global) {
        return verb_sieve_refuse(&s,
                                 "global scripts are not activated: those named before and after run by themselves");
    }
    if (!verb_sieve_choose(&s, name, &all, &name)) {
        return 1;
    }
    enum err e = verb_scripts_activate(&s, &all, name, activate);
    if (e != OK) {
        return verb_sieve_fail(&s, name, e);
    }
    return 0;
}

VERB(sieve_activate) = {
    .name = WHAT,
    .old_args = "ADDRESS [NAME | --name NAME] [--no-wait]",
    .help = "choose the Sieve script that runs for a user's mail; for a user's first script that takes up to 5 s",
    .old_run = sieve_activate_run,
};

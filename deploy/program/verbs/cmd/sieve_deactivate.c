#include "deploy/program/verbs/sieve/sieve.h"
#include "proto/base/scope.h"

#define WHAT "sieve deactivate"

static enum err active_script_unset(struct verb_sieve *s)
{
    struct verb_scripts all;
    TRY(verb_scripts_list(s, &all));
    return verb_scripts_activate(s, &all, "", script_store_activate);
}

static int sieve_deactivate_run(struct verb *v, int argc, char **argv)
{
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    if (argc != 1) {
        return CTL_USAGE;
    }
    if (!verb_sieve_open(v, WHAT, argv[0], &s)) {
        return 1;
    }
    if (s.global) {
        return verb_sieve_refuse(&s, "a global script runs until it is deleted (see `pillarbox ctl sieve delete`)");
    }
    enum err e = active_script_unset(&s);
    if (e != OK) {
        return verb_sieve_fail(&s, "", e);
    }
    return 0;
}

VERB(sieve_deactivate) = {
    .name = WHAT,
    .old_args = "ADDRESS",
    .help = "let none of a user's Sieve scripts run; they are kept",
    .old_run = sieve_deactivate_run,
};

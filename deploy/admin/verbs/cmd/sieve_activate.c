#include "deploy/admin/verbs/sieve/sieve.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"

static const struct verb_param sieve_activate_params[] = {
    VERB_SIEVE_USER_PARAM,
    {"name", PARAM_TEXT, PARAM_POSITION | PARAM_OPTION, "the script; without it, the only one"},
    {"no_wait", PARAM_FLAG, PARAM_OPTION, "do not wait until all frontends have heard of it"},
    {NULL},
};

static enum err sieve_activate_run(struct verb *v)
{
    struct verb_scripts all;
    const char *name;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    TRY(verb_sieve_open(v, verb_text(v, "owner"), &s));
    if (s.global) {
        return verb_sieve_fail(&s, ERR_INVAL,
                               "global scripts are not activated: those named before and after run by themselves");
    }
    TRY(verb_sieve_choose(&s, verb_text(v, "name"), &all, &name));
    return verb_sieve_report(&s, name, verb_scripts_activate(&s, &all, name, !verb_given(v, "no_wait")));
}

VERB(sieve_activate) = {
    .name = "sieve activate",
    .group = GROUP_USERS,
    .help = "choose the Sieve script that runs for a user's mail; for a user's first script that takes up to 5 s",
    .params = sieve_activate_params,
    .run = sieve_activate_run,
};

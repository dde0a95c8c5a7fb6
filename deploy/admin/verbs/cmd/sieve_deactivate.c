#include "deploy/admin/verbs/sieve/sieve.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"

static const struct verb_param sieve_deactivate_params[] = {
    VERB_SIEVE_USER_PARAM,
    {NULL},
};

static enum err sieve_deactivate_run(struct verb *v)
{
    struct verb_scripts all;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    TRY(verb_sieve_open(v, verb_text(v, "owner"), &s));
    if (s.global) {
        return verb_sieve_fail(&s, ERR_INVAL,
                               PHRASE("sieve.global_deactivate", "a global script cannot be deactivated; it runs until "
                                                                 "it is deleted (see `pillarbox ctl sieve delete`)"));
    }
    TRY(verb_scripts_list(&s, &all));
    return verb_sieve_report(&s, "", verb_scripts_activate(&s, &all, "", true));
}

VERB(sieve_deactivate) = {
    .name = "sieve deactivate",
    .group = GROUP_USERS,
    .help = "deactivate a user's active Sieve script; all scripts remain stored",
    .params = sieve_deactivate_params,
    .run = sieve_deactivate_run,
};

#include "deploy/admin/verbs/sieve/sieve.h"
#include "deploy/admin/verbs/tokens/bearer.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"

static const struct verb_param sieve_activate_params[] = {
    VERB_SIEVE_USER_PARAM,
    {"name", PARAM_TEXT, PARAM_POSITION | PARAM_OPTION,
     "Name of the script to activate. It can be omitted if the user has only one script."},
    {"no_wait", PARAM_FLAG, PARAM_OPTION,
     "Return at once, without waiting until the change has reached all frontends."},
    {NULL},
};

static enum err sieve_activate_run(struct verb *v)
{
    struct verb_scripts all;
    const char *name;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    TRY(verb_diversion_guard(v, "owner"));
    TRY(verb_sieve_open(v, verb_text(v, "owner"), &s));
    if (s.global) {
        return verb_sieve_fail(
            &s, ERR_INVAL,
            PHRASE("sieve.global_activate",
                   "global scripts cannot be activated; the scripts named `before` and `after` run automatically"));
    }
    TRY(verb_sieve_choose(&s, verb_text(v, "name"), &all, &name));
    return verb_sieve_report(&s, name, verb_scripts_activate(&s, &all, name, !verb_given(v, "no_wait")));
}

VERB(sieve_activate) = {
    .name = "sieve activate",
    .group = GROUP_USERS,
    .help = "choose the Sieve script that filters a user's mail; a user's first script can take up to 5 seconds to "
            "take effect",
    .params = sieve_activate_params,
    .run = sieve_activate_run,
};

#include "deploy/admin/verbs/sieve/sieve.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"

static const struct verb_param sieve_delete_params[] = {
    VERB_SIEVE_OWNER_PARAM,
    {"name", PARAM_TEXT, PARAM_ARG | PARAM_OPTION | PARAM_UNSCOPED, "Name of the Sieve script."},
    {"no_wait", PARAM_FLAG, PARAM_OPTION,
     "When deleting a global script, return without waiting until all frontends have stopped using it."},
    {NULL},
};

static enum err named_script_delete(struct verb_sieve *s, const char *name)
{
    struct verb_scripts all;
    if (s->global) {
        return verb_sieve_global_set(s, name, NULL);
    }
    TRY(verb_scripts_list(s, &all));
    const struct script_info *script = verb_scripts_named(&all, name);
    if (script == NULL) {
        return ERR_NOTFOUND;
    }
    if (verb_sieve_by_api(s->verb)) {
        struct slice text;
        TRY(verb_script_precondition(s, script, &text));
    }
    s->before = verb_sieve_words(s, script);
    s->after = "";
    return script_store_delete(s->backend, &s->account, name);
}

static enum err sieve_delete_run(struct verb *v)
{
    const char *name = verb_text(v, "name");
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    TRY(verb_sieve_open(v, verb_text(v, "owner"), &s));
    TRY(verb_sieve_report(&s, name, named_script_delete(&s, name)));
    if (s.global && !verb_given(v, "no_wait")) {
        verb_sieve_global_await();
    }
    return OK;
}

VERB(sieve_delete) = {
    .name = "sieve delete",
    .group = GROUP_USERS,
    .help = "delete a global Sieve script, or a user's script that is not active",
    .params = sieve_delete_params,
    .run = sieve_delete_run,
    .route = "DELETE /v1/users/{address}/scripts/{name}",
    .role = ROLE_USER,
};

#include "deploy/admin/verbs/sieve/sieve_running.h"
#include "proto/base/scope.h"

static const struct verb_param sieve_redirects_params[] = {
    {"address", PARAM_USER, PARAM_SUBJECT, "Email address of the user."},
    {NULL},
};

static enum err script_row(struct verb_sieve *s, const struct verb_running_script *script, void *user)
{
    (void)user;
    verb_running_script_row(s->verb, script);
    return OK;
}

static enum err sieve_redirects_run(struct verb *v)
{
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    TRY(verb_sieve_open(v, verb_text(v, "address"), &s));
    if (s.global) {
        return ERR_NOTFOUND;
    }
    return verb_running_scripts_visit(&s, script_row, NULL);
}

VERB(sieve_redirects) = {
    .name = "sieve redirects",
    .group = GROUP_USERS,
    .help = "show where a user's active Sieve script and IMAPSIEVE scripts can send mail",
    .params = sieve_redirects_params,
    .rows = verb_running_script_cells,
    .forms = FORMS_ALL,
    .missing = VERB_NO_USER,
    .run = sieve_redirects_run,
    .route = "GET /v1/users/{address}/redirects",
    .role = ROLE_USER,
};

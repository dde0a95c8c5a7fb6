#include "deploy/admin/verbs/sieve/sieve.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"

static const struct verb_param sieve_list_params[] = {
    VERB_SIEVE_OWNER_PARAM,
    {NULL},
};

static const struct verb_cell sieve_list_rows[] = {
    {"name", CELL_TEXT, "Name of the Sieve script."},
    {"bytes", CELL_BYTES, "Size of the script's source text."},
    {"active", CELL_BOOL, "Whether the script is active, so that it runs at each delivery.", .title = "state"},
    {NULL},
};

static enum err sieve_list_run(struct verb *v)
{
    struct verb_scripts all;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    TRY(verb_sieve_open(v, verb_text(v, "owner"), &s));
    TRY(verb_scripts_list(&s, &all));
    for (size_t i = 0; i < all.n; i++) {
        const struct script_info *script = &all.list[i];
        VERB_ROW(v, {"name", .text = script->name}, {"bytes", .number = script->bytes},
                 {"active", .flag = script->active, .shown = script->active ? "active" : "-"});
    }
    return OK;
}

VERB(sieve_list) = {
    .name = "sieve list",
    .group = GROUP_USERS,
    .help = "list a user's Sieve scripts, or the global scripts of a domain or of the cluster",
    .params = sieve_list_params,
    .rows = sieve_list_rows,
    .forms = FORMS_ALL,
    .run = sieve_list_run,
    .route = "GET /v1/users/{address}/scripts",
    .role = ROLE_USER,
};

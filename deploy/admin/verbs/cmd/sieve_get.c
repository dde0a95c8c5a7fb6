#include "deploy/admin/verbs/context/resource.h"
#include "deploy/admin/verbs/sieve/sieve.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/base/scope.h"

static const struct verb_param sieve_get_params[] = {
    VERB_SIEVE_OWNER_PARAM,
    {"name", PARAM_TEXT, PARAM_POSITION | PARAM_OPTION | PARAM_UNSCOPED,
     "Name of the Sieve script. The default is the active script, or the only script if there is just one."},
    {NULL},
};

static const struct verb_cell sieve_get_fields[] = {
    {"name", CELL_TEXT, "Name of the Sieve script."},
    {"text", CELL_TEXT, "Source text of the script, exactly as it was uploaded."},
    {"active", CELL_BOOL, "Whether the script is active, so that it runs at each delivery."},
    {NULL},
};

static enum err script_text_get(struct verb_sieve *s, const char *name, struct slice *out)
{
    if (s->global) {
        return verb_sieve_global_get(s, name, out);
    }
    return script_store_get(s->backend, &s->account, name, &s->verb->arena, out);
}

static enum err sieve_get_run(struct verb *v)
{
    struct verb_scripts all;
    struct slice text;
    const char *name;
    SCOPED(verb_sieve_close) struct verb_sieve s = {.backend = NULL};
    TRY(verb_sieve_open(v, verb_text(v, "owner"), &s));
    TRY(verb_sieve_choose(&s, verb_text(v, "name"), &all, &name));
    TRY(verb_sieve_report(&s, name, script_text_get(&s, name, &text)));
    if (!verb_sieve_by_api(v)) {
        return verb_write(v, text);
    }
    const bool active = verb_scripts_named(&all, name)->active;
    const char *copy = arena_slice_str(&v->arena, text);
    TRY_ALLOC(copy);
    verb_version(v, verb_script_version(text, active));
    VERB_FIELDS(v, {"name", .text = name}, {"text", .text = copy}, {"active", .flag = active});
    return OK;
}

VERB(sieve_get) = {
    .name = "sieve get",
    .group = GROUP_USERS,
    .help = "print a Sieve script exactly as it was uploaded; the default is the active script, or the only script",
    .summary = "get a Sieve script exactly as it was uploaded",
    .params = sieve_get_params,
    .fields = sieve_get_fields,
    .run = sieve_get_run,
    .route = "GET /v1/users/{address}/scripts/{name}",
    .role = ROLE_USER,
};

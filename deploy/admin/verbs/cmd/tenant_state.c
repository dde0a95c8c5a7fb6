#include "deploy/admin/verbs/apply/state.h"
#include "deploy/admin/verbs/directory/tenant.h"
#include "proto/base/scope.h"

#define DOCUMENT_BYTES_MAX ((size_t)1 << 30)

static const struct verb_param tenant_state_params[] = {
    {"tenant", PARAM_TENANT, PARAM_SUBJECT, "Name of the tenant."},
    {NULL},
};

static int dumped_append(const char *bytes, size_t n, void *out)
{
    return -(buf_append(out, bytes, n) != OK);
}

static enum err value_append(struct buf *out, const json_t *value, size_t flags)
{
    if (json_dump_callback(value, dumped_append, out, flags) != 0) {
        return ERR_LIMIT;
    }
    return OK;
}

/* Each entry has a line, so that two documents can be compared by lines. */
static enum err entries_append(struct buf *out, enum state_kind kind, json_t *entries)
{
    const char *between = "";
    const char *name;
    json_t *entry;
    if (verb_state_is_setting(kind) && json_object_size(entries) == 0) {
        return OK;
    }
    TRY(buf_printf(out, ",\n \"%s\": [", verb_state_def(kind)->list));
    json_object_foreach(entries, name, entry)
    {
        json_object_del(entry, "tenant");
        if (!verb_state_is_forward(entry) && !verb_state_is_only_name(kind, entry)) {
            TRY(buf_printf(out, "%s\n  ", between));
            TRY(value_append(out, entry, 0));
            between = ",";
        }
    }
    return buf_printf(out, "\n ]");
}

static enum err tenant_state_run(struct verb *v)
{
    SCOPED(verb_state_fini) struct verb_state state = {.entries = {NULL}};
    SCOPED_BUF(text, DOCUMENT_BYTES_MAX);
    TRY(verb_state_read(v, verb_text(v, "tenant"), NULL, &state));
    const json_t *tenant = json_object_get(state.entries[STATE_TENANT], verb_text(v, "tenant"));
    if (tenant == NULL) {
        return ERR_NOTFOUND;
    }
    TRY(buf_printf(&text, "{"));
    TRY(value_append(&text, tenant, JSON_EMBED));
    for (enum state_kind kind = STATE_DOMAIN; kind < STATE_KINDS; kind++) {
        TRY(entries_append(&text, kind, state.entries[kind]));
    }
    TRY(buf_printf(&text, "}\n"));
    return verb_write(v, buf_slice(&text));
}

VERB(tenant_state) = {
    .name = "tenant state",
    .group = GROUP_CUSTOMERS,
    .help = "print a tenant with its domains, users, aliases and identities, in the format that `apply` accepts; "
            "passwords are omitted",
    .summary = "get a tenant with its domains, users, aliases and identities, in the format that /v1/apply accepts; "
               "passwords are omitted",
    .params = tenant_state_params,
    .missing = VERB_NO_TENANT,
    .run = tenant_state_run,
    .route = "GET /v1/tenants/{tenant}/state",
    .role = ROLE_TENANT,
    .media_type = "application/json",
};

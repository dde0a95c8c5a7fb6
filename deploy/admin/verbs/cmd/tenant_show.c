#include "deploy/admin/verbs/tenants/cells.h"
#include "deploy/admin/verbs/verb.h"

static const struct verb_param tenant_show_params[] = {
    {"tenant", PARAM_TENANT, PARAM_SUBJECT, "Name of the tenant."},
    {NULL},
};

static enum err tenant_show_run(struct verb *v)
{
    const Pb__Tenant *t;
    TRY(verb_tenant_get(v, verb_text(v, "tenant"), &t));
    verb_version(v, t->version);
    verb_tenant_give(v, t, verb_fields);
    return OK;
}

VERB(tenant_show) = {
    .name = "tenant show",
    .group = GROUP_CUSTOMERS,
    .help = "show a tenant's limits and resource counts",
    .params = tenant_show_params,
    .fields = verb_tenant_cells,
    .forms = FORMS_ALL,
    .missing = VERB_NO_TENANT,
    .run = tenant_show_run,
    .route = "GET /v1/tenants/{tenant}",
    .role = ROLE_TENANT,
};

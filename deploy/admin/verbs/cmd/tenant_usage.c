#include "deploy/admin/verbs/directory/tenant.h"
#include "deploy/admin/verbs/tenants/accounts.h"

static const struct verb_param tenant_usage_params[] = {
    {"tenant", PARAM_TENANT, PARAM_SUBJECT, "Name of the tenant."},
    {NULL},
};

static const struct verb_cell tenant_usage_fields[] = {
    {"tenant", CELL_TEXT, "Name of the tenant."},
    {"domains", CELL_NUMBER, "Number of domains that the tenant owns."},
    {"users", CELL_NUMBER, "Number of users in the tenant's domains."},
    {"aliases", CELL_NUMBER, "Number of aliases in the tenant's domains, not counting users' forwards."},
    {"quota_bytes", CELL_BYTES, "Sum of the quotas of the tenant's users."},
    {"unlimited_users", CELL_NUMBER, "Number of the tenant's users who have no quota."},
    {"used_bytes", CELL_BYTES, "Total size of the mail of the tenant's users."},
    {"used_messages", CELL_NUMBER, "Total number of messages that the tenant's users store."},
    {NULL},
};

static enum err use_sum(struct verb *v, const struct verb_domain_account *page, size_t n, void *user)
{
    struct verb_domain_account *sum = user;
    (void)v;
    for (size_t i = 0; i < n; i++) {
        sum->used_bytes += page[i].used_bytes;
        sum->used_messages += page[i].used_messages;
    }
    return OK;
}

static enum err domain_use_sum(struct verb *v, const Pb__HostedDomain *domain, void *sum)
{
    arena_reset(&v->arena);
    if (domain->counts->users == 0) {
        return OK;
    }
    return verb_domain_accounts(v, domain->name, use_sum, sum);
}

static enum err tenant_usage_run(struct verb *v)
{
    struct verb_domain_account sum = {.item = NULL};
    const Pb__Tenant *t;
    TRY(verb_tenant_get(v, verb_text(v, "tenant"), &t));
    const uint64_t id = t->id;
    TRY(verb_tenant_domains_visit(v, id, domain_use_sum, &sum));
    TRY(verb_tenant_by_id(v, id, &t));
    VERB_FIELDS(v, {"tenant", .text = t->name}, {"domains", .number = t->counts->domains},
                {"users", .number = t->counts->users}, {"aliases", .number = t->counts->aliases},
                {"quota_bytes", .number = t->counts->quota_bytes},
                {"unlimited_users", .number = t->counts->unlimited_users}, {"used_bytes", .number = sum.used_bytes},
                {"used_messages", .number = sum.used_messages});
    return OK;
}

VERB(tenant_usage) = {
    .name = "tenant usage",
    .group = GROUP_CUSTOMERS,
    .help = "show a tenant's total usage, including the mail of all its users",
    .params = tenant_usage_params,
    .fields = tenant_usage_fields,
    .forms = FORMS_ALL,
    .missing = VERB_NO_TENANT,
    .run = tenant_usage_run,
    .route = "GET /v1/tenants/{tenant}/usage",
    .role = ROLE_TENANT,
};

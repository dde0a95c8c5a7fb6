#include "deploy/admin/verbs/tenants/cells.h"
#include "deploy/admin/verbs/tenants/write.h"
#include "deploy/admin/verbs/verb.h"
#include "proto/message/utf8.h"
#include "storage/directory/tenants.h"

static enum err tenant_name_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    (void)out;
    if (!dir_tenant_name_valid(slice_str(text))) {
        return verb_fail(
            v, ERR_INVAL, p->name,
            CODED("tenant.bad_name",
                  "a tenant's name must consist of up to 63 characters from a-z, 0-9, '.', '_' and '-', and "
                  "must begin with a-z or 0-9"));
    }
    return OK;
}

static enum err external_id_check(struct verb *v, const struct verb_param *p, const char *text, uint64_t *out)
{
    enum utf8_stop stop;
    (void)out;
    if (!dir_external_id_valid(slice_str(text)) || !verb_printable(text) ||
        utf8_valid_bytes(slice_str(text), &stop) != strlen(text)) {
        return verb_fail(v, ERR_INVAL, p->name,
                         CODED("tenant.bad_external_id",
                               "an external id must be at most 128 bytes of UTF-8, without control characters"));
    }
    return OK;
}

#define LIMIT_USE (PARAM_OPTION | PARAM_NULLABLE)

static const struct verb_param tenant_set_params[] = {
    {"tenant", PARAM_TENANT, PARAM_SUBJECT, "Name of the tenant.", .check = tenant_name_check},
    {"suspended", PARAM_BOOL, PARAM_OPTION,
     "Whether the tenant is suspended. A suspended tenant cannot make changes and its users cannot log in, but their "
     "mail is still delivered."},
    {"external_id", PARAM_TEXT, PARAM_OPTION | PARAM_NULLABLE,
     "Identifier of the tenant in an external system, such as a billing system.", .label = "ID",
     .check = external_id_check},
    {"domains", PARAM_NUMBER, LIMIT_USE, "Maximum number of domains that the tenant may have. 0 means unlimited.",
     .label = "N", .max = INT64_MAX, .member = "limits.domains"},
    {"users", PARAM_NUMBER, LIMIT_USE, "Maximum number of users that the tenant may have. 0 means unlimited.",
     .label = "N", .max = INT64_MAX, .member = "limits.users"},
    {"aliases", PARAM_NUMBER, LIMIT_USE, "Maximum number of aliases that the tenant may have. 0 means unlimited.",
     .label = "N", .max = INT64_MAX, .member = "limits.aliases"},
    {"quota", PARAM_BYTES, LIMIT_USE, "Maximum sum of the quotas of the tenant's users. 0 means unlimited.",
     .label = "BYTES", .member = "limits.quota_bytes"},
    {NULL},
};

static void member_take(const struct verb *v, const char *name, uint64_t *io)
{
    if (verb_sets(v, name)) {
        *io = verb_number(v, name);
    }
}

static enum err tenant_edit(struct verb *v, Pb__Tenant *io)
{
    TRY(verb_precondition(v, io->id != 0, io->version));
    if (verb_given(v, "suspended")) { /* an order that is repeated must not end a suspension */
        io->suspended = verb_number(v, "suspended") != 0;
    }
    if (verb_sets(v, "external_id")) {
        io->external_id = (char *)(uintptr_t)verb_text_or(v, "external_id", "");
    }
    member_take(v, "domains", &io->limits->domains);
    member_take(v, "users", &io->limits->users);
    member_take(v, "aliases", &io->limits->aliases);
    member_take(v, "quota", &io->limits->quota_bytes);
    return OK;
}

static void excess_warn(struct verb *v, const char *what, uint64_t count, uint64_t limit)
{
    if (limit != 0 && count > limit) {
        verb_warn_on(
            v, verb_text(v, "tenant"),
            CODED("tenant.above_limit limit",
                  "the tenant is above its limit of %s; the limit is stored, but nothing that the tenant already "
                  "has is removed"),
            what);
    }
}

static enum err tenant_set_run(struct verb *v)
{
    const Pb__Tenant *t;
    bool made;
    TRY(verb_tenant_change(v, verb_text(v, "tenant"), tenant_edit, &made));
    TRY(verb_tenant_get(v, verb_text(v, "tenant"), &t));
    if (made) {
        verb_created(v);
        verb_advise(v, "the tenant %s is new", t->name);
    }
    excess_warn(v, "domains", t->counts->domains, t->limits->domains);
    excess_warn(v, "users", t->counts->users, t->limits->users);
    excess_warn(v, "aliases", t->counts->aliases, t->limits->aliases);
    excess_warn(v, "quota", t->counts->quota_bytes, t->limits->quota_bytes);
    if (t->limits->quota_bytes != 0 && t->counts->unlimited_users > 0) {
        verb_warn_on(
            v, t->name,
            CODED(
                "tenant.unlimited_users",
                "some of the tenant's users have no quota, so the tenant's quota limit does not restrict their mail"));
    }
    verb_version(v, t->version);
    verb_tenant_give(v, t, verb_fields);
    return OK;
}

VERB(tenant_set) = {
    .name = "tenant set",
    .group = GROUP_CUSTOMERS,
    .help = "create a tenant, change its limits, or suspend it",
    .params = tenant_set_params,
    .fields = verb_tenant_cells,
    .forms = FORMS_ALL,
    .missing = VERB_NO_TENANT,
    .run = tenant_set_run,
    .route = "PUT|PATCH /v1/tenants/{tenant}",
    .role = ROLE_PROVIDER,
};

#include "deploy/admin/verbs/tenants/cells.h"

#include "deploy/admin/verbs/verb.h"

const struct verb_cell verb_tenant_cells[] = {
    {"tenant", CELL_TEXT, "Name of the tenant."},
    {"suspended", CELL_BOOL,
     "Whether the tenant is suspended, so that it cannot make changes and its users cannot log in."},
    {"external_id", CELL_TEXT, "Identifier of the tenant in an external system, such as a billing system."},
    {"counts.domains", CELL_NUMBER, "Number of domains that the tenant owns.", .title = "domains"},
    {"counts.users", CELL_NUMBER, "Number of users in the tenant's domains.", .title = "users"},
    {"counts.aliases", CELL_NUMBER, "Number of aliases in the tenant's domains, not counting users' forwards.",
     .title = "aliases"},
    {"counts.quota_bytes", CELL_BYTES, "Sum of the quotas of the tenant's users.", .title = "quota"},
    {"counts.unlimited_users", CELL_NUMBER, "Number of the tenant's users who have no quota.", .title = "no_quota"},
    {"limits.domains", CELL_NUMBER, "Maximum number of domains that the tenant may have. 0 means unlimited.",
     .zero = "-", .title = "max_domains"},
    {"limits.users", CELL_NUMBER, "Maximum number of users that the tenant may have. 0 means unlimited.", .zero = "-",
     .title = "max_users"},
    {"limits.aliases", CELL_NUMBER, "Maximum number of aliases that the tenant may have. 0 means unlimited.",
     .zero = "-", .title = "max_aliases"},
    {"limits.quota_bytes", CELL_BYTES, "Maximum sum of the quotas of the tenant's users. 0 means unlimited.",
     .zero = "-", .title = "max_quota"},
    {"created", CELL_TIME, "Time at which the tenant was created.", .only = FORM_JSON},
    {"tenant_id", CELL_NUMBER, "ID of the tenant. An ID is never reused for another tenant.", .only = FORM_JSON},
    {"held", CELL_BOOL, "Whether the tenant's outgoing mail is on hold.", .only = FORM_JSON},
    {NULL},
};

void verb_tenant_give(struct verb *v, const Pb__Tenant *t, void (*give)(struct verb *, struct verb_value *, size_t))
{
    give(v, VERB_VALUES({"tenant", .text = t->name}, {"suspended", .flag = t->suspended},
                        {"external_id", .text = t->external_id, .none = t->external_id[0] == '\0'},
                        {"counts.domains", .number = t->counts->domains}, {"counts.users", .number = t->counts->users},
                        {"counts.aliases", .number = t->counts->aliases},
                        {"counts.quota_bytes", .number = t->counts->quota_bytes},
                        {"counts.unlimited_users", .number = t->counts->unlimited_users},
                        {"limits.domains", .number = t->limits->domains}, {"limits.users", .number = t->limits->users},
                        {"limits.aliases", .number = t->limits->aliases},
                        {"limits.quota_bytes", .number = t->limits->quota_bytes}, {"created", .seconds = t->created_s},
                        {"tenant_id", .number = t->id}, {"held", .flag = t->held}));
}

#include "deploy/admin/verbs/tenants/cells.h"

#include "deploy/admin/verbs/verb.h"

const struct verb_cell verb_tenant_cells[] = {
    {"tenant", CELL_TEXT, "its name"},
    {"suspended", CELL_BOOL, "whether its logins and changes are refused"},
    {"external_id", CELL_TEXT, "what a billing system calls it"},
    {"counts.domains", CELL_NUMBER, "how many it has", .title = "domains"},
    {"counts.users", CELL_NUMBER, "how many it has", .title = "users"},
    {"counts.aliases", CELL_NUMBER, "how many it has, without users' forwards", .title = "aliases"},
    {"counts.quota_bytes", CELL_BYTES, "the sum of its users' quotas", .title = "quota"},
    {"counts.unlimited_users", CELL_NUMBER, "its users without a quota", .title = "no_quota"},
    {"limits.domains", CELL_NUMBER, "0: no limit", .zero = "-", .title = "max_domains"},
    {"limits.users", CELL_NUMBER, "0: no limit", .zero = "-", .title = "max_users"},
    {"limits.aliases", CELL_NUMBER, "0: no limit", .zero = "-", .title = "max_aliases"},
    {"limits.quota_bytes", CELL_BYTES, "of the sum of its users' quotas; 0: no limit", .zero = "-",
     .title = "max_quota"},
    {"created", CELL_TIME, "when it was made", .only = FORM_JSON},
    {"tenant_id", CELL_NUMBER, "is never given to another tenant", .only = FORM_JSON},
    {"held", CELL_BOOL, "whether its outgoing mail is on hold", .only = FORM_JSON},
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

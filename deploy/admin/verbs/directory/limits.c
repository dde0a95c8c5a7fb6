#include "deploy/admin/verbs/directory/limits.h"

#include <inttypes.h>

#include "deploy/admin/verbs/context/note.h"
#include "deploy/admin/verbs/context/wording.h"
#include "proto/base/minmax.h"

/* --- refusals --- */

static enum err quota_refuse(struct verb *v, const char *name, const Pb__Tenant *t, const uint64_t *wanted_bytes)
{
    char limit[VERB_SIZE_TEXT_BYTES];
    char left[VERB_SIZE_TEXT_BYTES];
    const struct phrase *fault = PHRASE("limit.quota_bad", "a quota is missing or too large");
    if (wanted_bytes != NULL && *wanted_bytes == 0) {
        fault = PHRASE("limit.quota_needed", "each user needs a quota");
    } else if (wanted_bytes != NULL) {
        fault = PHRASE("limit.quota_large", "the quota is too large");
    }
    const uint64_t all = t->limits->quota_bytes;
    verb_code(v, "quota_limit");
    return verb_fail_on(
        v, ERR_LIMIT, NULL, name,
        CODED("limit.shared reason all left", "%p: the tenant's users share %s, of which %s is still unassigned"),
        NESTED(fault), verb_size_text(all, limit), verb_size_text(all - u64_min(all, t->counts->quota_bytes), left));
}

enum err verb_room_require(struct verb *v, enum dir_measure measure, const Pb__Tenant *t, uint64_t more)
{
    const struct {
        const char *code;
        const struct phrase *what;
        uint64_t count;
        uint64_t limit;
    } all[DIR_LIMITS] = {
        [DIR_DOMAINS] = {"domains_limit", PHRASE("limit.domains", "domains"), t->counts->domains, t->limits->domains},
        [DIR_USERS] = {"users_limit", PHRASE("limit.users", "users"), t->counts->users, t->limits->users},
        [DIR_ALIASES] = {"aliases_limit", PHRASE("limit.aliases", "aliases"), t->counts->aliases, t->limits->aliases},
        [DIR_QUOTA_BYTES] = {"quota_limit", PHRASE("limit.quota", "quota"), t->counts->quota_bytes,
                             t->limits->quota_bytes},
    };
    const uint64_t count = all[measure].count;
    const uint64_t limit = all[measure].limit;
    if (more == 0 || limit == 0 || (count <= limit && more <= limit - count)) {
        return OK;
    }
    verb_code(v, all[measure].code);
    if (measure == DIR_QUOTA_BYTES) {
        char sizes[3][VERB_SIZE_TEXT_BYTES];
        return verb_fail(v, ERR_LIMIT, NULL,
                         CODED("limit.counted reason limit used more",
                               "the tenant's limit of %p is %s; the tenant has %s, and this change needs %s more"),
                         NESTED(all[measure].what), verb_size_text(limit, sizes[0]), verb_size_text(count, sizes[1]),
                         verb_size_text(more, sizes[2]));
    }
    return verb_fail(v, ERR_LIMIT, NULL,
                     CODED("limit.counted reason limit used more",
                           "the tenant's limit of %p is %" PRIu64 "; the tenant has %" PRIu64
                           ", and this change needs %" PRIu64 " more"),
                     NESTED(all[measure].what), limit, count, more);
}

enum err verb_tenant_refusal(struct verb *v, enum err e, const char *name, struct verb_growth growth)
{
    const Pb__HostedDomain *domain;
    const Pb__Tenant *tenant;
    if (e != ERR_QUOTA) {
        return e;
    }
    TRY(verb_domain_owner(v, name, &domain));
    if (domain->tenant == 0) { /* the sum of the domain's quotas would overflow */
        return verb_fail_on(v, ERR_LIMIT, NULL, name, CODED("limit.quota_large", "the quota is too large"));
    }
    TRY(verb_tenant_by_id(v, domain->tenant, &tenant));
    TRY(verb_room_require(v, DIR_USERS, tenant, growth.users));
    TRY(verb_room_require(v, DIR_ALIASES, tenant, growth.aliases));
    if (tenant->limits->quota_bytes == 0) { /* there is room again by now, or a batch had several tenants' names */
        return verb_fail_on(v, ERR_LIMIT, NULL, name,
                            CODED("limit.was_reached", "one of the tenant's limits was reached"));
    }
    return quota_refuse(v, name, tenant, growth.quota_bytes);
}

/* --- quotas --- */

enum err verb_reservation_read(struct verb *v, const char *name, struct account_id account,
                               struct verb_reservation *out)
{
    Pb__ReadDomains req = PB__READ_DOMAINS__INIT;
    const Pb__ReadDomainsResult *r;
    req.name = (char *)(uintptr_t)name;
    req.account = account.v;
    enum err e = verb_domains_read(v, &req, &r);
    if (e == ERR_UNSUPPORTED) {
        *out = (struct verb_reservation){.counted = false};
        return OK;
    }
    TRY(e);
    *out = (struct verb_reservation){r->n_domains > 0 && r->domains[0]->counted, r->reserved, r->reserved_bytes};
    return OK;
}

enum err verb_quota_reserved(struct verb *v, const char *name, struct account_id account, uint64_t *io_bytes)
{
    struct verb_reservation r;
    TRY(verb_reservation_read(v, name, account, &r));
    if (r.exists) {
        *io_bytes = r.bytes;
    }
    return OK;
}

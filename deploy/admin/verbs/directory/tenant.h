/* Reads tenants and the owners of domains (proto/schema/tenant.proto). Each function makes one call, or one for each
 * page. Results lie in the arena. Nothing here prints or looks at the caller's scope. A cluster below FEATURE_TENANTS
 * has no tenants, and its domains have no owner. */
#pragma once

#include "deploy/admin/verbs/calls/call.h"
#include "proto/schema/tenant.pb-c.h"
#include "storage/directory/pending.h"

#define VERB_NO_TENANT PHRASE("no_tenant", "there is no such tenant (see `pillarbox ctl tenant list`)")

/* A tenant always has `limits` and `counts`. ERR_NOTFOUND, also for what cannot be a tenant's name. */
MUST_CHECK enum err verb_tenant_get(struct verb *v, const char *name, const Pb__Tenant **out);
MUST_CHECK enum err verb_tenant_by_id(struct verb *v, uint64_t id, const Pb__Tenant **out);

/* A domain in any spelling, or the domain of an address or "@domain". ERR_NOTFOUND: it is not ours. */
MUST_CHECK enum err verb_domain_owner(struct verb *v, const char *name, const Pb__HostedDomain **out);
/* The request itself. It needs FEATURE_TENANTS. */
MUST_CHECK enum err verb_domains_read(struct verb *v, const Pb__ReadDomains *req, const Pb__ReadDomainsResult **out);
/* Visits each page of its answer. A visit may reset the arena, and the page lasts for the visit. */
typedef enum err (*verb_domains_visit)(struct verb *v, const Pb__ReadDomainsResult *page, void *user);
MUST_CHECK enum err verb_domains_pages(struct verb *v, Pb__ReadDomains req, verb_domains_visit visit, void *user);
/* A page of a tenant's domains in the order of their stored names, with their counts. after: "" or the `next` of the
 * page before. limit: up to 500. */
MUST_CHECK enum err verb_tenant_domains(struct verb *v, uint64_t tenant, const char *after, uint32_t limit,
                                        const Pb__ReadDomainsResult **out);
/* Visits all of them. A visit may reset the arena, and the domain lasts for the visit. */
typedef enum err (*verb_domain_visit)(struct verb *v, const Pb__HostedDomain *domain, void *user);
MUST_CHECK enum err verb_tenant_domains_visit(struct verb *v, uint64_t tenant, verb_domain_visit visit, void *user);

/* Whether something that was made under that tenant and generation of a domain is still its owner's. */
bool verb_domain_inherits(const Pb__HostedDomain *domain, uint64_t tenant, uint64_t generation);

/* As users are told: one that yields, or is aside, is pending too. */
static inline bool verb_domain_is_pending(const Pb__HostedDomain *d)
{
    return dir_state_is_unproven(d->state);
}

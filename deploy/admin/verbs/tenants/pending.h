/* Domains that are ordered before DNS has proven them (deploy/docs/operating/pending.md). A pending domain is stored as
 * DNS spells it. Functions report their failures. */
#pragma once

#include "deploy/admin/verbs/directory/tenant.h"
#include "storage/directory/pending.h"

/* The owner's claim of a domain that is DOMAIN_PENDING. It points into d. */
Pb__DomainClaim verb_pending_claim(const Pb__HostedDomain *d);

/* Visits the domains of ReadDomains.pending as verb_domains_pages does: a tenant's, or with 0 all. */
MUST_CHECK enum err verb_pending_pages(struct verb *v, uint64_t tenant, verb_domains_visit visit, void *user);

/* Makes the domain a proven one of its owner's, or finishes one that is DOMAIN_GRANTED. d does not lie in the arena. */
MUST_CHECK enum err verb_pending_prove(struct verb *v, const Pb__HostedDomain *d);

/* Refuses an order for this tenant, or with NULL for none, since the domain is somebody else's: ERR_EXISTS, with the
 * code domain_taken. If it is pending, the order rules out a proof by MX, and the tenant gets a claim of it if its
 * limits allow. */
enum err verb_order_refuse(struct verb *v, const char *domain, const char *tenant);

/* Warns that the option `pending` has no effect on this proven domain. */
void verb_proven_warn(struct verb *v, const char *domain);

/* What ties a domain to other domains, and would let one customer reach another once the domain has a new owner. An
 * alias domain would pass its mail on, and an identity would let a user send in the other's name. Rights on folders
 * count only within a domain. Domains are as they are stored. */
#pragma once

#include "deploy/admin/verbs/directory/tenant.h"

/* As the future owner of a domain that is removed. */
#define VERB_NO_KEEPER UINT64_MAX

/* Refuses with the code alias_domain, if an alias domain leads to the domain and does not belong to `keeper`, its
 * future owner. Resets the arena. */
MUST_CHECK enum err verb_ties_check(struct verb *v, const char *domain, uint64_t keeper);
/* The same for all domains of a tenant, which are to be removed together. */
MUST_CHECK enum err verb_ties_check_tenant(struct verb *v, uint64_t tenant);
/* Removes the identities between the domain and those of our domains that do not belong to `keeper`. */
MUST_CHECK enum err verb_ties_cut(struct verb *v, const char *domain, uint64_t keeper);

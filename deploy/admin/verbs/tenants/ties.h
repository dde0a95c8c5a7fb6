/* An alias domain would pass one customer's mail to another once the domain that it leads to has a new owner. These
 * functions refuse that. Domains are as they are stored. */
#pragma once

#include "deploy/admin/verbs/transition/send_rights.h"

/* Refuses with the code alias_domain, if an alias domain leads to the domain and does not belong to `keeper`, its
 * future owner. Resets the arena. */
MUST_CHECK enum err verb_ties_check(struct verb *v, const char *domain, uint64_t keeper);
/* The same for all domains of a tenant, which are to be removed together. */
MUST_CHECK enum err verb_ties_check_tenant(struct verb *v, uint64_t tenant);

/* The removal of a domain, for `domain remove` and `tenant remove`. A run that ends early is finished by the next one.
 * Both functions reset the arena, so the domain must not lie there. ERR_NOTFOUND: it is gone, or has another owner. */
#pragma once

#include "deploy/admin/verbs/directory/tenant.h"

/* Removes its aliases, and its users as `user remove` does. The progress counts the users. */
MUST_CHECK enum err verb_domain_empty(struct verb *v, const Pb__HostedDomain *domain, struct verb_progress *progress);
/* ERR_NONEMPTY. */
MUST_CHECK enum err verb_domain_drop(struct verb *v, const Pb__HostedDomain *domain);

/* Alias domains, whose unknown addresses stand for the same names in another domain. Domains are as they are stored,
 * and the functions report their refusals. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* Whether the domain, which need not exist yet, may become an alias of the target. */
MUST_CHECK enum err verb_alias_domain_check(struct verb *v, const char *domain, const char *target);
/* target NULL: it is to be an alias no more. */
MUST_CHECK enum err verb_alias_domain_set(struct verb *v, const char *domain, const char *target);

/* A new domain. */
#pragma once

#include "deploy/admin/verbs/calls/call.h"

/* Accepts mail for the domain. One that is new gets its first DKIM keys, if they are wanted and DNS can have its name.
 * Reports its failure. */
MUST_CHECK enum err verb_domain_add(struct verb *v, const char *domain, bool with_dkim);
/* Those keys alone, for a domain that has just been added. */
MUST_CHECK enum err verb_domain_first_keys(struct verb *v, const char *domain);

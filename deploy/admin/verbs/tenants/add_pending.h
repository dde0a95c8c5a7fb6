/* A new pending domain without a tenant. */
#pragma once

#include "deploy/admin/verbs/calls/call.h"

/* As verb_domain_add, and the domain is stored as DNS spells it. ERR_EXISTS: it is a tenant's pending domain. It resets
 * the arena. */
MUST_CHECK enum err verb_domain_add_pending(struct verb *v, const char *domain, bool with_dkim);

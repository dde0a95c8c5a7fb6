/* Who may run a verb, and what lies in a caller's scope (deploy/docs/operating/tokens.md). */
#pragma once

#include "deploy/admin/verbs/context/role.h"

/* Whether an address, "@domain" or domain lies in the caller's scope. It need not exist, but a tenant's scope has only
 * the domains that it owns. A user's scope is its one address. For a tenant this asks the directory, unless the domain
 * is that of the call before. */
MUST_CHECK enum err verb_in_scope(struct verb *v, const char *name, bool *out);
/* Fails as for a parameter, if the name is not in the scope: with ERR_NOTFOUND, or for `owned` with ERR_PERM. It is for
 * names that are parts of a value or of an input. param may be NULL. */
MUST_CHECK enum err verb_scope_require(struct verb *v, const char *param, const char *name, bool owned);

/* For verb_run, before any value is checked. In this order: a subject outside the scope is not found; the role must be
 * the verb's; a read-only or suspended caller may only read; each parameter's role and names must be the caller's. */
MUST_CHECK enum err verb_access_check(struct verb *v);

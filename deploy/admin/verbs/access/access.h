/* Who may run a verb, and what lies in a caller's scope (deploy/docs/operating/tokens.md). */
#pragma once

#include "deploy/admin/verbs/context/context.h"

#define VERB_ROLES "operator|provider|tenant|domain|user" /* as choices: a role is its number plus ROLE_OPERATOR */

/* Never NULL: ctl's is an operator. */
const struct verb_principal *verb_principal(const struct verb *v);
/* Whether the caller has this role or a stronger one. */
bool verb_has_role(const struct verb *v, enum verb_role role);
/* Whether the caller is weaker than a provider. */
bool verb_is_scoped(const struct verb *v);
const char *verb_role_name(enum verb_role role);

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

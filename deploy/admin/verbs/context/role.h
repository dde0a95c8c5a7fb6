/* The role of a verb's caller (deploy/docs/operating/tokens.md). */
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

/* An interrupted removal leaves a name with the id of its former account. A new account under that name would get the
 * id, and with it the former user's rights in shared folders. Only the owners know of those, so each account of the
 * domain is asked. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* For names without an account, in a domain as it is stored. Sorts their ids. ERR_EXISTS: one of them has rights. */
MUST_CHECK enum err verb_left_rights_check(struct verb *v, const char *domain, uint64_t *ids, size_t n);

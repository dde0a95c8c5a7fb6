/* The aliases that lead to an account, by however many steps. Only those in the caller's view are followed. */
#pragma once

#include "deploy/admin/verbs/verb.h"

/* kind: "alias" or "catch-all". sends: the user may send as it, which it may not as another owner's. */
typedef void (*verb_alias_found)(struct verb *v, const char *user, const char *alias, const char *kind, bool sends);
/* user: the account's name as it is stored. Resets the arena, so the name must lie elsewhere. */
MUST_CHECK enum err verb_aliases_of(struct verb *v, const char *user, struct account_id account,
                                    verb_alias_found found);

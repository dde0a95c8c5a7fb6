/* Looks up the addresses of a list in batches. It needs FEATURE_LARGE_LISTS. */
#pragma once

#include "deploy/admin/verbs/aliases/targets.h"

/* Returns one result for each address, in the given arena. To a customer, other customers' addresses are REMOTE. */
MUST_CHECK enum err verb_members_read(struct verb *v, const struct verb_targets *addresses, struct arena *arena,
                                      const Pb__Member ***out);
/* Whether the caller may learn what the address is. A domain's administrator may not for the tenant's other domains. */
bool verb_member_is_visible(struct verb *v, const char *address, const Pb__Member *member);

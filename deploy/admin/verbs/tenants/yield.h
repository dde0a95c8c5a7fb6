/* A pending domain yields to a tenant that has proven it (storage/directory/pending.h). */
#pragma once

#include "deploy/admin/verbs/quiet.h"
#include "proto/schema/tenant.pb-c.h"

/* Begins the yielding or goes on with it, and renames the domain aside. With OK it is the claimant's, and
 * verb_pending_prove is due. It works with the server's own rights, and tells the caller nothing: the reason of a
 * failure is in `why`. Several may run at once. */
MUST_CHECK enum err verb_yield(struct verb *v, const Pb__HostedDomain *held, uint64_t claimant,
                               char why[VERB_QUIET_WHY_BYTES]);

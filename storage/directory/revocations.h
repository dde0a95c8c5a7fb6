/* Keeps a customer's request that is under way from what has got another owner since its rights were read.
 *
 * The request has the directory's serial from that time (ScopeCheck in proto/schema/tenant.proto). A revocation refuses
 * all of one tenant's requests with a lower serial. The directory stores one in the entry that changes an owner, and
 * account shards get theirs by OpScopeRevoke (departures.h). Tenant 0 stands for all domains without one. */
#pragma once

#include "proto/schema/tenant.pb-c.h"
#include "storage/mailbox/key.h"

#define SCOPE_CHECK_FIELD 2044 /* ScopeChecked.check */

/* In an account shard a revocation ends, since a restored directory may have a lower serial. */
#define REVOCATION_MS (3600 * 1000)
#define REVOCATION_NO_END UINT64_MAX

/* A row of SHARD_REVOCATIONS. */
struct revocation {
    uint64_t serial;
    uint64_t until_ms;
};

/* A row of SHARD_DOMAIN_REMOVALS. */
struct domain_removal {
    uint64_t serial;
    uint64_t tenant;
};

/* ERR_EXPIRED: the request is refused. */
MUST_CHECK enum err revocations_verify(const struct store *s, const Pb__ScopeCheck *check, uint64_t now_ms);
/* The serial of one that has not ended is never lowered. */
MUST_CHECK enum err revocation_put(const struct store *s, uint64_t tenant, struct revocation r, uint64_t now_ms);

/* A removed domain is nobody's, so its owner's requests go on. They are refused when the name is added again. */
MUST_CHECK enum err revocations_domain_removed(const struct store *s, struct slice domain, struct domain_removal r);
MUST_CHECK enum err revocations_domain_added(const struct store *s, struct slice domain);

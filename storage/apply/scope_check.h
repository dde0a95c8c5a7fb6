/* Keeps a customer's request that is under way from changing what has got another owner since its rights were read.
 *
 * The write carries a ScopeCheck (proto/schema/tenant.proto). The directory compares it with the domains' generations.
 * An account shard does not know those, so whoever takes accounts from a tenant stores a revocation there. */
#ifndef STORAGE_APPLY_SCOPE_CHECK_H
#define STORAGE_APPLY_SCOPE_CHECK_H

#include "proto/schema/tenant.pb-c.h"
#include "storage/apply/op.h"

#ifdef __cplusplus
extern "C" {
#endif

/* It outlasts every request. It ends, since a restored directory may have a lower serial. */
#define SCOPE_REVOCATION_MS (3600 * 1000)

/* The value of a row of SHARD_REVOCATIONS. */
struct scope_revocation {
    uint64_t serial;
    uint64_t entry_ms;
};

/* Whether a domain with this owner and generation is still the caller's. */
bool scope_check_admits(const Pb__ScopeCheck *check, uint64_t tenant, uint64_t generation);

/* Takes the check off the entry's operation. *out is NULL if there is none. ERR_INVAL. */
MUST_CHECK enum err scope_check_take(struct op_context *ox, struct slice *io_op, Pb__ScopeCheck **out);
/* check may be NULL. ERR_EXPIRED: the write must not be made. */
MUST_CHECK enum err scope_check_verify(const struct op_context *ox, const Pb__ScopeCheck *check);
/* A revocation that stands is never lowered. */
MUST_CHECK enum err scope_revocation_put(const struct op_context *ox, uint64_t tenant, uint64_t serial);

#ifdef __cplusplus
}
#endif

#endif /* STORAGE_APPLY_SCOPE_CHECK_H */

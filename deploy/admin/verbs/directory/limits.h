/* A tenant's limits, for the verbs that make users and aliases and set quotas. The directory enforces them. For the sum
 * of quotas it keeps a reservation for each user, which is never less than the quota in the account's shard.
 * Addresses are as they are stored (verb_name). */
#pragma once

#include "deploy/admin/verbs/directory/tenant.h"
#include "storage/directory/tenants.h"

/* For a check before the first write. Fails with ERR_LIMIT and the limit's code unless the tenant has room for so many
 * more. */
MUST_CHECK enum err verb_room_require(struct verb *v, enum dir_measure measure, const Pb__Tenant *t, uint64_t more);

/* What a write was to add to the tenant that owns the name. */
struct verb_growth {
    uint64_t users;
    uint64_t aliases;
    const uint64_t *quota_bytes; /* that one user was to have; NULL: not known */
};
/* Stands around a write to the directory. For ERR_QUOTA it reports which limit is reached, with the code users_limit,
 * aliases_limit or quota_limit, and returns ERR_LIMIT. Other results pass unreported. */
enum err verb_tenant_refusal(struct verb *v, enum err e, const char *name, struct verb_growth growth);

struct verb_reservation {
    bool counted; /* the domain's users have reservations */
    bool exists;
    uint64_t bytes;
};
MUST_CHECK enum err verb_reservation_read(struct verb *v, const char *name, struct account_id account,
                                          struct verb_reservation *out);
/* For a name that OpDirAccountAdd found taken, before its account is created: replaces *io_bytes by the quota that is
 * reserved for it, if there is one. */
MUST_CHECK enum err verb_quota_reserved(struct verb *v, const char *name, struct account_id account,
                                        uint64_t *io_bytes);

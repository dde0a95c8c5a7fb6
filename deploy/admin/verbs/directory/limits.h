/* A tenant's limits, for the verbs that make users and aliases and set quotas. The directory enforces them. For the sum
 * of quotas it keeps a reservation for each user, which is never less than the quota in the account's shard.
 * Addresses are as they are stored (verb_name). */
#pragma once

#include "deploy/admin/verbs/accounts/quota.h"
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

struct verb_quota_change {
    const char *name;
    struct shard_id shard;
    struct account_id account;
    struct verb_quota before; /* as the account has it */
    struct verb_quota after;
};
/* The only way to change a quota: it writes the reservation and the account, with the audit log's words. It writes
 * nothing that is right already, so call it also if before equals after. Reports a tenant's limit as above. */
MUST_CHECK enum err verb_quota_store(struct verb *v, const struct verb_quota_change *change);

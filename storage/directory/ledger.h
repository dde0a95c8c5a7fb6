/* The counts of the domains and tenants that one operation changes. Its prepare enters what goes and then what comes,
 * and checks the limits; its commit stores the ledger. So a change within one tenant needs no room under a limit.
 * Domains that are not counted are passed over. A ledger is zero at first, and lies in the operation's arena. */
#pragma once

#include "storage/directory/tenants.h"

struct ledger_domain;
struct ledger_tenant;

struct dir_ledger {
    const struct store *store;
    struct arena *arena;
    struct ledger_domain *domains;
    struct ledger_tenant *tenants;
    uint64_t record_ms; /* the time for the tenants' usage records; 0: the cluster keeps none yet */
    unsigned waived;    /* a bit for each dir_measure whose limit does not apply */
};

/* One user with this quota, and one alias. */
struct dir_usage dir_usage_of_user(uint64_t quota_bytes);
struct dir_usage dir_usage_of_alias(void);

/* The domain exists, and its text lasts as long as the ledger. ERR_QUOTA: a sum would not fit into 64 bits. */
MUST_CHECK enum err dir_ledger_add(struct dir_ledger *l, struct slice domain, struct dir_usage usage);
MUST_CHECK enum err dir_ledger_sub(struct dir_ledger *l, struct slice domain, struct dir_usage usage);
/* Takes a user away, with the quota that is reserved for it. */
MUST_CHECK enum err dir_ledger_sub_user(struct dir_ledger *l, const struct dir_name *user);
/* The same for a tenant alone, which gains or loses a whole domain. Tenant 0 is passed over. */
MUST_CHECK enum err dir_ledger_tenant_add(struct dir_ledger *l, uint64_t tenant, struct dir_usage usage);
MUST_CHECK enum err dir_ledger_tenant_sub(struct dir_ledger *l, uint64_t tenant, struct dir_usage usage);
/* Whether something was entered for the domain, which is then counted. */
bool dir_ledger_has(const struct dir_ledger *l, struct slice domain);

/* ERR_QUOTA: a count has grown and is above its limit, or a tenant with a limit of quota has gained unlimited users. */
MUST_CHECK enum err dir_ledger_check(const struct dir_ledger *l);
MUST_CHECK enum err dir_ledger_store(const struct dir_ledger *l);
/* Stores the quota of a user who was entered, if the domain is counted. */
MUST_CHECK enum err dir_ledger_reserve(const struct dir_ledger *l, const struct dir_name *user, uint64_t bytes);

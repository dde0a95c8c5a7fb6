/* Tenants, the rows of domains with their owners, and the quotas that are reserved for users (storage/FORMAT.md has the
 * tables). Operations change the counts through ledger.h. */
#pragma once

#include "proto/schema/tenant.pb-c.h"
#include "storage/directory/directory.h"

#define DIR_TENANT_NAME_BYTES_MAX 63
#define DIR_EXTERNAL_ID_BYTES_MAX 128

/* As in TenantCounts. The first DIR_LIMITS of them can be limited. */
enum dir_measure { DIR_DOMAINS, DIR_USERS, DIR_ALIASES, DIR_QUOTA_BYTES, DIR_UNLIMITED_USERS, DIR_MEASURES };
#define DIR_LIMITS DIR_UNLIMITED_USERS

struct dir_usage {
    uint64_t of[DIR_MEASURES];
};
/* In the arena; NULL without memory. */
Pb__TenantCounts *dir_usage_message(struct arena *a, const struct dir_usage *usage);

/* --- tenants --- */

struct dir_tenant {
    uint64_t id;
    uint64_t version;
    int64_t created_s;
    bool suspended;
    uint64_t resumed_ms;         /* when its last suspension ended; 0: none has, from LEVEL_SECURE_ACCOUNT on */
    uint64_t limits[DIR_LIMITS]; /* 0: none */
    struct dir_usage usage;
    char name[DIR_TENANT_NAME_BYTES_MAX + 1];
    char external_id[DIR_EXTERNAL_ID_BYTES_MAX + 1];
};

/* Apply goes by these two rules, so they never change. */
bool dir_tenant_name_valid(struct slice name);
bool dir_external_id_valid(struct slice id);

/* ERR_NOTFOUND. */
MUST_CHECK enum err dir_tenant_get(const struct store *s, uint64_t id, struct dir_tenant *out);
MUST_CHECK enum err dir_tenant_find(const struct store *s, struct slice name, struct dir_tenant *out);
/* Writes the row alone: for a tenant whose name and external id stay. */
MUST_CHECK enum err dir_tenant_update(const struct store *s, const struct dir_tenant *t);
/* These two also write the rows by which it is found. */
MUST_CHECK enum err dir_tenant_put(const struct store *s, const struct dir_tenant *t);
MUST_CHECK enum err dir_tenant_del(const struct store *s, const struct dir_tenant *t);
/* The prefix of the rows of the tenants with this external id. Their names follow it. */
void dir_external_id_key(struct key *k, const struct store *s, const char *external_id);

struct dir_serials {
    uint64_t last;        /* of tenants' ids, domains' generations and revocations */
    uint64_t suspensions; /* as in DirectoryFacts */
};
MUST_CHECK enum err dir_serials_get(const struct store *s, struct dir_serials *out);
MUST_CHECK enum err dir_serials_put(const struct store *s, const struct dir_serials *serials);

/* --- domains --- */

#define DIR_CLAIM_TOKEN_BYTES 32

/* All is 0 for a domain that was never pending, or that its owner has proven. pending.h has the rules. */
struct dir_proof {
    Pb__DomainState state;
    char token[DIR_CLAIM_TOKEN_BYTES + 1]; /* while it is DOMAIN_PENDING */
    uint64_t claimant;
    uint32_t aside; /* names the domain aside, from the beginning of a yielding on */
    uint64_t yielded_ms;
};

/* As HostedDomain. All is 0 in a row from before LEVEL_TENANTS. */
struct dir_domain {
    uint64_t tenant;
    uint64_t generation;
    uint64_t since_ms;
    bool counted;
    struct dir_usage usage; /* only if it is counted */
    struct dir_proof proof;
    bool follows_mx;
};

/* ERR_NOTFOUND. */
MUST_CHECK enum err dir_domain_get(const struct store *s, struct slice domain, struct dir_domain *out);
/* Finds the row by any spelling. All is 0 for a domain that is not ours. */
MUST_CHECK enum err dir_domain_row_find(const struct store *s, struct arena *a, struct slice domain,
                                        struct dir_domain *out);
/* These two keep the owner's list of domains and the list of pending ones, and leave the owner's counts alone. */
MUST_CHECK enum err dir_domain_put(const struct store *s, struct slice domain, const struct dir_domain *d);
MUST_CHECK enum err dir_domain_del(const struct store *s, struct slice domain);
/* The prefix of that list. The domains follow it. */
void dir_tenant_domains_key(struct key *k, const struct store *s, uint64_t tenant);
/* All zeros for a domain that has no tenant, or is not ours. */
MUST_CHECK enum err dir_domain_tenant(const struct store *s, struct slice domain, struct dir_tenant *out);
/* Counts from the rows of its names, aliases and reservations. Each name and alias lowers *io_budget. ERR_LIMIT: that
 * is used up. */
MUST_CHECK enum err dir_domain_count(const struct store *s, struct slice domain, uint64_t *io_budget,
                                     struct dir_usage *out);

/* --- reserved quotas: only users of counted domains have one --- */

/* ERR_NOTFOUND. */
MUST_CHECK enum err dir_quota_get(const struct store *s, const struct dir_name *user, uint64_t *out_bytes);
MUST_CHECK enum err dir_quota_put(const struct store *s, const struct dir_name *user, uint64_t bytes);
/* Nothing happens when there is none. */
MUST_CHECK enum err dir_quota_del(const struct store *s, const struct dir_name *user);

/* Revocations that the account shards may not have yet (revocations.h).
 *
 * The entry that takes a domain, or one of its users, from a customer also stores a departure. The row stays until a
 * command has told all shards, so any later command can finish what an interrupted one has left.
 * ReadDomains lists departures, and an OpScopeRevoke with a serial ends one in the directory. */
#pragma once

#include "storage/mailbox/key.h"

#define DEPARTURES_PAGE_MAX 100

struct departure {
    struct slice domain;
    uint64_t tenant;
    uint64_t serial;
};

/* Before the row of a domain is written that is new, or gets another owner. */
MUST_CHECK enum err departures_domain_given(const struct store *s, struct slice domain, uint64_t generation);
/* For a user whose name goes from one of our domains to another. Nothing happens if both are one customer's. */
MUST_CHECK enum err departures_add_user(const struct store *s, struct slice from_domain, struct slice to_domain);
/* For a name that is taken from a removed account. The customer may have asked for that itself, so the directory gets
 * the revocation only when the departure ends. */
MUST_CHECK enum err departures_add_name(const struct store *s, struct slice domain);
/* Nothing happens if it has ended, or a later one of its domain and tenant has replaced it. */
MUST_CHECK enum err departures_end(const struct store *s, uint64_t tenant, uint64_t serial);

/* Visits the first DEPARTURES_PAGE_MAX. A departure lasts for its visit. */
typedef enum err (*departures_visit)(void *ctx, const struct departure *d);
MUST_CHECK enum err departures_list(const struct store *s, departures_visit visit, void *ctx);

/* Whether a row of SHARD_DOMAIN_REMOVALS is a departure. rest: its key behind the table's byte. */
bool departures_row_valid(struct slice rest, struct slice value);

/* The leases of proxied sessions (proto/schema/proxy.proto) that this node has granted as a leader. In memory only, so
 * it also knows how long a shard may have leases that another leader has granted. Times are monotonic. Thread-safe. */
#pragma once

#include <stdbool.h>

#include "proto/base/err.h"
#include "proto/base/id.h"

#define PROXY_TABLE_LEASES_MAX 1000000

struct proxy_table;

MUST_CHECK enum err proxy_table_new(struct proxy_table **out);
void proxy_table_free(struct proxy_table *t);

/* This node leads the shard in this term. The first call for a term begins the wait for earlier leaders' leases. */
void proxy_table_lead(struct proxy_table *t, struct shard_id shard, uint64_t term, uint64_t now_ms);
/* An account is about to arrive in the shard, and may have leases from its old one. */
void proxy_table_arrival(struct proxy_table *t, struct shard_id shard, uint64_t now_ms);

/* An account as one snapshot shows it. */
struct proxy_account {
    struct account_id id;
    uint64_t version; /* of its credentials, which a freeze raises */
};

/* Grants or renews a lease; `lease` is not 0. ERR_STALE: the snapshot is older than a freeze that proxy_table_busy has
 * seen. ERR_LIMIT, ERR_NOMEM. */
MUST_CHECK enum err proxy_table_grant(struct proxy_table *t, struct proxy_account a, uint64_t lease, uint64_t now_ms);
void proxy_table_release(struct proxy_table *t, struct account_id a, uint64_t lease);
/* Whether a frozen account may have a lease. From now on no older snapshot gets one. */
bool proxy_table_busy(struct proxy_table *t, struct shard_id shard, struct proxy_account a, uint64_t now_ms);

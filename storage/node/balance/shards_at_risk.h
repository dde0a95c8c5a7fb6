/* How many shards the loss of each zone, and of each host, would stop. Pure. The gauges of the directory's leader and
 * the verbs (deploy/admin/verbs/cluster/risk.h) count with it, so they agree. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/read.pb-c.h"

struct shard_voters {
    const uint64_t *nodes;
    size_t n;
};

struct shards_at_risk_input {
    Pb__NodeRow *const *nodes; /* the node table, ascending by id. A single server may have none */
    size_t n_nodes;
    const bool *down;                  /* of nodes[i]; NULL: none is known to be down */
    const struct shard_voters *shards; /* a voter that is no member counts as down */
    size_t n_shards;
};

/* A zone or a host. */
struct failure_domain {
    const char *name; /* points into the node table. The nodes that have none are counted together, under "" */
    uint32_t nodes;   /* its members */
    uint32_t shards;  /* that have a majority, and would have none without it */
};

struct failure_domains {
    struct failure_domain *at; /* the one with most shards first, then by name */
    size_t n;
    /* Two or more have a name, and some shard has several voters. Only then is a shard at risk a reason for an alert:
     * otherwise the cluster was not set up to survive such a loss. */
    bool redundant;
};

struct shards_at_risk {
    struct failure_domains zones;
    struct failure_domains hosts;
};

/* The result lies in the arena. ERR_NOMEM. */
MUST_CHECK enum err shards_at_risk_count(const struct shards_at_risk_input *in, struct arena *a,
                                         struct shards_at_risk *out);

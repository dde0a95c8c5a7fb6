/* This module counts how many shards would lose their Raft majority if a whole zone, or a whole host, failed. The
 * metrics of the leader of the directory shard and the administrative commands (deploy/admin/verbs/cluster/risk.h)
 * both use it, so their numbers agree.
 *
 * Guarantees: A shard counts as at risk only if it has a majority now. Nodes that are already down count as lost.
 *
 * Threads: The function does no I/O, keeps no state and takes no locks.
 *
 * Failures: The function fails only if the arena is exhausted, and then leaves its output unchanged. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/read.pb-c.h"

struct shard_voters {
    const uint64_t *nodes;
    size_t n;
};

struct shards_at_risk_input {
    /* The rows of the node table, in ascending order of id. A single server may have no rows. */
    Pb__NodeRow *const *nodes;
    size_t n_nodes;
    const bool *down; /* down[i] is true if nodes[i] is down. NULL means that no node is known to be down. */
    /* The voters of each shard. A voter that is not a cluster member counts as down. */
    const struct shard_voters *shards;
    size_t n_shards;
};

/* A zone or a host, whose nodes can fail together. */
struct failure_domain {
    /* The zone's or host's name, which points into the node table. Nodes without a name are counted together under
     * "". */
    const char *name;
    uint32_t nodes; /* Number of cluster members in this zone or on this host. */
    /* Number of shards that have a majority now, and would lose it if this zone or host failed. */
    uint32_t shards;
};

struct failure_domains {
    struct failure_domain *at; /* Sorted by the number of shards at risk, highest first, and then by name. */
    size_t n;
    /* True if the nodes are in at least two named zones (or hosts), and some shard has several voters. An alert
     * about shards that would lose their majority should be raised only if this is true. Otherwise the cluster was
     * never set up to survive the loss of a zone or host. */
    bool redundant;
};

struct shards_at_risk {
    struct failure_domains zones;
    struct failure_domains hosts;
};

/* Counts, for each zone and each host, the shards that would lose their Raft majority if it failed. The result is
 * allocated from the arena `a`. Returns ERR_NOMEM if the arena is exhausted. */
MUST_CHECK enum err shards_at_risk_count(const struct shards_at_risk_input *in, struct arena *a,
                                         struct shards_at_risk *out);

/* This module exports, as metrics, how many shards would lose their majority if a zone or a host failed
 * (balance/shards_at_risk.h).
 *
 * Guarantees: Only the leader of the directory shard exports values. If there are more than METRIC_TOP_MAX zones or
 * hosts, those with the most shards at risk are shown.
 *
 * Threads: Only the balancer thread calls these functions.
 *
 * Failures: If the counts cannot be computed, the gauges keep their previous values. */
#pragma once

#include "storage/node/balance/shards_at_risk.h"
#include "storage/node/cluster/cluster.h"

/* Sets the gauges that count the shards which would lose their majority if a zone or a host failed. `shards` lists
 * the voters of all `n` shards. Call it only at the leader of the directory shard. After an error, the gauges keep
 * their previous values. */
MUST_CHECK enum err risk_gauges_set(const struct cluster *c, const struct shard_voters *shards, size_t n,
                                    struct arena *a);
/* Clears the gauges. Call it when this node stops leading the directory shard or starts a new term as its leader. */
void risk_gauges_clear(void);

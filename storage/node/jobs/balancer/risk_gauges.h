/* What /metrics says of the shards that the loss of a zone or host would stop. The balancer's thread. */
#pragma once

#include "storage/node/balance/shards_at_risk.h"
#include "storage/node/cluster/cluster.h"

/* At the directory's leader, with the voters of all shards. After an error the gauges stay as they are. */
MUST_CHECK enum err risk_gauges_set(const struct cluster *c, const struct shard_voters *shards, size_t n,
                                    struct arena *a);
/* This node does not lead the directory, or has only begun to. */
void risk_gauges_clear(void);

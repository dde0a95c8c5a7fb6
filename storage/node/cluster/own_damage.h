/* The damage in this node's store (replication/volume_health.h), for gossip, metrics and /readyz. Any thread. */
#pragma once

#include "proto/schema/map.pb-c.h"
#include "storage/node/local/node_common.h"

Pb__ReplicaHealth own_damage_of(const struct node_common *n, struct shard_id shard);
/* The health of the worst replica. Unrepaired damage outside of all replicas counts as a damaged one. */
Pb__ReplicaHealth own_damage_worst(const struct node_common *n);
void own_damage_metrics_update(const struct node_common *n);
/* Appends a line for each kind of damage that there is. */
MUST_CHECK enum err own_damage_notes(const struct node_common *n, struct buf *out);

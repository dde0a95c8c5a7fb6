/* This module reports the damage in this node's store (replication/volume_health.h) for gossip, the metrics and
 * /readyz.
 *
 * Guarantees: The module only reads the volume's current health. It keeps no state and repairs nothing.
 *
 * Threads: Any thread may call these functions.
 *
 * Failures: Only own_damage_notes can fail, when its buffer cannot grow. The buffer then holds the text that did
 * fit. */
#pragma once

#include "proto/schema/map.pb-c.h"
#include "storage/node/local/node_common.h"

/* Returns the health of this node's replica of `shard`. */
Pb__ReplicaHealth own_damage_of(const struct node_common *n, struct shard_id shard);
/* Returns the health of this node's most badly damaged replica. Unrepaired damage in a part of the store that
 * belongs to no replica counts as a damaged replica. */
Pb__ReplicaHealth own_damage_worst(const struct node_common *n);
void own_damage_metrics_update(const struct node_common *n);
/* Appends to `out` one line for each kind of damage that the store currently has. */
MUST_CHECK enum err own_damage_notes(const struct node_common *n, struct buf *out);

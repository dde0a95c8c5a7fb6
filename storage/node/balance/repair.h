/* This step of the planner makes the moves that are needed even while balancing is stopped. It puts each shard on
 * the nodes to which it is pinned, and takes it off nodes that are removed, draining or away (down for a long time).
 * It also gives each shard the required number of replicas, and spreads them over zones and hosts.
 *
 * Guarantees: Shards that lack a replica are handled before shards that are only badly spread. Unless a pin demands
 * it, a replica moves only to a node that is up, has reported and has enough free space.
 *
 * Threads: The functions only change the model, and run on the planner's thread.
 *
 * Failures: No function can fail. A move that is impossible now is left for a later round, and a lack of free space
 * is recorded as an obstacle for the operator. */
#pragma once

#include "storage/node/balance/model.h"

/* Plans the replica moves that are needed even while balancing is stopped, such as replacing a replica on a removed
 * node. It skips shards that have no placement plan, or whose leader has not sent load statistics. */
void repair_shards(struct model *m);
/* Chooses the nodes for a new, empty shard from the nodes that are up and have sent their load statistics. The shard
 * gets too few replicas if there are not enough suitable nodes. */
void repair_place_new(struct model *m, struct model_shard *s);

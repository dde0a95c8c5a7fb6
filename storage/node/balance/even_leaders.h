/* This step of the planner assigns a leader to each shard, and gives all nodes the same number of shards to lead, as
 * far as their replicas and the operator's pins allow.
 *
 * Guarantees: Leadership is planned only for a node that the shard's plan names, and a pinned leader is not changed.
 * Nodes that are briefly down keep their share, so a restart changes no plan.
 *
 * Threads: The functions only change the model, and run on the planner's thread.
 *
 * Failures: even_leaders fails only if the model's arena is exhausted. A large imbalance that cannot be removed is
 * recorded as an obstacle for the operator. */
#pragma once

#include "storage/node/balance/model.h"

/* Chooses a leader for each shard whose placement plan does not name one. Call it after model_leaders_count. */
void even_leaders_fill(struct model *m);
/* Moves planned leaderships from the nodes that lead the most shards to those that lead the fewest. Returns
 * ERR_NOMEM if the arena is exhausted. */
MUST_CHECK enum err even_leaders(struct model *m);

/* This step of the planner chooses the nodes for the directory shard's standbys, which are its additional,
 * non-voting replicas. It fills up to the configured number of directory replicas, and spreads them over zones and
 * hosts.
 *
 * Guarantees: A standby stays on its node unless that node leaves or another node would spread the replicas better.
 *
 * Threads: The function only changes the model, and runs on the planner's thread.
 *
 * Failures: The function cannot fail. If too few nodes are suitable, the directory gets fewer standbys. */
#pragma once

#include "storage/node/balance/model.h"

/* Chooses the nodes for the directory shard's non-voting replicas, and marks the shard's placement plan as changed
 * if those nodes differ from before. Call it after the nodes for the shard's voting replicas have been chosen. */
void standbys_choose(struct model *m);

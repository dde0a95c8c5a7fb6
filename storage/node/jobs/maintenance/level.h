/* This module raises the cluster's feature level (proto/cluster/level.h). The leader of the directory shard does so
 * when the programs of all members support a higher level.
 *
 * Guarantees: The level rises only to the lowest level that any member supports, and never falls. A member that has
 * not been heard from recently prevents any rise.
 *
 * Threads: Only the maintenance thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: A failed proposal is retried at the next tick. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Raises the cluster's feature level if this node leads the directory shard and all members support a higher level.
 * A cluster is at LEVEL_FIRST only when it is new, so the raise from that level also sets the number of replicas per
 * shard to first_replicas. The maintenance thread calls it once per second. */
void level_tick(const struct worker *by, uint32_t first_replicas);

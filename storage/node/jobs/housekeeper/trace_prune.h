/* This module deletes old mail traces (storage/queue/trace.h), so that the shards that this node leads stay within
 * the configured age and size limits for them.
 *
 * Guarantees: One tick proposes at most 25 deletion steps per shard, and none for a shard that is within its limits.
 *
 * Threads: Only the housekeeper thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: A failed step is retried at the next tick, and unexpected errors are logged. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Deletes the mail trace records that exceed the age or size limit. Returns early if the atomic flag *stop is set.
 * The housekeeper thread calls it once per second. */
void trace_prune_tick(const struct worker *by, const bool *stop);

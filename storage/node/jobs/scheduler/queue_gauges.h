/* This module exports the scheduler's statistics of the outgoing mail queue as metrics, and logs a warning when the
 * queue is stopped.
 *
 * Guarantees: The warning is logged once, and again only after all shards' queues have been running in between.
 *
 * Threads: Only the scheduler thread calls this module.
 *
 * Failures: No function can fail. */
#pragma once

#include "storage/scheduler/queue_stats.h"

/* Sets the metrics of the outgoing mail queue from `c`. *io_stopped records between calls whether any shard's queue
 * was stopped. */
void queue_gauges_set(const struct queue_stats *c, uint64_t wall_ms, bool *io_stopped);

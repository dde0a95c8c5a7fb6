/* Shows the scheduler's queue statistics as metrics, and logs when shards' queues are stopped. */
#pragma once

#include "storage/scheduler/queue_stats.h"

/* *io_stopped: whether a shard was stopped at the last call. */
void queue_gauges_set(const struct queue_stats *c, uint64_t wall_ms, bool *io_stopped);

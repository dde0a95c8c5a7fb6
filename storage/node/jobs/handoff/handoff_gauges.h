/* This module exports metrics for the handoffs (mail in transit between shards) that are waiting in the shards that
 * this node leads: their number and their age.
 *
 * Guarantees: The module only reads, and uses each snapshot for at most 500 handoffs. Consecutive counts start 50
 * times the last count's duration apart, or a minute apart if that is less.
 *
 * Threads: The count runs on the housekeeper thread, because the thread that delivers handoffs blocks while a target
 * is down.
 *
 * Failures: A row that cannot be read silently ends the count of its shard. The delivery of handoffs logs the same
 * error. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Counts the waiting handoffs and updates the metrics, unless the monotonic time *io_due_ms has not come yet. A
 * count reads every handoff, so a slow count sets *io_due_ms further ahead. Initialize that to 0. Returns early if
 * the atomic flag *stop is set. The housekeeper thread calls it once per second. */
void handoff_gauges_tick(const struct worker *by, uint64_t *io_due_ms, const bool *stop);

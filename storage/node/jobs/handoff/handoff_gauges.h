/* This module exports metrics for the handoffs (mail in transit between shards) that are waiting in the shards that
 * this node leads: their number and their age.
 *
 * Guarantees: The module only reads, and uses each snapshot for at most 500 handoffs. The interval between the
 * starts of two counts is 50 times the duration of the first count, but at most a minute.
 *
 * Threads: The count runs on the housekeeper thread, because the thread that delivers handoffs blocks while a target
 * shard is down.
 *
 * Failures: A row that cannot be read ends the count of its shard without a log message, because the thread that
 * delivers handoffs logs that error. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Counts the waiting handoffs (mail that one shard must pass to another) and updates their metrics. Does nothing
 * before the monotonic time *io_due_ms, which the caller must initialize to 0. Counting reads every handoff, so the
 * longer a count takes, the further ahead it sets *io_due_ms. Returns early if the atomic flag *stop is set. The
 * housekeeper thread calls it once per second. */
void handoff_gauges_tick(const struct worker *by, uint64_t *io_due_ms, const bool *stop);

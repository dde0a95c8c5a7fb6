/* This module keeps the tenants' usage records up to date. In each shard that this node leads, it moves the message
 * counts into the shard's outbox, from which they are sent to the directory. If the node leads the directory shard,
 * it also measures the size of every tenant's mail.
 *
 * Guarantees: A measurement lists the users from one snapshot of the directory, so an account that moves is never
 * counted twice. Intervals restart at midnight, so every day has its own measurement.
 *
 * Threads: The pb-usage thread does the work, and blocks on reads from other nodes and on its proposals.
 *
 * Failures: A failed step is retried in the next round. If a shard does not answer, the sizes of the tenants with
 * users in it are marked as incomplete. */
#pragma once

#include "storage/node/jobs/worker.h"

struct usage_job;

/* Starts the thread that updates the tenants' usage records. interval_ms is the time between two measurements of the
 * tenants' usage. If it is 0, no thread is started and *out is left unchanged. */
MUST_CHECK enum err usage_job_open(const struct worker *by, uint64_t interval_ms, struct usage_job **out);
/* Stops the thread, and frees `j`, which may be NULL. */
void usage_job_close(struct usage_job *j);

/* Keeps the tenants' usage records up to date. In each shard that this node leads it moves the counts of mail into the
 * outbox. If the node leads the directory, it also measures the size of every tenant's mail. */
#pragma once

#include "storage/node/jobs/worker.h"

struct usage_job;

/* interval_ms: between two measurements. With 0 there is no job, and *out stays. */
MUST_CHECK enum err usage_job_open(const struct worker *by, uint64_t interval_ms, struct usage_job **out);
/* j may be NULL. */
void usage_job_close(struct usage_job *j);

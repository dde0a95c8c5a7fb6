/* This module applies the autoexpunge rules to the accounts of the shards that this node leads. The decisions are made
 * by storage/driver/autoexpunge.c.
 *
 * Guarantees: No account is read while the cluster has no rule. Nothing is proposed while the node's clock may be far
 * ahead, or while a restore is in progress.
 *
 * Threads: The pb-autoexpunge thread does the work, and blocks on reads from the directory and on its proposals.
 *
 * Failures: A visit that fails is given up, and the account is visited again in the next interval. While the directory
 * does not answer, no further visit begins. */
#pragma once

#include "storage/node/jobs/worker.h"
#include "storage/node/local/node_config.h"

struct autoexpunge_job;

/* Starts the thread. If the interval is 0, no thread is started and *out is left unchanged. */
MUST_CHECK enum err autoexpunge_job_open(const struct worker *by, struct autoexpunge_limits cfg,
                                         struct autoexpunge_job **out);
/* Stops the thread, and frees `j`, which may be NULL. */
void autoexpunge_job_close(struct autoexpunge_job *j);

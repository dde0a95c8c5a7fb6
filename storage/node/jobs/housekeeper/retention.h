/* This module permanently deletes expunged messages whose retention time has passed (deploy/docs/adr/0007). Until
 * then they are kept, so that they can be restored. requests/propose.c records in each log entry whether the
 * messages that it expunges are kept.
 *
 * Guarantees: Only messages that were already expunged are deleted, and none during a restore. While the disk is
 * nearly full, the oldest ones are deleted even before their retention time has passed.
 *
 * Threads: Only the housekeeper thread calls this module, which blocks until its proposals have completed.
 *
 * Failures: A failed step is retried at the next tick, and unexpected errors are logged. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Permanently deletes the expunged messages whose retention time has passed, in the shards that this node leads. If
 * the disk is nearly full, it instead deletes a few of the oldest expunged messages, regardless of their retention
 * time. Returns early if the atomic flag *stop is set. The housekeeper thread calls it once per second. */
void retention_tick(const struct worker *by, const bool *stop);

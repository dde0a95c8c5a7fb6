/* Shows as metrics how many handoffs wait in the shards that this node leads, and for how long. It does not run on the
 * thread that delivers them, since that one blocks while their target is down. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Once a second, on the housekeeping thread. A count reads every handoff, so a long one is followed by a pause, until
 * *io_due_ms (monotonic; 0 at first). Ends early when *stop (atomic) is set. */
void handoff_gauges_tick(const struct worker *by, uint64_t *io_due_ms, const bool *stop);

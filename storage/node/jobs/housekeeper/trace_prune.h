/* Keeps the traces (storage/queue/trace.h) of the shards that this node leads within their age and size. */
#pragma once

#include "storage/node/jobs/worker.h"

/* Once a second, on the housekeeping thread. Ends early when *stop (atomic) is set. */
void trace_prune_tick(const struct worker *by, const bool *stop);

/* The directory's leader exports how the webhooks stand, so that it shows also while no process sends. The
 * housekeeper's thread. */
#pragma once

#include "storage/node/jobs/worker.h"

/* *io_logged_ms: the time up to which dropped events have been logged; at first the node's start. */
void webhook_gauges_tick(const struct worker *by, uint64_t *io_logged_ms);

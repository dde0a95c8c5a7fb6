/* Below LEVEL_HANDOFF_RECEIPTS a shard forgot after a day where an account had moved, so a handoff of that time may
 * name a shard that knows nothing of its recipient. So may one from a backup. Before such a handoff is delivered, the
 * directory is asked and the forwarding row is put back. The maintenance thread only; blocks. */
#pragma once

#include "storage/apply/delivery/handoff_due.h"
#include "storage/node/jobs/worker.h"

/* op: the handoff's packed request. After an error the handoff has to wait. ERR_UNSUPPORTED: a row is missing, and the
 * cluster's level is too low to put it back. */
MUST_CHECK enum err handoff_forwarding_repair(const struct worker *by, const struct handoff_due *due, struct slice op);

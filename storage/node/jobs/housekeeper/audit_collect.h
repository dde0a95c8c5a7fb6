/* Sends the audit lines of the shards that this node leads to the directory, and drops old ones (storage/audit). It
 * blocks; the housekeeper's thread. */
#pragma once

#include "storage/node/jobs/worker.h"

/* How far a shard's outbox has been sent. Zero at first. */
struct audit_sent {
    uint64_t term;
    uint64_t position; /* of the next line */
};

/* sent: by shard. */
void audit_collect_tick(const struct worker *by, struct audit_sent *sent, const bool *stop);

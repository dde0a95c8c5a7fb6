/* Sends the outboxes of the shards that this node leads to the directory, and drops old rows from both
 * (storage/outbox). It blocks; the housekeeper's thread. */
#pragma once

#include "storage/node/jobs/worker.h"
#include "storage/outbox/outbox.h"

/* How far a shard's outboxes have been sent. Zero at first. */
struct outbox_sent {
    uint64_t term;
    uint64_t positions[OUTBOX_KINDS]; /* of the next rows */
};

/* sent: by shard. */
void outbox_collect_tick(const struct worker *by, struct outbox_sent *sent, const bool *stop);

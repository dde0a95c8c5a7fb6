/* Decides what it means that this node's data directory was copied. If another node still has its old directory, then
 * this node has only moved to a new disk. Otherwise the whole cluster is a copy. The directory's leader then skips UIDs
 * in all accounts, and stores a new CopyMark. The archive and the backups compare that mark with the one under which
 * they last wrote. Until the decision is made, the node accepts no writes to accounts. */
#pragma once

#include "proto/base/job.h"
#include "storage/node/jobs/housekeeper/skip_pass.h"

/* The state between ticks. The caller initializes it to zero. */
struct copy_detection {
    struct skip_pass pass;
    uint64_t waiting_since_ms; /* When this node, as the directory's leader, first found a shard unavailable, or 0. */
};

/* Decides whether the whole cluster is a copy, and then clears node_origin.was_copied. The call blocks while it asks
 * other nodes and skips UIDs. */
void copy_detection_tick(const struct worker *by, struct copy_detection *state, struct job *job);

/* This module decides what to do when this node's data directory turns out to have been copied. If some shard has a
 * leader that is not itself waiting for such a decision, only this node has moved to a new disk. Otherwise the whole
 * cluster is a copy, which may be older than what clients have seen. The leader of the directory shard then advances
 * the UIDs of all accounts (skip_pass.h), and stores a new CopyMark, the record that identifies this copy of the
 * cluster. The archive and the backups compare that record with the one under which they last wrote.
 *
 * Guarantees: If the cluster's feature level is at least LEVEL_OWNERSHIP, the node accepts no writes to accounts
 * until the decision has been made.
 *
 * Threads: Only the housekeeper thread calls this module. A call blocks on reads from other nodes and on its
 * proposals.
 *
 * Failures: If a shard is unavailable, the decision is retried at each tick. After ten minutes the leader of the
 * directory shard proceeds without that shard, which may then assign UIDs a second time. If the node restarts before
 * the decision, the copy is detected again. */
#pragma once

#include "proto/base/job.h"
#include "storage/node/jobs/housekeeper/skip_pass.h"

/* The state that is kept between calls to copy_detection_tick. Initialize it to all zeros. */
struct copy_detection {
    struct skip_pass pass;
    /* When this node, as the leader of the directory shard, first found a shard unavailable while handling a copied
     * data directory. 0 means that it has not found one. */
    uint64_t waiting_since_ms;
};

/* Handles a start on a copied data directory. It determines whether only this node has moved to a new disk or the
 * whole cluster is a copy, and then clears node_origin.was_copied. If the whole cluster is a copy, the leader of the
 * directory shard first advances the UIDs of all accounts, so that none is reused. The call blocks while it queries
 * other nodes and advances the UIDs. */
void copy_detection_tick(const struct worker *by, struct copy_detection *state, struct job *job);

/* This module decides what to do when this node's data directory turns out to be a copy. If some shard's leader is
 * not running on an undecided copy, this node has merely moved to a new disk. Otherwise the whole cluster is a copy,
 * which may be older than what clients have seen. The leader of the directory shard then advances the UIDs of all
 * accounts (skip_pass.h), and stores a new CopyMark. The archive and the backups compare that mark with the one
 * under which they last wrote.
 *
 * Guarantees: From LEVEL_OWNERSHIP on, the node accepts no writes to accounts until the decision has been made.
 *
 * Threads: Only the housekeeper thread calls this module. A call blocks on reads from other nodes and on its
 * proposals.
 *
 * Failures: If a shard is unavailable, the decision is retried at each tick. After ten minutes the leader of the
 * directory shard proceeds without that shard, which may then assign UIDs a second time. An undecided copy is
 * detected again after a restart. */
#pragma once

#include "proto/base/job.h"
#include "storage/node/jobs/housekeeper/skip_pass.h"

/* The state that is kept between calls to copy_detection_tick. Initialize it to all zeros. */
struct copy_detection {
    struct skip_pass pass;
    /* When this node, as the leader of the directory shard, first found a shard unavailable, or 0. */
    uint64_t waiting_since_ms;
};

/* Decides whether the whole cluster is a copy, and then clears node_origin.was_copied. The call blocks while it asks
 * other nodes and skips UIDs. */
void copy_detection_tick(const struct worker *by, struct copy_detection *state, struct job *job);

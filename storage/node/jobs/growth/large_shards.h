/* This module watches the sizes of the shards that this node leads (deploy/docs/adr/0016). It marks large shards in
 * the directory so that new accounts avoid them, and starts a split of any shard that exceeds the cluster's split
 * size.
 *
 * Guarantees: A shard is marked as large above 6/8 of the split size, and unmarked at 5/8. The node starts no split
 * while two of its shards are being split, or while its disk is nearly full.
 *
 * Threads: Only the growth thread (growth.h) calls this module. A call blocks while it reads a shard's accounts, and
 * on its proposals.
 *
 * Failures: A failed step is retried at a later tick. An oversized shard that cannot be split, for example because
 * it has only one account, is logged and left unchanged. */
#pragma once

#include "storage/directory/cluster.h"
#include "storage/node/jobs/worker.h"

/* The state that is kept for one shard between checks of its size. Initialize it to all zeros. */
struct large_shard {
    uint64_t next_ms; /* The shard's accounts are not read again before this monotonic time. */
    /* The replica's size in bytes at the last check, or 0 if the shard was being split then. */
    uint64_t stored;
    /* When this node started a split of the shard. It is set only while the split is not yet visible in this node's
     * copy of the cluster's tables, and is 0 otherwise. */
    uint64_t begun_ms;
    bool over; /* True if, at the last check, the shard exceeded the size at which shards are split. */
    bool told; /* True once a warning has been logged that the shard cannot be split. */
};

/* Checks the size of each shard that this node leads. A large shard is marked so that new accounts avoid it, and a
 * shard that exceeds the cluster's size limit is split. by_shard is indexed by shard, and must have SHARDS_MAX + 1
 * elements. */
void large_shards_tick(struct large_shard *by_shard, const struct worker *by, const struct dir_cluster *c);

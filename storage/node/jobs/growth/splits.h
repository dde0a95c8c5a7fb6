/* This module carries out the splits of the shards that this node leads (deploy/docs/adr/0016). It starts the moves
 * of the affected accounts, a few at a time, and tells the directory when the split is complete.
 *
 * Guarantees: If the source shard's outgoing queue is stopped, the target shard's queue is stopped before any
 * account moves, so that a split does not release stopped mail.
 *
 * Threads: Only the growth thread (growth.h) calls this module, which blocks until its proposals have completed.
 *
 * Failures: A failed step is retried at the next tick, and a new leader continues a split from the stored state. An
 * account whose moves blocked its writes for too long is logged and stays in the source shard. */
#pragma once

#include "storage/directory/cluster.h"
#include "storage/driver/splitter.h"
#include "storage/node/jobs/worker.h"

/* The shard splits that this node is carrying out. Initialize it to all zeros. */
struct splits {
    size_t n;
    struct split_run {
        struct splitter splitter;
        bool queue_checked;
        /* True once this node has logged the accounts that could not be moved out of the source shard. */
        bool told;
        /* True once the completion of the shard split has been committed in the directory shard, even if this node's
         * copy of the cluster's tables does not show that yet. */
        bool over;
    } at[DIR_SPLITS_MAX];
};

/* Advances each shard split that is listed in `c` and whose source shard this node leads. */
void splits_tick(struct splits *s, const struct worker *by, const struct dir_cluster *c);

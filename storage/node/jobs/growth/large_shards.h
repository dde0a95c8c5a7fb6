/* Watches the sizes of the shards that this node leads (deploy/docs/adr/0016). It tells the directory which ones new
 * accounts are to avoid, and has those split that are above the cluster's size for that, two at a time. On the thread
 * of growth.h. */
#pragma once

#include "storage/directory/cluster.h"
#include "storage/node/jobs/worker.h"

/* What is remembered of a shard; zero at first. */
struct large_shard {
    uint64_t next_ms;  /* its accounts are not read before then */
    uint64_t stored;   /* bytes at the last look; 0: it was being split */
    uint64_t begun_ms; /* when this node began a split of it that its tables do not show yet; else 0 */
    bool over;         /* it was above the size */
    bool told;         /* the log has said that it cannot be split */
};

/* by_shard has room for SHARDS_MAX + 1. */
void large_shards_tick(struct large_shard *by_shard, const struct worker *by, const struct dir_cluster *c);

/* This module builds the load statistics that a node sends to the leader of the directory shard (ReadLoadReport),
 * and decides when they are due.
 *
 * Guarantees: A change in a shard's leader, term or members is due at once. A large change in size is due after 2 s,
 * a small change after LOAD_STATS_WINDOW_MS, and an unchanged report after two minutes.
 *
 * Threads: The functions do no I/O, keep no state and take no locks.
 *
 * Failures: load_stats_shard returns NULL if the arena is exhausted. Nothing else can fail. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/placement.pb-c.h"
#include "replication/volume.h"

/* The time window over which a shard's requests are counted. It is also the interval at which a node sends its load
 * statistics if they have changed only slightly. */
#define LOAD_STATS_WINDOW_MS 20000

/* Builds the statistics of a shard that this node leads, allocating from the arena `a`. `requests` is encoded as in
 * ShardLoad: requests per minute plus 1, or 0 if unknown. Returns NULL if the arena is exhausted. */
Pb__ShardLoad *load_stats_shard(struct arena *a, struct shard_id shard, const struct volume_status *st, uint64_t bytes,
                                uint32_t requests);
/* Returns whether the load report `fresh` should be sent now. `sent` is the previous report, which was sent to the
 * current leader of the directory shard elapsed_ms ago. Both reports must list their shards in the same order. */
bool load_stats_is_due(const Pb__ReadLoadReport *sent, const Pb__ReadLoadReport *fresh, uint64_t elapsed_ms);

/* The load statistics that a node sends to the leader of the directory (ReadLoadReport), and when it sends them. */
#pragma once

#include "proto/base/arena.h"
#include "proto/schema/placement.pb-c.h"
#include "replication/volume.h"

/* Requests are counted for this long. Statistics that have hardly changed are sent again after the same time. */
#define LOAD_STATS_WINDOW_MS 20000

/* Of a shard that this node leads; `requests` as in ShardLoad. In the arena; NULL without memory. */
Pb__ShardLoad *load_stats_shard(struct arena *a, struct shard_id shard, const struct volume_status *st, uint64_t bytes,
                                uint32_t requests);
/* Whether `fresh` is worth sending, elapsed_ms after `sent` went to the same leader. Both list their shards in the same
 * order. */
bool load_stats_is_due(const Pb__ReadLoadReport *sent, const Pb__ReadLoadReport *fresh, uint64_t elapsed_ms);

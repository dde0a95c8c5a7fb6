/* What a node is given for the archive. */
#pragma once

#include "replication/volume.h"
#include "storage/archive/archive_buckets.h"
#include "storage/archive/archive_config.h"

/* It outlives the node. The node cancels the buckets when it stops, unless it has failed to open its store. */
struct node_archive {
    struct archive_buckets buckets;         /* at least one */
    struct archive_buckets clients_buckets; /* the same, opened without retries */
    struct archive_config times;
    uint64_t cache_bytes;
};

/* Imports and recalls leave a quarter of the disk to deliveries. */
static inline bool node_archive_has_room(const struct volume *v)
{
    struct volume_stats stats;
    volume_stats(v, &stats);
    return stats.used_percent < 75;
}

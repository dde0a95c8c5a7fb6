/* This header defines the archive settings that node_start receives, and the free-space rule for imports and for
 * recalls from the archive.
 *
 * Guarantees: The node does not take ownership of the buckets, so the caller closes them after the node has stopped.
 *
 * Threads: The node's archiver and download threads share the buckets. Any thread may call node_archive_has_room.
 *
 * Failures: No function can fail. */
#pragma once

#include "replication/volume.h"
#include "storage/archive/archive_buckets.h"
#include "storage/archive/archive_config.h"

/* The archive's buckets and settings, which must outlive the node. When the node stops, it cancels all requests to
 * the buckets, unless it failed to open its store. */
struct node_archive {
    struct archive_buckets buckets; /* The buckets that the archiver uses. There must be at least one. */
    /* A second set of handles for the archive's buckets, opened with retries disabled. It is used for reads that a
     * client is waiting for. */
    struct archive_buckets clients_buckets;
    struct archive_config times;
    uint64_t cache_bytes;
};

/* Returns whether the store is less than 75% full. If it is fuller, imports of mail and recalls (which bring
 * archived attachments back into the store) must wait, so that a quarter of the disk remains for new deliveries. */
static inline bool node_archive_has_room(const struct volume *v)
{
    struct volume_stats stats;
    volume_stats(v, &stats);
    return stats.used_percent < 75;
}

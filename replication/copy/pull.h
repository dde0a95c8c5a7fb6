/* Defines the request and the reply by which a backup pulls a copy of a shard's state, batch by batch (volume_pull
 * in replication/volume.h). copy.h describes how the copy is made, and copy_row.h how its rows are encoded.
 *
 * Guarantees: All batches, applied in order, yield the state at the log entry that the last batch names. A shard
 * serves one backup at a time. Backups share the scheduling and the rate limit with the copies for servers.
 *
 * Threads: volume_pull and the `done` callback run on the volume's thread. The request must stay valid until `done`
 * is called.
 *
 * Failures: Repeating a pull returns its batch again, possibly with different rows. After ERR_STALE, the backup must
 * begin a new copy. A copy is abandoned after 10 s without a pull. */
#pragma once

#include "proto/base/id.h"
#include "proto/base/queue.h"
#include "proto/base/slice.h"

/* One batch of the copy of a shard's state that a backup pulls. */
struct volume_batch {
    uint64_t sequence;
    struct slice rows;    /* Encoded rows (copy_row.h), valid only during the `done` callback. */
    bool last;            /* True if this is the final batch of the copy. */
    uint64_t index, term; /* In the final batch, the log entry to which the copied state corresponds. */
    uint64_t wall_ms;     /* Wall-clock time at which the batch was built. */
    /* Number of damaged rows that were omitted because no intact copy is available (replication/volume_health.h). */
    uint32_t left_out;
};
struct volume_pull {
    struct queue_node node; /* Queue link for the caller's own use. */
    struct shard_id shard;
    uint64_t copy; /* Random, nonzero id of the copy, chosen by the backup. */
    /* Number of batches that the backup has received so far. The reply is the next batch. 0 begins the copy. */
    uint64_t arrived;
    /* Called exactly once, from volume_pull or from a later volume_turn. `batch` is set only if `status` is OK.
     * ERR_NOT_LEADER means that no replica of the shard is running here. ERR_STALE means that a later request has
     * replaced this one, or that the copy is unknown or has ended, in which case the caller may begin a new copy.
     * ERR_LOCKED means that another backup is copying the shard. ERR_NOMEM means that memory is short, and
     * ERR_SHUTDOWN that replication is stopping. An error of the store, such as ERR_CORRUPT, is passed on. */
    void (*done)(struct volume_pull *p, enum err status, const struct volume_batch *batch);
};

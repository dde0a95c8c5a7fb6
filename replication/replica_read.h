/* Serves reads from any replica, without contacting another node. Such a read is not linearizable, but its staleness
 * is bounded.
 *
 * Guarantees: The caller passes an index from an earlier linearizable read, and the replica must have applied that
 * index. So the snapshot contains every write that was acknowledged before that earlier read began, whatever has
 * happened to clocks, connections and leaders. Two further conditions make it unlikely that a later write is
 * missing: the replica has heard its leader within the last second, and has applied every relevant entry that it has
 * received. These conditions prove nothing, because a process that was paused hears old messages when it continues.
 *
 * Threads: Any thread may call replica_read_begin. It does not wait for the volume's thread.
 *
 * Failures: If a condition does not hold, the call returns ERR_STALE, and the caller must read from the leader
 * instead. */
#pragma once

#include "replication/volume.h"

struct replica_read {
    struct shard_id shard;
    uint64_t index;
    /* Returns true if `command`, which the replica has received but not applied yet, could change the result of this
     * read. */
    bool (*matters)(struct slice command);
};

/* Begins a read transaction for `r`, and writes the key prefix of the shard's state to `out_prefix`. The caller must
 * end *out. Returns ERR_STALE if this node has no replica of the shard, or if the replica is behind or has not heard
 * its leader recently. Errors of the store are passed on. */
MUST_CHECK enum err replica_read_begin(struct volume *v, const struct replica_read *r, struct kv_txn **out,
                                       uint8_t out_prefix[5]);

/* Reads at any replica, without asking anybody. Such a read is not linearizable, but its age has a bound.
 *
 * The caller names an index that a linearizable read has given it, and the replica must have applied it. So the
 * snapshot has all that was acknowledged before that read began, whatever has happened to clocks, links and leaders.
 *
 * Two further conditions only make it rare that the snapshot lacks a later write: the replica has heard its leader
 * within a second, and has applied all that it was sent. They prove nothing, since a process that was stopped hears
 * old messages when it goes on. Any thread. */
#pragma once

#include "replication/volume.h"

struct replica_read {
    struct shard_id shard;
    uint64_t index;
    /* Whether a command that the replica was sent and has not applied could change the answer. */
    bool (*matters)(struct slice command);
};

/* Gives a read transaction, and the key prefix of the shard's state in it. ERR_STALE: the replica is behind, or there
 * is none. Errors of the store. */
MUST_CHECK enum err replica_read_begin(struct volume *v, const struct replica_read *r, struct kv_txn **out,
                                       uint8_t out_prefix[5]);

/* How a backup gets a copy of a shard's state (volume_pull in replication/volume.h; copy.h has how it is made). */
#pragma once

#include "proto/base/id.h"
#include "proto/base/queue.h"
#include "proto/base/slice.h"

/* A copy of a shard's state for somebody who is no server of its group, batch after batch: a backup (copy.h has how
 * it is made, and the form of the rows). One a shard at a time; all share turns and rate with the copies for servers.
 * A pull says what has arrived and gets the batch after that; the same again gets it again, maybe with other rows. */
struct volume_batch {
    uint64_t sequence;
    struct slice rows;    /* valid during the call */
    bool last;            /* all batches together are the state at */
    uint64_t index, term; /* this entry, */
    uint64_t wall_ms;     /* now */
    uint32_t left_out;    /* damaged rows, of which no good copy is at hand (replication/volume_health.h) */
};
struct volume_pull {
    struct queue_node node; /* the caller's */
    struct shard_id shard;
    uint64_t copy;    /* drawn by the receiver, not 0 */
    uint64_t arrived; /* batches; 0: the copy begins */
    /* Once, from volume_pull or a later turn; a batch comes with OK only. ERR_NOT_LEADER: no such replica runs here.
     * ERR_STALE: the copy is not known or has ended, another one may begin; or a later pull took this one's place.
     * ERR_LOCKED: another backup copies the shard. ERR_NOMEM. ERR_SHUTDOWN. */
    void (*done)(struct volume_pull *p, enum err status, const struct volume_batch *batch);
};

/* Declares the state and functions that are shared by the files of a volume that find and repair damage.
 * volume_run.h lists those files in their calling order, and volume_health.h is their public interface.
 *
 * Guarantees: Repairs and rebuilds commit transactions of their own, between the regular transactions of
 * volume_turn.
 *
 * Threads: All functions run on the volume's thread. The scrub's thread shares struct volume_scrub_shared, under its
 * mutex. Other threads use only `store` and the members that are marked as atomic.
 *
 * Failures: No function returns an error. Steps that fail and requests that go unanswered are retried by later calls
 * of volume_turn. ERR_IO from the simulated store sets volume.dead. */
#pragma once

#include "replication/group/group_run.h"
#include "replication/volume_health.h"
#include "replication/volume_peers.h"

/* The state that the scrub's thread and the volume's thread share, protected by `lock`. */
struct volume_scrub_shared {
    pthread_mutex_t lock;
    /* Atomic. True if the scrub has read rows that the volume's thread must still add to the scrub's state checksum. */
    bool has_work;
    uint64_t id;
    struct shard_id shard;
    uint32_t replica;
    struct key_rest read; /* The scrub has read the rows up to this key. */
    bool walked;          /* True once the scrub has read all rows. */
    bool done;
    bool differs;
    /* True if computing the state checksum, or recounting the replica's size, has made progress since the scrub's
     * thread last checked. */
    bool has_summed;
    /* Result of the last step of computing the state checksum. ERR_UNAVAILABLE means that the replica is not
     * running, or that its size is being recounted. */
    enum err obstacle;
    /* Only the volume's thread uses the remaining members. */
    /* Id of the scrub whose state checksum is being computed. Its position is in group_health.scrub_at. */
    uint64_t summing;
    struct shard_id summing_shard;
    /* True if the scrub's checksum omits damaged rows, and so cannot be compared with the replica's recorded state
     * checksum. */
    bool has_gaps;
    uint64_t due_ms;
};

struct volume_health_state {
    /* The store wrapper that checksums every row, or NULL if the store has no checksums. */
    struct kv_checked *store;
    bool enabled;           /* Atomic. True once volume_checksums_enable has been called. */
    struct list rebuilding; /* The groups that need a rebuild or are being rebuilt. */
    uint64_t repair_at_ms;  /* Time at which the damage list is next examined. */
    uint64_t convert_at_ms;
    bool votes_saved;
    uint64_t broken_at_ms; /* Earliest time at which volume_config.broken may be called again. */
    /* The next six members are accessed atomically. */
    uint64_t found;
    uint64_t repaired;
    uint64_t rebuilt;
    /* Time at which an entry last left the damage list, because it was repaired or needed no repair. */
    uint64_t repaired_ms;
    /* Number of times that volume_abstain has reported that the store was replaced by an older copy of itself. */
    uint64_t rollbacks;
    /* The value that the counter `rollbacks` had when all replicas last finished catching up with their leaders. */
    uint64_t rollbacks_healed;
    struct volume_scrub_shared scrub;
};

static inline bool volume_health_is_enabled(const struct volume_health_state *h)
{
    return h->store != NULL && __atomic_load_n(&h->enabled, __ATOMIC_RELAXED);
}

/* --- volume_peers.c --- */

/* Sends `m` to node `to`, after filling in its sender and term. The message is dropped if there is not enough
 * memory. */
void volume_health_send(struct volume *v, const struct group *g, struct node_id to, struct health_message m);
/* Copies the ids of the group's other known servers to `out`, and returns their number. */
size_t volume_other_servers(const struct group *g, struct node_id out[RAFT_SERVERS_MAX]);
/* Returns true if the replica copy that has just ended was refused because its rows do not match the source's state
 * checksum (copy_in_is_refused). Then tells the source node that the source's disk has lost a write. */
bool volume_copy_is_refused(struct volume *v, const struct group *g);

/* --- volume_rebuild.c --- */

/* Stops the replica at once, and schedules its replacement by a copy from node `source`. */
void volume_rebuild_from(struct volume *v, struct group *g, struct node_id source, uint64_t now_ms);
/* Handles any message for a stopped replica: remembers the sender as a peer, notes which node leads, and accepts the
 * batches of the replica copy that rebuilds the replica. */
void volume_rebuild_received(struct volume *v, struct group *g, const struct repl_message *m,
                             struct repl_received *received, uint64_t now_ms);
/* Handles a HEALTH_ROWS message in which a peer says whether a damaged replica can be rebuilt from it. If the peer
 * is suitable, stops the damaged replica if it is still running, or begins the replica copy if it is already
 * stopped. */
void volume_rebuild_answered(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms);
void volume_rebuild_turn(struct volume *v, uint64_t now_ms);

/* --- volume_digest.c --- */

/* Withholds the answer to the applied proposal `p` until a majority has reported the same state checksum as this
 * leader. Only a proposal that makes the store grow and is not provisional can be withheld. Returns true if the call
 * has taken over the proposal, and false if the caller must answer it. */
bool volume_digest_hold(struct volume *v, struct group *g, struct proposal *p, const struct group_slot *slot,
                        uint64_t now_ms);
/* Handles the finding that the disk has lost a write to the replica's state. The replica gives up its leadership,
 * and adopts a state checksum that no other replica has, so that the next comparison causes it to be rebuilt. In a
 * group of one server, the replica only adopts `rows_digest`, the checksum of the actual rows as far as it is known. */
void volume_digest_lost_write(struct volume *v, struct group *g, uint32_t rows_digest, uint64_t now_ms);
/* Answers pending requests for this replica's state checksum. Call it after a group of several servers has committed
 * a transaction. If `has_held` is true, answers to the transaction's proposals were withheld, and the voters are
 * asked for their state checksums so that those answers can be released. */
void volume_digest_committed(struct volume *v, struct group *g, bool has_held);
void volume_digest_tick(struct volume *v, struct group *g, uint64_t now_ms);
/* Handles a HEALTH_DIGEST_ASK, HEALTH_DIGEST, HEALTH_MAJORITY or HEALTH_LOST_WRITE message for a running group. */
void volume_digest_received(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms);

/* --- volume_supply.c, volume_repair.c --- */

/* Answers the HEALTH_ROWS_ASK message `ask` with the requested intact rows and this replica's status. */
void volume_supply(struct volume *v, struct group *g, const struct health_message *ask);
/* Uses the rows in a HEALTH_ROWS or HEALTH_OFFER message to repair the group's damaged rows and mail bodies. */
void volume_repair_received(struct volume *v, struct group *g, const struct health_message *m, uint64_t now_ms);
void volume_repair_turn(struct volume *v, uint64_t now_ms);

/* --- volume_abstain.c --- */

/* Returns true if the running group `g` must drop the Raft message `m` because the store was rolled back
 * (volume_abstain). Also tracks whether the group has caught up. */
bool volume_abstain_drops(struct volume *v, struct group *g, const struct repl_message *m, uint64_t now_ms);
void volume_abstain_turn(struct volume *v, uint64_t now_ms);

/* --- volume_scrub.c, volume_health.c --- */

void volume_scrub_turn(struct volume *v, uint64_t now_ms);
/* Handles message `m` if it is about damage, or if its replica is stopped or must ignore it after a rollback.
 * Returns false if the caller must process `m` as an ordinary Raft or copy message. */
bool volume_health_received(struct volume *v, struct group *g, const struct repl_message *m,
                            struct repl_received *received, uint64_t now_ms);
/* Runs the steps that are due for repairing rows, rebuilding replicas, recovering from a rollback of the store,
 * scrubbing, and adding checksums. Call it between transactions. */
void volume_health_turn(struct volume *v, uint64_t now_ms);
uint64_t volume_health_wait_ms(const struct volume *v, uint64_t now_ms);

/* Declares struct volume and the functions that the volume's files share. The header is internal to replication/,
 * and volume.h is the public interface. A "turn" is one iteration of the volume's thread. Each file calls only files
 * that are above it in this list:
 *
 *   volume_unsound.c  marks a replica as damaged
 *   volume.c          opening, the table of groups, the lists that a turn serves, look-ups for readers
 *   volume_floor.c    protects the free space that other nodes must not fill
 *   volume_defer.c    batches the entries for voters that no commit waits for
 *   volume_send.c     sends Raft's messages, at once or after the commit
 *   volume_catch_up.c sends entries to followers that are behind, as fast as they accept them
 *   volume_fail.c     restarts a failed group from the disk, or stops it
 *   volume_peers.c    encodes the messages about damage
 *   volume_step.c     drives Raft for groups of several servers
 *   volume_rebuild.c  replaces a damaged replica with a copy
 *   volume_digest.c   compares the replicas' states, and withholds answers until they agree
 *   volume_supply.c   sends rows to a peer that is repairing its own
 *   volume_repair.c   repairs damaged rows and bodies in place
 *   volume_scrub.c    reads and verifies a whole replica
 *   volume_abstain.c  keeps a rolled-back volume out of elections
 *   volume_health.c   runs the repairs in each turn, adds checksums to an older store, reports health
 *   volume_start.c    starts loaded groups
 *   volume_garbage.c  deletes the rows of old replicas
 *   volume_commit.c   runs the turn's transaction, and what follows it
 *   volume_leave.c    deletes a replica that is no longer needed
 *   volume_space.c    checks free space, and shrinks the logs when it is short
 *   volume_turn.c     runs the turn: input and timers
 *   volume_control.c  handles the calls between turns
 *   volume_skip.c     moves a log to a far higher index, for a restore
 *
 * Guarantees: Proposers are answered, and messages that depend on a transaction are sent, only after that
 * transaction has committed. A group is not freed or moved before volume_close.
 *
 * Threads: The volume's thread owns struct volume. Other threads may call volume_group, and use the members that are
 * marked as atomic.
 *
 * Failures: A message that cannot be built is dropped, and Raft repeats it. A group whose Raft server fails restarts
 * from the disk (volume_reload), and a group with unrepairable rows stops (volume_quarantine). The other groups keep
 * running. */
#pragma once

#include "replication/copy/copy.h"
#include "replication/group/group_run.h"
#include "replication/raft/message.h"
#include "replication/volume.h"
#include "replication/volume_health_run.h"

/* Maximum estimated size of the write transaction of one volume_turn. Beyond it, LMDB would spill dirty pages. */
#define VOLUME_TURN_BYTES_MAX ((size_t)8 << 20)
#define VOLUME_TURN_ENTRIES_MAX 4096
/* The timers of all groups fire together at this interval, so that their messages are sent together. */
#define VOLUME_GRID_MS 100
/* Delay before background work is retried, for example after ERR_FULL or ERR_NOMEM. */
#define VOLUME_RETRY_MS 1000
#define VOLUME_MISSING_MAX 256
#define VOLUME_TABLE_PAGES 1024
#define VOLUME_TABLE_PAGE_GROUPS 256
/* Interval at which entries are sent, in batches, to a voter that is not needed for the leader's majority. */
#define VOLUME_DEFER_MS 20
#define VOLUME_FOLLOWERS_MAX 1024

/* The leader's state for a node that follows it in any group. It decides whether entries for that node are sent in
 * batches (volume_defer.c). */
struct volume_follower {
    struct node_id node;
    /* Orders the followers by how recently each acknowledged an entry that was not committed yet. A higher rank
     * means more recently. */
    uint64_t rank;
    struct buf batch;     /* Messages held back for this node, each preceded by its 4-byte length. */
    uint64_t due_ms;      /* Monotonic time at which the next batch may be sent. */
    struct list deferred; /* Link in volume.deferred, while `batch` is not empty. */
};

struct volume {
    struct volume_config cfg;
    struct group_limits limits;
    uint32_t next_replica;
    bool row_dirty; /* True if `next_replica` has not been written to disk yet. */
    bool garbage;   /* True if there may be replicas whose rows must be deleted. */
    bool dead;      /* True after a simulated crash of the store. No request is answered any more. */
    struct copy_scheduler copies;
    struct volume_health_state health;
    struct repl_prefetcher prefetcher;
    void (*before_flush)(void *ctx); /* The callback that volume_before_flush has set, or NULL. */
    void *before_flush_ctx;
    struct prefetch_gate garbage_gate;
    /* Number of the obsolete replica whose pages were last prefetched so that its rows can be deleted. */
    uint32_t garbage_replica;
    /* Number of bytes that the last prefetch job for deleting an obsolete replica reads. */
    size_t garbage_bytes;
    /* Monotonic time before which the rate limit allows no further deletion of old replicas. */
    uint64_t garbage_at_ms;
    struct prefetch_gate count_gate;
    /* Number of the replica whose pages were last prefetched so that its size can be recounted. */
    uint32_t count_replica;

    struct group **groups; /* All open groups. The volume owns them. */
    size_t n_groups;
    size_t groups_capacity;
    /* Two-level table of the groups by shard number. The pointers on both levels are accessed atomically. */
    struct group **table[VOLUME_TABLE_PAGES];
    struct volume_found *found;
    size_t n_found;
    size_t found_capacity;
    /* Shards that received a message while their replica was not open (volume_take_missing). */
    struct shard_id missing[VOLUME_MISSING_MAX];
    size_t n_missing;

    struct list submit;   /* Groups of several servers that have new proposals for Raft. */
    struct list active;   /* Groups with work for a transaction, in the order in which they are served. */
    struct list batch;    /* Groups that are part of the open transaction. */
    struct list cleanup;  /* Groups that have a log to trim or unreferenced mail bodies to delete. */
    struct list starting; /* Groups that are loaded but not running yet. */
    struct list counting; /* Groups whose rows must be counted to determine their size. */
    /* Send windows of the nodes that are catching up from this node's logs (volume_catch_up.c). */
    struct list windows;
    struct list deferred; /* The elements of the array `followers` for which messages are being held back. */

    /* Per-node state for batching entries to followers, indexed by the low bits of the node id. On a collision, one
     * node evicts the other. */
    struct volume_follower followers[VOLUME_FOLLOWERS_MAX];
    uint64_t last_rank;

    /* Maximum number of entries in the next transaction. After ERR_FULL it is halved, until the proposal that does
     * not fit is the only one in its transaction. */
    size_t entries_max;
    bool has_retried_full;    /* A single proposal has failed with ERR_FULL, and is being tried once more. */
    struct group_slot *slots; /* Results of the proposals in the open transaction. */
    size_t n_slots;
    struct group_slot spare; /* Receives the results of entries whose proposer is not waiting on this node. */
    struct buf scratch;
    struct buf message;    /* The outgoing message that is being built. */
    uint64_t message_term; /* Term of the last entry that was added to `message`. */
    struct buf body;       /* Buffer for the mail body of an entry that was read from the disk. */
    /* The read transaction that volume_reader shares among all reads outside the write transaction, or NULL if none
     * is open. */
    struct kv_txn *reader;
    uint64_t grid_ms; /* Monotonic time at which the groups' timers are next checked. */
    /* Rate limit for logging messages that name a false sender: the monotonic time before which no further such
     * message is logged. */
    uint64_t impostor_log_ms;
    /* Monotonic time before which cleanup and the starting of groups are suspended, after a failure. */
    uint64_t pause_until_ms;
    /* Earliest wall-clock time at which any group is scheduled to delete unreferenced mail bodies, or UINT64_MAX if
     * none is. */
    uint64_t purge_at_ms;
    bool above_watermark; /* Atomic. True while the free space is less than volume_config.reserve_bytes. */
    uint64_t count_at_ms; /* Monotonic time of the next step of recounting the size of a replica. */
    bool count_fails;     /* True if the last step of recounting the size of a replica failed. */
    uint64_t space_at_ms; /* Monotonic time of the next check of free space. */
    /* Atomic. Monotonic time until which a backup keeps the logs from being trimmed (volume_logs_pin). */
    uint64_t pinned_until_ms;
    uint64_t bytes_since_check;
    /* Estimated free space: the free space at the last check, minus the size of the data from peers that had not
     * been written to the store by that check. */
    uint64_t free_bytes;
    /* Counters, written with relaxed atomic stores so that any thread can read them. */
    struct volume_stats stats;
};

/* The context of one Raft step for one group. */
struct volume_step {
    struct volume *v;
    struct group *g;
    uint64_t now_ms;
};

/* --- volume.c --- */

/* Returns the open group of `shard`, or NULL if there is none. Any thread may call it. */
struct group *volume_group(struct volume *v, struct shard_id shard);
/* Adds `g` to the groups that the next transaction serves, if it is running and has work to do. */
void volume_activate(struct volume *v, struct group *g);
/* Adds `g` to the list v->cleanup, if the group has a log to trim, unreferenced mail bodies to delete or statistics
 * to write. */
void volume_cleanup(struct volume *v, struct group *g);
/* Gives up resuming the group's unfinished replica copy, so that the copy's rows are deleted. */
void volume_drop_partial(struct volume *v, struct group *g);
/* Returns the wrapper of `t` that the group must use for its writes. The wrapper updates the replica's space usage
 * and state checksum, and tells the group's outgoing replica copies about changed keys. */
struct kv_txn *volume_watch(struct group *g, struct kv_tracker *tracker, struct kv_txn *t);
/* Returns the list of damaged rows that await repair. The store must come from kv_checked_open. */
static inline struct damage_list *volume_damage(struct volume *v)
{
    return &v->health.store->damage;
}
/* Schedules the group's replica to be replaced by a copy as soon as a peer has an undamaged replica. Does nothing
 * unless the store comes from kv_checked_open. */
void volume_want_rebuild(struct volume *v, struct group *g, uint64_t now_ms);
/* Publishes the replica's health to other threads. Call it after g->state or g->health has changed. */
void volume_publish_health(struct group *g);
static inline void volume_answer(struct proposal *p, enum err status)
{
    const struct slice nothing = {NULL, 0};
    p->done(p, status, nothing);
}
static inline void volume_send(struct volume *v, struct node_id to, bool bulk, struct slice message)
{
    if (v->cfg.send != NULL) {
        v->cfg.send(v->cfg.send_ctx, to, bulk, message);
    }
}
static inline void volume_count(uint64_t *counter, uint64_t n)
{
    __atomic_store_n(counter, *counter + n, __ATOMIC_RELAXED);
}

/* --- volume_floor.c --- */

/* Returns true if this node should warn its leaders that it is short of disk space. */
bool volume_floor_is_near(const struct volume *v);
/* Returns true if the group must refuse proposals that make the store grow (proposal.grows), because this node, or a
 * follower on which the group depends, is short of disk space. */
bool volume_refuses_growth(const struct volume *v, const struct group *g, uint64_t now_ms);
/* Decides whether there is enough disk space for the peer's message `m`. Returns false if the message must be
 * dropped. Otherwise either the message's size is deducted from the estimated free space, or its entries are removed
 * so that it serves only as a heartbeat. */
MUST_CHECK bool volume_floor_admits(struct volume *v, const struct group *g, struct repl_message *m, uint64_t now_ms);

/* --- volume_defer.c --- */

/* If the APPEND_RESULT `m` acknowledges an entry that is not committed yet, records that its sender is among the
 * fastest followers (volume_follower.rank). Call it before Raft gets the message. */
void volume_defer_acknowledged(struct volume *v, const struct group *g, const struct repl_message *m);
/* Holds back `message`, an APPEND with new entries, to be sent to node `to` in a later batch, if that node is not
 * needed for the leader's majority. Returns false if the caller must send the message now. */
MUST_CHECK bool volume_defer(const struct volume_step *s, struct node_id to, struct slice message);
/* Sends the batch that is held back for node `to`. Call it before sending a message that must not overtake that
 * batch. */
void volume_defer_flush(struct volume *v, struct node_id to);
/* Sends the held-back batches of entries that are due. */
void volume_defer_serve(struct volume *v, uint64_t now_ms);
uint64_t volume_defer_wait_ms(const struct volume *v, uint64_t now_ms);

/* --- volume_send.c --- */

/* Sets *out to the volume's shared read transaction, which is begun if necessary and stays open until
 * volume_end_reader. */
MUST_CHECK enum err volume_reader(struct volume *v, struct kv_txn **out);
void volume_end_reader(struct volume *v);
/* Sends the message `wanted` that Raft has produced. If the message depends on state that is not on disk yet, holds
 * it until the next transaction has committed. A message that cannot be built is dropped, and Raft repeats it. */
void volume_send_wanted(const struct volume_step *s, const struct repl_message *wanted);
/* Sends the log entries in the range that the APPEND message *io describes, until about `bytes_max` bytes are sent,
 * and updates *io to describe the remaining entries. Returns the number of bytes sent, which is 0 if the first entry
 * cannot be read. */
size_t volume_send_entries(const struct volume_step *s, struct repl_message *io, size_t bytes_max);
/* Sends the group's Raft messages that were held back until the store's transaction had committed. */
void volume_send_late(struct volume *v, struct group *g);
/* Reads entry `index` of the group's log, with its mail body, from memory or from the disk. The bytes are valid
 * until the next call. */
MUST_CHECK enum err volume_entry_at(const struct volume_step *s, uint64_t index, struct repl_entry *out);

/* --- volume_catch_up.c --- */

/* Sends Raft's message `wanted` like volume_send_wanted. If the message has entries for a follower that is behind,
 * queues those entries for volume_catch_up_serve, and sends only a heartbeat. */
void volume_catch_up_send(const struct volume_step *s, const struct repl_message *wanted);
/* Schedules the next burst of entries for the lagging follower `from`, if that follower has acknowledged the
 * previous burst. Call it after Raft has processed the follower's answer. */
void volume_catch_up_answered(struct group *g, struct node_id from);
/* Resumes the group's lagging followers that were waiting for log pages to be prefetched. */
void volume_catch_up_prefetched(struct group *g);
/* Sends the queued bursts of entries to lagging followers, as far as their send windows and the rate limit allow. */
void volume_catch_up_serve(struct volume *v, uint64_t now_ms);
/* Returns the milliseconds until volume_catch_up_serve can send something, or UINT64_MAX if it cannot until a
 * follower answers. */
uint64_t volume_catch_up_wait_ms(const struct volume *v, uint64_t now_ms);
/* Discards the catch-up state of those followers of `g` to which Raft has sent nothing since `before_ms`. */
void volume_catch_up_forget(struct group *g, uint64_t before_ms);

/* --- volume_fail.c --- */

/* Discards the group's state that is not on disk, fails its proposals with ERR_UNAVAILABLE, and schedules its
 * restart from the disk. */
void volume_reload(struct volume *v, struct group *g);
/* Restarts the group after its replica on disk was replaced, and tells the state machine the new key prefix. */
void volume_switched(struct volume *v, struct group *g);
/* Fails the group's unapplied proposals: those that Raft has not seen with `status`, and those in Raft's log with
 * ERR_UNAVAILABLE. */
void volume_fail_waiting(struct group *g, enum err status);
/* Stops the group: frees its Raft server, fails its proposals with ERR_UNAVAILABLE, and leaves it in GROUP_FAILED. */
void volume_stop(struct volume *v, struct group *g);
/* Logs the error `e` from a corrupt row, stops the group, and schedules its rebuild. Other groups keep running. */
void volume_quarantine(struct volume *v, struct group *g, enum err e);
/* Completes the proposal in `h`, whose answer was withheld until a majority had reported the same state checksum,
 * and frees `h`. The saved result is passed only if `status` is OK. */
void volume_answer_held(struct group *g, struct group_held *h, enum err status);
/* Rolls back the in-memory state of every group in the transaction that was just aborted. */
void volume_abort_batch(struct volume *v);

/* --- volume_step.c --- */

void volume_step_started(struct volume *v, struct group *g, const struct raft_driver_update *u, uint64_t now_ms);
void volume_step_received(struct volume *v, struct group *g, const struct repl_message *message,
                          struct repl_received *received, uint64_t now_ms);
/* Runs the timers of the group's replica copies, and Raft's timeout if its deadline has passed. */
void volume_step_timeout(struct volume *v, struct group *g, uint64_t now_ms);
/* Passes the group's waiting proposals to Raft, or fails them with ERR_NOT_LEADER if this node does not lead. */
void volume_step_submit(struct volume *v, struct group *g, uint64_t now_ms);
/* Tells Raft what the transaction made durable, and sends the messages that waited for it. Call it after
 * group_committed. */
void volume_step_committed(struct volume *v, struct group *g, uint64_t now_ms);
MUST_CHECK enum err volume_step_change(struct volume *v, struct group *g, struct slice configuration, uint64_t now_ms);
MUST_CHECK enum err volume_step_transfer(struct volume *v, struct group *g, struct node_id to, uint64_t now_ms);

/* --- volume_start.c, volume_garbage.c, volume_commit.c --- */

/* Starts the groups that are loaded but not running, after committing their startup transaction if they need one.
 * Sets v->dead if the store has crashed. */
void volume_start_groups(struct volume *v, uint64_t now_ms);

/* The state of the call of volume_turn that is in progress. */
struct turn {
    uint64_t now_ms;
    uint64_t wall_ms;
    size_t entries; /* Number of entries that the transaction may apply. */
    size_t bytes;
    /* True if the transaction only applies committed entries, and leaves Raft's unwritten changes to the next one. */
    bool only_applies;
    /* True if the transaction should also trim logs, delete unreferenced mail bodies and delete obsolete replicas. */
    bool cleanup;
    bool changed;      /* True if the transaction has something to commit. */
    bool cleaned;      /* True if no old replica is left to delete. */
    struct group *bad; /* The group whose part of the transaction failed, or NULL. */
    /* True once the transaction has reached the phase in which it trims logs and deletes obsolete data. */
    bool in_cleanup;
    /* The value of the counter kv_checked.refused before the transaction. If the counter has increased since, the
     * transaction has met a damaged row. */
    uint64_t refused;
};
/* Deletes up to `rows` rows of replicas that are marked as garbage, within the rate limit that is shared with
 * replica copies. */
MUST_CHECK enum err volume_garbage_step(struct volume *v, struct kv_txn *t, struct turn *turn, size_t rows);
/* Returns true if a group has something to write that must be flushed, such as new log entries or a vote. */
bool volume_turn_needs_flush(const struct volume *v, uint64_t now_ms);
/* Applies the committed entries that a proposer or a leader is waiting for, in a transaction that is not flushed, and
 * answers the proposers. If the transaction fails, volume_turn_commit applies those entries. */
void volume_turn_apply_awaited(struct volume *v, const struct turn *turn);
/* Writes and commits the main transaction of the current volume_turn, if there is anything to write. Then notifies
 * Raft and the proposers, or handles the failure. */
void volume_turn_commit(struct volume *v, struct turn *turn);

/* --- volume_leave.c, volume_space.c --- */

/* Deletes the group's outdated replica, to free space for the incoming copy that will replace it. Does nothing if
 * that is not possible now. */
void volume_leave_stale(struct volume *v, struct group *g);
/* Runs the periodic checks that are due: of free space, of the logs' size and age limits, and of whether a backup
 * still keeps the logs from being trimmed. Also continues to recount replicas' sizes. volume_turn must call it
 * before accepting proposals. */
void volume_space_check(struct volume *v, const struct turn *turn);
/* Returns the milliseconds until volume_space_check must run again even if nothing is written, or UINT64_MAX if it
 * need not. */
uint64_t volume_space_wait_ms(const struct volume *v, const struct turn *turn);

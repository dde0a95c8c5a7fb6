/* Declares struct group, which is this node's replica of one shard: its log, its Raft server and its state machine. The
 * header is internal to replication/. A group knows nothing about the volume that drives it. The volume calls these
 * functions in the order shown, at the start and in each turn (one iteration of its thread):
 *
 * Start:  group_load          reads the rows into memory                               -> GROUP_LOADED
 *         group_start_write   recovers; raises a sole voter's term; must be committed  -> GROUP_DURABLE
 *         group_start_raft    starts the Raft server                                   -> GROUP_RUNNING
 *
 * Turn:   group_collect, group_write                one server: writes and applies proposals together
 *         group_peers_collect, group_peers_write    several servers: writes Raft's changes, and applies entries
 *         group_cleanup                             trims the log and deletes dead bodies
 *         group_committed or group_aborted          reports the transaction's outcome
 *
 * Guarantees: A transaction changes `next` and `next_stats`, and only its commit copies them to `meta` and `stats`.
 * Raft is told that entries are durable only after their transaction has committed.
 *
 * Threads: The volume's thread owns a group. Other threads may call group_leads_term and group_view_read, and read
 * the members that are marked as atomic. A dry run may call group_entry_of and group_entry_run, which use no group.
 *
 * Failures: If a function fails within a transaction, the caller must abort the transaction and call group_aborted.
 * If Raft itself fails, group_reload restarts the group from the disk. A group that has stopped because of damage is
 * in GROUP_FAILED. */
#pragma once

#include "proto/base/list.h"
#include "replication/group/group.h"
#include "replication/group/group_health.h"
#include "replication/group/group_prefetch.h"
#include "replication/log/body.h"
#include "replication/log/log.h"
#include "replication/log/usage.h"
#include "replication/raft/raft_driver.h"

struct copy_in; /* An incoming replica copy (replication/copy/copy.h). */

/* The Raft state that a linearizable read needs. The volume's thread writes it under a sequence lock, so that any
 * thread can read a consistent copy (group_view.c). All members are accessed atomically. */
struct group_view {
    uint64_t sequence; /* Sequence lock counter, which is odd during an update. */
    /* The term in which this node leads, or 0 if it does not lead or may not serve reads yet. */
    uint64_t leads_term;
    uint64_t commit;
    uint64_t alone;         /* Nonzero if this node is the leader and the group's only server. */
    uint64_t configuration; /* Log index of the configuration in force, committed or not. */
    uint64_t lease_ms;      /* Time at which the leader's read lease expires, or 0 if it has none. */
    uint64_t n_voters;      /* Number of `voters`, or 0 if `leads_term` is 0. */
    uint64_t voters[RAFT_SERVERS_MAX];
};

/* The log's age limit is tracked in this many steps, so an entry may be kept up to one step longer than the limit. */
#define GROUP_AGE_STEPS 24
/* Maximum number of one group's entries in a transaction (ARCHITECTURE, section 8). */
#define GROUP_TURN_ENTRIES_MAX 1000

enum group_state {
    GROUP_LOADED,  /* The rows are loaded, but the startup transaction is not committed yet. */
    GROUP_DURABLE, /* Everything needed for the start is durable, but Raft is not started yet. */
    GROUP_RUNNING,
    /* The replica is stopped because of damage, and refuses proposals until it is repaired or rebuilt. */
    GROUP_FAILED,
};

/* A FIFO queue of proposals, linked through proposal.node. */
struct proposals {
    struct proposal *first; /* The oldest proposal, or NULL if the queue is empty. */
    struct proposal *last;
};

/* An entry that Raft has appended, but that is not on disk yet. Its bytes belong to a proposal, which stays valid
 * until the entry is applied, or to `received`, or to `own`. */
struct group_pending {
    struct repl_entry entry;
    struct repl_received *received; /* A reference to the message that contains the entry's bytes, or NULL. */
    uint8_t *own;                   /* The entry's own copy of its bytes, which is freed with the entry, or NULL. */
};

/* The status and result of one proposal that the open transaction has applied. */
struct group_slot {
    enum err status;
    struct buf result;
};

/* The statistics that this node keeps about a replica, in addition to its meta row. */
struct group_stats {
    struct usage usage;
    /* Wall-clock time of the newest log timestamp (log/time_index.h) written since the group started. */
    uint64_t timestamp_ms;
    /* Sum of the changes that applied entries have made to the state's digest since the group was loaded. */
    uint32_t changes;
    uint32_t scrub_sum; /* The digest of the state's rows before group_health.scrub_at. */
    bool due;           /* True if the statistics must be written even if nothing else has changed. */
};

/* The part of an outgoing replica copy that log retention needs to know. The rest is in copy/copy_out.c. */
struct group_copy {
    struct list list; /* Link in group.copies. */
    uint64_t index;   /* Log index of the copied state, or 0 until the last batch is built. */
};

struct group_limits {
    uint64_t log_entries_max;
    uint64_t log_bytes_max;
    uint64_t log_age_ms; /* Age at which log entries are trimmed. 0 means unlimited. */
    uint64_t sole_entries_max;
    uint64_t sole_bytes_max;
    bool sole_until_backup;
    bool restoring; /* True while a backup is being restored (volume_restoring). */
    /* True during VOLUME_RESTORE_LOADS, when every group uses the log limits of a sole server. */
    bool short_logs;
    bool pinned; /* True while a backup pins the logs (volume_logs_pin). */
    unsigned election_ms;
    unsigned heartbeat_ms;
    unsigned lease_drift_percent;
    uint64_t dead_retention_ms;
};

struct group {
    uint32_t replica;
    struct shard_id shard;
    struct node_id node;
    struct repl_fsm fsm;
    struct group_limits limits;
    enum group_state state;
    bool fresh; /* True if the replica has no rows on disk yet. */
    bool join;  /* True if the new replica starts empty, and gets its log from the leader. */
    bool sole;  /* True if this node was the only voter at startup, so that the whole log is committed. */
    /* True once the startup transactions have applied all entries that must be applied before Raft starts. */
    bool recovered;
    struct raft_driver *raft;
    struct repl_meta meta; /* The meta row as of the last committed transaction. */
    struct repl_meta next; /* The meta row including the changes of the open transaction. */
    struct group_stats stats;
    struct group_stats next_stats;
    bool counted; /* True if stats.usage includes all of the replica's rows. */
    /* While the rows are being counted, stats.usage includes those before this key. NULL if no count is in progress. */
    struct key_rest *count_at;
    /* True if stats.usage also includes the rows after the 'Q' rows, because a replica copy counted them. Only the
     * dead bodies remain to be counted. */
    bool counts_only_dead;
    bool backed_up; /* True if a backup has copied the replica. */

    struct group_health health;

    struct proposals waiting;

    /* --- the open transaction --- */
    size_t slot; /* Index of the group's first result in volume.slots. */
    /* With one server, the number of proposals in the transaction. With several, the most entries that it may apply. */
    size_t taken;
    size_t appended; /* With one server, the number of entries that the transaction has written and applied. */
    /* True if the state machine has applied an entry since it was last told of a commit or abort. */
    bool applied_any;
    bool kills;      /* True if an applied entry has marked a body as dead. */
    bool purge_done; /* True if the purge has finished its walk through the dead bodies. */
    bool was_alone;  /* The result of group_is_alone at the time when the transaction was written. */

    /* --- several servers --- */
    struct proposals flights; /* Proposals whose entries are in Raft's log, but are not applied yet. */
    size_t n_flights;
    size_t flight_bytes;
    /* Entries that are not on disk yet, in ascending order without gaps, up to Raft's last entry. */
    struct group_pending *pending;
    size_t n_pending;
    size_t pending_capacity;
    size_t pending_bytes;
    /* If not 0, the log on disk must be truncated from this index before the pending entries are written. */
    uint64_t cut_from;
    bool hard_state; /* True if Raft's term or vote has changed and is not durable yet. */
    /* Messages that may be sent only after the next commit, each encoded as node id(8) size(4) message. */
    struct buf late;
    uint64_t retry_at_ms; /* After a failed transaction, the time at which this group may try again. */
    size_t written;       /* Number of pending entries that the open transaction has written. */
    bool wrote_state;     /* True if the open transaction has written Raft's term, vote and pending entries. */
    size_t applied_now;   /* Number of entries that the open transaction has applied. */
    /* Number of entries applied by the open transaction whose proposals wait for an answer here. */
    size_t answers;
    /* Index of the last configuration entry that the open transaction has applied, or 0. */
    uint64_t change_index;
    struct buf change;
    struct prefetch_gate apply_gate;
    uint64_t prefetching; /* Index of the last entry that the dry run at `apply_gate` covers. */
    uint64_t prefetched;  /* Index of the last entry whose pages have been prefetched. */
    bool holds_apply;     /* True if entries after `prefetched` must wait for a dry run before they are applied. */

    /* --- copies --- */
    struct copy_in *copy_in; /* The incoming copy that will replace this replica, or NULL. */
    size_t copied;           /* Number of the incoming copy's batches that are queued for the next transaction. */
    size_t copied_bytes;     /* Estimated bytes that the incoming copy's queued batches add to the transaction. */
    struct list copies;      /* Outgoing copies of this replica, as a list of struct group_copy. */
    uint32_t partial;        /* Number of the replica that holds the rows of an unfinished, resumable copy, or 0. */
    uint64_t partial_ms;     /* Time at which a copy last used the replica `partial`. */
    /* Replica number of the last incoming copy if this process wrote all of its rows, otherwise 0. */
    uint32_t copy_counted;
    /* Space used by the rows of the replica `copy_counted`, with dead bodies counted as live. */
    struct usage copy_usage;
    struct list lags; /* The followers that are catching up from the log (volume_catch_up.c). */

    /* --- cleanup --- */
    uint64_t aged; /* Entries up to this index have exceeded the log's age limit. */
    /* Wall-clock time at which more entries exceed the age limit, or 0 if that is not known yet. */
    uint64_t age_at_ms;
    uint64_t started_ms; /* Wall-clock time from which the age of entries without a timestamp is counted. */
    /* Bytes that the log and its dead bodies may use while the store is short of space, or UINT64_MAX. */
    uint64_t log_space;
    bool trim_due;
    bool trim_unpurged; /* True if dead bodies of trimmed entries may still be waiting to be purged. */
    bool purge_due;
    struct body_purge purge;
    /* Wall-clock time at which the next purge of dead bodies is due, or UINT64_MAX if none is scheduled. */
    uint64_t purge_at_ms;
    struct prefetch_gate cleanup_gate;

    /* --- atomic, for readers on other threads --- */
    struct group_view view;
    uint64_t term;   /* The latest term that this replica has seen. */
    uint64_t leader; /* The leader's node id, or 0 if it is unknown. */
    uint64_t applied;
    uint64_t bytes;       /* The replica's size, as volume_replica_bytes returns it. */
    uint64_t has_bytes;   /* Nonzero if `bytes` includes all of the replica's rows. */
    uint64_t last_index;  /* Last index of Raft's log, including entries that are not on disk yet. */
    uint64_t heard_ms;    /* Time at which the leader was last heard, or UINT64_MAX if this node leads. */
    uint64_t last_commit; /* The store's commit number of the last transaction that included this group. */

    /* --- links in the volume's lists --- */
    struct list active;  /* Linked while the group has work for a transaction. */
    struct list batch;   /* Linked while the group is part of the open transaction. */
    struct list cleanup; /* Linked while a log trim or a purge of dead bodies is due. */
    struct list start;   /* Linked while the group is waiting to start. */
    struct list submit;  /* Linked while new proposals wait to be passed to Raft. */
    struct list count;   /* Linked while the replica's rows must be counted. */
};

/* --- group.c: loading and starting a replica --- */

struct group_config {
    uint32_t replica;
    struct shard_id shard;
    struct node_id node;
    struct group_limits limits;
    struct repl_fsm fsm;
    const uint64_t *voters; /* Node ids of the initial voters. Used only with GROUP_FOUND. */
    size_t n_voters;
    struct kv_checked *store; /* The volume's checked store, or NULL if the store has no checksums. */
};

/* Says whether group_load loads an existing replica or creates a new one. */
enum group_origin {
    GROUP_FROM_DISK,
    GROUP_FOUND, /* Create one of the initial voters of a new group. */
    GROUP_JOIN,  /* Create an empty replica that joins an existing group. */
    /* The rows cannot be loaded, so the group starts in GROUP_FAILED. meta.node is 0 if the meta row is lost. */
    GROUP_DAMAGED,
};
/* Creates the group in memory, from its rows or as a new replica, as `origin` says. Returns ERR_CORRUPT if the rows
 * are damaged, and ERR_INVAL if they belong to another node; `why` then names the row. Returns ERR_NOMEM if there is
 * not enough memory. */
MUST_CHECK enum err group_load(const struct group_config *cfg, struct kv_txn *t, enum group_origin origin,
                               struct group **out, struct buf *why);
/* Frees the group. Its incoming and outgoing replica copies must have ended. */
void group_free(struct group *g);
/* Writes the group's part of a startup transaction. For a new replica, these are its first rows. For an existing
 * replica, it applies outstanding entries: at most `entries_max`, and about `bytes_max` bytes. Once none is left, it
 * raises a sole voter's term and appends a barrier entry. */
MUST_CHECK enum err group_start_write(struct group *g, struct kv_txn *t, size_t entries_max, size_t bytes_max,
                                      struct buf *scratch);
/* Reports that the transaction of group_start_write is durable. The group becomes GROUP_DURABLE, unless entries
 * remain to be applied; the caller must then call group_start_write again. */
void group_start_committed(struct group *g);
/* Starts the group's Raft server from the durable rows, and sets *out to the messages to send. Returns ERR_NOMEM if
 * there is not enough memory; the caller should retry later. */
MUST_CHECK enum err group_start_raft(struct group *g, struct kv_txn *t, uint64_t now_ms, unsigned seed,
                                     struct raft_driver_update *out);
/* Discards the Raft server and everything that is not on disk, and reads the replica's rows again. The group's
 * replica copies must have ended, and the caller must start the group again. If `t` is NULL, nothing is read. The
 * group is left in GROUP_FAILED if `t` is NULL or the call fails, for example with ERR_CORRUPT or ERR_NOMEM. */
MUST_CHECK enum err group_reload(struct group *g, struct kv_txn *t);

/* --- group_queue.c: proposals --- */

static inline struct proposal *proposal_next(const struct proposal *p)
{
    return (struct proposal *)(void *)p->node.next; /* The cast is valid because `node` is the first member. */
}
void group_push(struct group *g, struct proposal *p);
/* Removes and returns the oldest waiting proposal, or returns NULL if there is none. */
struct proposal *group_pop(struct group *g);
/* Moves the first `n` waiting proposals to g->flights, the proposals that are in Raft's log, and gives them
 * consecutive indexes from `first` on. */
void group_fly(struct group *g, uint64_t first, size_t n);
/* Removes and returns the oldest proposal in g->flights, or returns NULL if there is none. */
struct proposal *group_land(struct group *g);
/* Returns the estimated number of bytes that proposal `p` adds to a transaction, including overhead. */
size_t group_cost(const struct proposal *p);
/* Fills `out` with the log entry for proposal `p`, at `index` and `term`. The entry points to the proposal's bytes. */
void group_entry_of(struct proposal *p, uint64_t index, uint64_t term, struct repl_entry *out);

/* --- group_apply.c: one entry --- */

/* Writes the chunks of the body of `entry`, if it has a body. */
MUST_CHECK enum err group_body_write(const struct group *g, struct kv_txn *t, const struct repl_entry *entry);
/* Appends `entry` and its body to the log in `t`, and updates g->next. */
MUST_CHECK enum err group_append(struct group *g, struct kv_txn *t, const struct repl_entry *entry);
/* Applies `entry` to the rows of `replica` without needing a group: passes a command to the state machine, or adds a
 * piece to its staged body. Stores the answer for the proposer in `slot`. */
MUST_CHECK enum err group_entry_run(const struct repl_fsm *fsm, uint32_t replica, struct kv_txn *t,
                                    const struct log_entry *entry, struct group_slot *slot);
/* Applies the group's next entry, whose body must already be stored, and advances g->next.applied. Stores the answer
 * for the proposer in `slot`. */
MUST_CHECK enum err group_apply(struct group *g, struct kv_txn *t, const struct log_entry *entry,
                                struct group_slot *slot);
/* Calls the state machine's `committed` callback, if it has applied an entry since the last commit or abort. */
void group_notify_committed(struct group *g);

/* --- group_write.c: a group of one server writes and applies proposals in one transaction --- */

/* Selects as many waiting proposals as fit within `entries_max` and `bytes_max`, and sets g->taken to their number.
 * Returns their estimated size. */
size_t group_collect(struct group *g, size_t entries_max, size_t bytes_max);
/* Appends and applies the proposals that group_collect selected. `slots` receives their results, and must have at
 * least g->taken elements. */
MUST_CHECK enum err group_write(struct group *g, struct kv_txn *t, struct group_slot *slots);

/* Updates the group, Raft and the state machine after the transaction has committed. It is used for groups of any
 * size. The volume answers the proposals afterwards. */
void group_committed(struct group *g, uint64_t now_ms, uint64_t wall_ms);
/* Rolls the group's in-memory state back after its transaction was aborted, and tells the state machine. */
void group_aborted(struct group *g);

/* --- group_peers.c: a group of several servers keeps Raft's changes in memory until the next transaction --- */

/* Returns true if this node is the leader and only server, so that it can write and apply an entry in one
 * transaction. */
static inline bool group_is_alone(const struct group *g)
{
    return g->view.alone != 0; /* Only the volume's thread changes this, so no atomic load is needed. */
}
/* Sets *out to whether the last configuration on disk has this node as its only voter. The group may be stopped.
 * Returns ERR_CORRUPT if the log's term ranges or configurations are damaged. */
MUST_CHECK enum err group_read_is_sole(const struct group *g, struct kv_txn *t, bool *out);
/* Returns true if Raft's entries, term and vote are all on disk. */
static inline bool group_is_durable(const struct group *g)
{
    return g->n_pending == 0 && !g->hard_state;
}
/* Returns true if the group has anything to write or apply in the next transaction. */
bool group_has_work(const struct group *g);
/* Discards the entries from index `from` on, which Raft has replaced. Pending entries are dropped now, and entries
 * on disk are truncated by the next transaction. */
void group_pending_cut(struct group *g, uint64_t from);
/* Discards all pending entries, before Raft restarts from the disk. */
void group_pending_drop(struct group *g);
/* Appends `p` to the entries that wait to be written, and takes over p->own and the reference to p->received.
 * Returns ERR_NOMEM if there is not enough memory; the caller then still owns both. */
MUST_CHECK enum err group_pending_add(struct group *g, const struct group_pending *p);
/* Gives each pending entry that points into a proposal its own copy of the bytes. Call it before those proposals are
 * answered. Returns ERR_NOMEM if there is not enough memory. */
MUST_CHECK enum err group_pending_own(struct group *g);
void group_received_unref(struct repl_received *r);

/* Plans the group's part of the next transaction within `entries_max` and `bytes_max`. Sets g->taken to the most
 * entries that will be applied, and *out_bytes to the estimated size. Returns false if the group does not fit or has
 * nothing to do. */
MUST_CHECK bool group_peers_collect(struct group *g, size_t entries_max, size_t bytes_max, size_t *out_bytes);
/* Writes Raft's term, vote and pending entries in `t`, and applies committed entries. `slots` receives the results
 * for this node's proposals, and `spare` those of all other entries. */
MUST_CHECK enum err group_peers_write(struct group *g, struct kv_txn *t, struct group_slot *slots,
                                      struct group_slot *spare, struct buf *scratch);
/* Frees the pending entries that group_peers_write wrote, once their transaction is durable. The caller then calls
 * raft_driver_persisted. */
void group_peers_written(struct group *g);

/* --- group_prefetch.c --- */

/* Starts a dry run that prefetches the pages for a follower's next entries. Those entries are applied after it has
 * ended. */
void group_prefetch_entries(struct group *g, const struct repl_prefetcher *by);
/* Returns the highest index that may be applied without waiting for a dry run, or UINT64_MAX if nothing has to wait. */
uint64_t group_prefetched_index(const struct group *g);

/* --- group_view.c: the state that other threads read --- */

/* Publishes the group's term, leader, indexes and view to other threads. */
void group_publish(struct group *g);
/* Publishes to other threads that this node no longer leads the group, regardless of Raft's state. */
void group_publish_stopped(struct group *g);
/* Returns the term in which this node leads and may serve reads, or 0. Any thread may call it. */
static inline uint64_t group_leads_term(struct group *g)
{
    return __atomic_load_n(&g->view.leads_term, __ATOMIC_ACQUIRE);
}
/* Copies a consistent snapshot of the group's view to `out`. Returns false if this node is not a leader that may
 * serve reads. Any thread may call it. */
bool group_view_read(struct group *g, struct group_view *out);

/* --- group_stats.c: the usage row and the backup mark --- */

/* Loads the replica's saved usage and backup mark. Call it after the meta row has been read. */
MUST_CHECK enum err group_stats_load(struct group *g, struct kv_txn *t);
/* Updates the replica's usage and digest for the write `w`. Call it before each write in the group's transaction. */
MUST_CHECK enum err group_stats_wrote(struct group *g, const struct kv_write *w);
/* Writes the replica's usage row, and its backup mark if that is due. Call it at the end of the group's part of any
 * transaction that changes the group. */
MUST_CHECK enum err group_stats_write(struct group *g, struct kv_txn *t);
void group_stats_committed(struct group *g);
/* Counts up to *rows_left more rows of a group whose usage is incomplete, and reduces *rows_left. Sets g->counted at
 * the end. Call it between write transactions. */
MUST_CHECK enum err group_stats_count(struct group *g, struct kv_txn *t, size_t *rows_left);
/* Returns the key before which group_stats_count stops, or an empty key if it counts to the replica's end. */
static inline struct slice group_count_end(const struct group *g)
{
    return slice_make("R", g->counts_only_dead ? 1 : 0);
}
/* Returns true if the group's usage already includes the row with `key`. */
static inline bool group_counts_row(const struct group *g, struct slice key)
{
    if (g->counted || g->count_at == NULL) {
        return g->counted;
    }
    const struct slice rest = key_without_replica(key);
    return slice_cmp(rest, key_rest_slice(g->count_at)) < 0 ||
           (g->counts_only_dead && slice_cmp(rest, group_count_end(g)) >= 0);
}
/* Marks the group's usage as incomplete, so that all of its rows are counted again. */
void group_stats_recount(struct group *g);
/* Records that a backup has copied the replica, if the log's limits depend on that. Call it between transactions. */
void group_stats_backed_up(struct group *g);

/* --- group_digest.c: the digest of the state (group_health.h) --- */

/* Discards digest changes that were made by other groups' writes. Call it when the group's part of a transaction
 * begins. */
void group_digest_begin(struct group *g);
/* Adds the previous write's change to the group's digest. Call it before each write, with that write's `key`, and
 * with an empty key after the last write. */
void group_digest_wrote(struct group *g, struct slice key);
/* Remembers the state's digest after the entry g->next.applied, which has just been applied. */
void group_digest_applied(struct group *g);
/* Sets *out to the change that the entries in (first, last] made to the state's digest. Returns false if that is not
 * known. Call it between transactions. */
bool group_digest_change(const struct group *g, uint64_t first, uint64_t last, uint32_t *out);
/* Sets *out to the state's digest as it was after entry `index`. Returns false if that is not known. */
bool group_digest_at(const struct group *g, uint64_t index, uint32_t *out);
/* Forgets the digest history, comparisons and scrub position. Call it after the replica's rows have been loaded. */
void group_digest_reset(struct group *g);

/* --- group_retain.c: how much of the log is kept --- */

/* Writes a log timestamp, if one is due, for the entries that this transaction has appended from index `first` on. */
MUST_CHECK enum err group_timestamp_appended(struct group *g, struct kv_txn *t, uint64_t first, uint64_t wall_ms);
/* Returns true if it is time to call group_check_age. */
bool group_age_is_due(struct group *g, uint64_t wall_ms);
/* Finds the entries that have exceeded the log's age limit, and updates g->aged and g->age_at_ms. */
MUST_CHECK enum err group_check_age(struct group *g, struct kv_txn *t, uint64_t wall_ms);
/* Decides whether the log should be trimmed now, and sets g->trim_due. */
void group_check_trim(struct group *g, uint64_t now_ms);
/* Returns the index up to which the log is currently known to need trimming. */
uint64_t group_trim_target(struct group *g, uint64_t now_ms);
/* Trims about *rows_left rows at most from the start of the log, and reduces *rows_left. Sets *out_changed if it
 * deleted entries; the caller must then write the meta row. */
MUST_CHECK enum err group_trim(struct group *g, struct kv_txn *t, uint64_t now_ms, size_t *rows_left,
                               bool *out_changed);

/* --- group_cleanup.c: trims the log and purges dead bodies, in bounded steps --- */

/* Returns true if a log trim is due and allowed. It is not allowed during an incoming replica copy, because Raft has
 * already discarded this log. */
static inline bool group_may_trim(const struct group *g)
{
    return g->trim_due && g->copy_in == NULL;
}
/* Returns true if a purge of dead bodies is due and allowed. It is not allowed during an online check, or while the
 * rows are being counted, because the count visits a dead body in two places. */
static inline bool group_may_purge(const struct group *g)
{
    return g->purge_due && g->count_at == NULL && !checked_watch_holds_purge(g->health.store, g->replica);
}
static inline bool group_wants_cleanup(const struct group *g)
{
    return g->state == GROUP_RUNNING && !g->health.cleanup_stopped &&
           (group_may_trim(g) || group_may_purge(g) || g->stats.due);
}
/* Returns how many rows, at most `rows`, the group's next cleanup step may process. Returns 0 while the step waits
 * for its pages to be prefetched. */
size_t group_cleanup_rows(struct group *g, const struct repl_prefetcher *by, uint64_t now_ms, uint64_t wall_ms,
                          size_t rows);
/* Runs one step of trimming and purging in `t`, within *rows_left, which it reduces. Sets *out_changed if it wrote
 * anything. The caller must later call group_committed or group_aborted. */
MUST_CHECK enum err group_cleanup(struct group *g, struct kv_txn *t, uint64_t now_ms, uint64_t wall_ms,
                                  size_t *rows_left, bool *out_changed);
/* Schedules the next purge of dead bodies, after a transaction has committed. `trimmed` is true if that transaction
 * trimmed the log. */
void group_schedule_purge(struct group *g, bool trimmed, uint64_t wall_ms);
/* Starts a purge of dead bodies if its scheduled time has come. */
void group_check_purge(struct group *g, uint64_t wall_ms);

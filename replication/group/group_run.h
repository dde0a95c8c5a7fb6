/* Declares struct group, which is this node's replica of one shard: its log, its Raft server and its state machine. The
 * header is internal to replication/. A group knows nothing about the volume that drives it. The volume calls these
 * functions in the order shown, at the start and in each turn (one iteration of its thread):
 *
 * Start:  group_load          reads the rows into memory                               -> GROUP_LOADED
 *         group_start_write   recovers; raises a sole voter's term; must be committed  -> GROUP_DURABLE
 *         group_start_raft    starts the Raft server                                   -> GROUP_RUNNING
 *
 * Turn:   group_collect, group_write                one server: writes and applies proposals together
 *         group_peers_collect, group_peers_write    several servers: writes Raft's changes
 *         group_peers_apply                         several servers: applies committed entries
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

/* The maximum age of log entries is divided into this many intervals for tracking, so an entry may be kept up to one
 * interval longer than the maximum age. */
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

/* An entry that Raft has appended, but that is not on disk yet. The entry's bytes are owned by a proposal, which
 * stays valid until the entry is applied, or by the member `received`, or by the member `own`. */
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

/* The statistics that this node keeps about a replica, in addition to the Raft state in the replica's meta row. */
struct group_stats {
    struct usage usage;
    /* Wall-clock time in the newest timestamp row written since the group started. Timestamp rows record when log
     * entries were appended (log/time_index.h). */
    uint64_t timestamp_ms;
    /* Sum of the changes that applied entries have made to the state digest (an additive checksum over all state
     * rows) since the group was loaded. */
    uint32_t changes;
    /* The running scrub's checksum of the state rows before the key group_health.scrub_at. */
    uint32_t scrub_sum;
    bool due; /* True if the statistics must be written even if nothing else has changed. */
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
    /* True while a restore is running (VOLUME_RESTORE_LOADS). Every group then keeps only as much log as a group of
     * one server does. */
    bool short_logs;
    bool continues_backup; /* True with VOLUME_RESTORE_CONTINUES. */
    bool pinned;           /* True while a running backup keeps the logs from being trimmed (volume_logs_pin). */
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
    /* The replica's term, vote and log positions (its meta row) as of the last committed transaction. */
    struct repl_meta meta;
    /* The replica's term, vote and log positions (its meta row), including the changes of the open transaction. */
    struct repl_meta next;
    struct group_stats stats;
    struct group_stats next_stats;
    bool counted; /* True if the space usage in stats.usage includes all of the replica's rows. */
    /* While the replica's space usage is being recounted, stats.usage includes the rows before this key. NULL if no
     * recount is in progress. */
    struct key_rest *count_at;
    /* True if the space usage in stats.usage already includes the state rows, because a replica copy counted them as
     * they arrived. The recount then only has to find the size of the mail bodies that await deletion, and stops
     * after their marks (the 'Q' rows). */
    bool counts_only_dead;
    bool backed_up; /* True if a backup has copied the replica. */

    struct group_health health;

    struct proposals waiting;

    /* --- the open transaction --- */
    /* Index in the array volume.slots of the result of the group's first proposal in the open transaction. */
    size_t slot;
    /* In a group of one server, the number of proposals in the open transaction. In a group of several servers, the
     * maximum number of entries that the transaction may apply. */
    size_t taken;
    /* In a group of one server, the number of entries that the open transaction has written and applied. */
    size_t appended;
    /* True if the state machine has applied an entry since it was last told of a commit or abort. */
    bool applied_any;
    bool kills; /* True if an entry applied in the open transaction has marked a mail body for deletion. */
    /* True if the purge, which deletes unreferenced mail bodies, has finished its pass through them. */
    bool purge_done;
    bool was_alone; /* The result of group_is_alone at the time when the transaction was written. */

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
    /* Messages that may be sent only after the store's next transaction has committed. Each is encoded as the node
     * id (8 bytes), the size (4 bytes) and the message. */
    struct buf late;
    uint64_t retry_at_ms; /* After a failed transaction, the time at which this group may try again. */
    size_t written;       /* Number of pending entries that the open transaction has written. */
    bool wrote_state;     /* True if the open transaction has written Raft's term, vote and pending entries. */
    size_t applied_now;   /* Number of entries that the open transaction has applied. */
    /* Number of entries that the open transaction has applied and whose proposers are waiting on this node for an
     * answer. */
    size_t answers;
    /* Index of the last configuration entry that the open transaction has applied, or 0. */
    uint64_t change_index;
    struct buf change;
    struct prefetch_gate apply_gate;
    uint64_t prefetching; /* Index of the last entry whose pages the prefetch job at `apply_gate` reads. */
    uint64_t prefetched;  /* Index of the last entry whose pages have been prefetched. */
    /* True if entries after the index `prefetched` must wait for their pages to be prefetched before they are
     * applied. */
    bool holds_apply;

    /* --- copies --- */
    struct copy_in *copy_in; /* The incoming copy that will replace this replica, or NULL. */
    size_t copied;           /* Number of the incoming copy's batches that are queued for the next transaction. */
    size_t copied_bytes;     /* Estimated bytes that the incoming copy's queued batches add to the transaction. */
    struct list copies;      /* Outgoing copies of this replica, as a list of struct group_copy. */
    uint32_t partial;        /* Number of the replica that holds the rows of an unfinished, resumable copy, or 0. */
    /* Time at which an incoming copy last used the rows of the unfinished copy, whose replica number is in
     * `partial`. */
    uint64_t partial_ms;
    /* Replica number of the last incoming copy if this process wrote all of that copy's rows, and so knows their
     * size. Otherwise 0. */
    uint32_t copy_counted;
    /* Space used by the rows of the replica whose number is in `copy_counted`. Mail bodies that await deletion are
     * counted as if they were still in use. */
    struct usage copy_usage;
    struct list lags; /* The followers that are catching up from the log (volume_catch_up.c). */

    /* --- cleanup --- */
    /* Log entries up to this index are older than the configured maximum age, and so may be trimmed. */
    uint64_t aged;
    /* Wall-clock time at which further log entries will exceed the configured maximum age, or 0 if that time is not
     * known yet. */
    uint64_t age_at_ms;
    /* Wall-clock time that is taken as the append time of log entries for which no timestamp was recorded. */
    uint64_t started_ms;
    /* While the store is short of space, the number of bytes that the log and the mail bodies that await deletion
     * may use together. Otherwise UINT64_MAX. */
    uint64_t log_space;
    bool trim_due;
    /* True if unreferenced mail bodies whose entries have been trimmed from the log may still be waiting to be
     * deleted. */
    bool trim_unpurged;
    bool purge_due;
    struct body_purge purge;
    /* Wall-clock time at which unreferenced mail bodies are next due to be deleted, or UINT64_MAX if no deletion is
     * scheduled. */
    uint64_t purge_at_ms;
    struct prefetch_gate cleanup_gate;

    /* --- atomic, for readers on other threads --- */
    struct group_view view;
    uint64_t term;   /* The latest term that this replica has seen. */
    uint64_t leader; /* The leader's node id, or 0 if it is unknown. */
    uint64_t applied;
    uint64_t bytes; /* The replica's size, as volume_replica_bytes returns it. */
    /* Nonzero if the replica size in the member `bytes` includes all of the replica's rows. */
    uint64_t has_bytes;
    uint64_t last_index;  /* Last index of Raft's log, including entries that are not on disk yet. */
    uint64_t heard_ms;    /* Time at which the leader was last heard, or UINT64_MAX if this node leads. */
    uint64_t last_commit; /* The store's commit number of the last transaction that included this group. */

    /* --- links in the volume's lists --- */
    struct list active; /* Linked while the group has work for a transaction. */
    struct list batch;  /* Linked while the group is part of the open transaction. */
    /* Linked into volume.cleanup while the log must be trimmed or unreferenced mail bodies must be deleted. */
    struct list cleanup;
    struct list start;  /* Linked while the group is waiting to start. */
    struct list submit; /* Linked while new proposals wait to be passed to Raft. */
    /* Linked into volume.counting while the replica's rows must be scanned to determine its size. */
    struct list count;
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
    /* The store wrapper that checksums every row, or NULL if the store has no checksums. */
    struct kv_checked *store;
};

/* Says whether group_load loads an existing replica or creates a new one. */
enum group_origin {
    GROUP_FROM_DISK,
    GROUP_FOUND, /* Create one of the initial voters of a new group. */
    GROUP_JOIN,  /* Create an empty replica that joins an existing group. */
    /* The replica's rows cannot be loaded, so the group starts in GROUP_FAILED. group.meta.node is 0 if the row with
     * the replica's term and vote (the meta row) is lost. */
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
/* Moves the first `n` waiting proposals to the queue g->flights, which holds the proposals that are in Raft's log
 * but are not applied yet. Assigns them consecutive log indexes, starting at `first`. */
void group_fly(struct group *g, uint64_t first, size_t n);
/* Removes and returns the oldest of the proposals that are in Raft's log and still unanswered (g->flights). Returns
 * NULL if there is none. */
struct proposal *group_land(struct group *g);
/* Returns the estimated number of bytes that proposal `p` adds to a transaction, including overhead. */
size_t group_cost(const struct proposal *p);
/* Fills `out` with the log entry for proposal `p`, at `index` and `term`. The entry points to the proposal's bytes. */
void group_entry_of(struct proposal *p, uint64_t index, uint64_t term, struct repl_entry *out);

/* --- group_apply.c: one entry --- */

/* Writes the mail body that accompanies `entry`, if there is one, to the store as chunk rows. */
MUST_CHECK enum err group_body_write(const struct group *g, struct kv_txn *t, const struct repl_entry *entry);
/* Appends `entry` and its mail body to the log in `t`, and updates the log positions in g->next. */
MUST_CHECK enum err group_append(struct group *g, struct kv_txn *t, const struct repl_entry *entry);
/* Applies `entry` to the rows of `replica` without needing a struct group. A command is passed to the state machine,
 * and a piece of a large mail body is added to that body. Stores the answer for the proposer in `slot`. */
MUST_CHECK enum err group_entry_run(const struct repl_fsm *fsm, uint32_t replica, struct kv_txn *t,
                                    const struct log_entry *entry, struct group_slot *slot);
/* Applies the group's next entry, whose mail body must already be stored, and advances g->next.applied. Stores the
 * answer for the proposer in `slot`. */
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
/* Sets *out to whether the last Raft configuration on disk has this node as its only voter. It may be called for a
 * stopped group. Returns ERR_CORRUPT if the log's term ranges or configurations are damaged. */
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
/* Discards all entries that Raft has appended but that are not on disk yet. Call it before Raft restarts from the
 * disk. */
void group_pending_drop(struct group *g);
/* Appends `p` to the entries that wait to be written, and takes over p->own and the reference to p->received.
 * Returns ERR_NOMEM if there is not enough memory; the caller then still owns both. */
MUST_CHECK enum err group_pending_add(struct group *g, const struct group_pending *p);
/* Makes a private copy of the bytes of each unwritten log entry that still points into a proposal. Call it before
 * those proposals are answered. Returns ERR_NOMEM if there is not enough memory. */
MUST_CHECK enum err group_pending_own(struct group *g);
void group_received_unref(struct repl_received *r);

/* Plans the group's part of the next transaction within `entries_max` and `bytes_max`. Sets g->taken to the most
 * entries that will be applied, and *out_bytes to the estimated size. Returns false if the group does not fit or has
 * nothing to do. */
MUST_CHECK bool group_peers_collect(struct group *g, size_t entries_max, size_t bytes_max, size_t *out_bytes);
/* Plans a transaction that only applies committed entries which are already durable here, within `entries_max` and
 * `bytes_max`. Sets g->taken and *out_bytes as group_peers_collect does. Returns false if no proposer and no leader
 * waits for such an entry, or if a term, a vote, a truncation or rows of a replica copy must be written first. */
MUST_CHECK bool group_peers_collect_awaited(struct group *g, size_t entries_max, size_t bytes_max, size_t *out_bytes);
/* Writes Raft's term, vote and new entries in `t`. The caller must then call group_peers_apply, which writes the meta
 * row. */
MUST_CHECK enum err group_peers_write(struct group *g, struct kv_txn *t);
/* Applies up to g->taken committed entries in `t`, and writes the meta row. `slots` receives the results of this
 * node's proposals, and `spare` receives the results of all other entries. */
MUST_CHECK enum err group_peers_apply(struct group *g, struct kv_txn *t, struct group_slot *slots,
                                      struct group_slot *spare, struct buf *scratch);
/* Frees the pending entries that group_peers_write wrote, once their transaction is durable. The caller then calls
 * raft_driver_persisted. */
void group_peers_written(struct group *g);

/* --- group_prefetch.c --- */

/* Starts a job that prefetches the pages which a follower needs in order to apply its next entries. Those entries
 * are applied after the job has ended. */
void group_prefetch_entries(struct group *g, const struct repl_prefetcher *by);
/* Returns the highest log index that may be applied without waiting for pages to be prefetched, or UINT64_MAX if no
 * entry has to wait. */
uint64_t group_prefetched_index(const struct group *g);

/* --- group_view.c: the state that other threads read --- */

/* Copies the group's term, leader, log indexes and read state (struct group_view) to the atomic members that other
 * threads read. */
void group_publish(struct group *g);
/* Publishes to other threads that this node no longer leads the group, regardless of Raft's state. */
void group_publish_stopped(struct group *g);
/* Returns the term in which this node leads and may serve reads, or 0. Any thread may call it. */
static inline uint64_t group_leads_term(struct group *g)
{
    return __atomic_load_n(&g->view.leads_term, __ATOMIC_ACQUIRE);
}
/* Copies a consistent snapshot of the Raft state that a linearizable read needs to `out`. Returns false if this node
 * is not a leader that may serve reads. Any thread may call it. */
bool group_view_read(struct group *g, struct group_view *out);

/* --- group_stats.c: the rows that record a replica's space usage and whether it has been backed up --- */

/* Loads the replica's saved space usage, and the flag that says whether a backup has copied the replica. Call it
 * after g->meta has been read. */
MUST_CHECK enum err group_stats_load(struct group *g, struct kv_txn *t);
/* Updates the replica's space usage and state checksum for the write `w`. Call it before each write in the group's
 * transaction. */
MUST_CHECK enum err group_stats_wrote(struct group *g, const struct kv_write *w);
/* Writes the row that records the replica's space usage and, if due, the row that records that a backup has copied
 * the replica. Call it at the end of the group's part of any transaction that changes the group. */
MUST_CHECK enum err group_stats_write(struct group *g, struct kv_txn *t);
void group_stats_committed(struct group *g);
/* Continues to recount the replica's space usage: adds up to *rows_left more rows, and reduces *rows_left
 * accordingly. Sets g->counted when all rows are included. Call it between write transactions. */
MUST_CHECK enum err group_stats_count(struct group *g, struct kv_txn *t, size_t *rows_left);
/* Returns the key before which group_stats_count stops, or an empty key if it counts to the replica's end. */
static inline struct slice group_count_end(const struct group *g)
{
    return slice_make("R", g->counts_only_dead ? 1 : 0);
}
/* Returns true if the replica's space usage, which may be in the middle of a recount, already includes the row with
 * `key`. */
static inline bool group_counts_row(const struct group *g, struct slice key)
{
    if (g->counted || g->count_at == NULL) {
        return g->counted;
    }
    const struct slice rest = key_without_replica(key);
    return slice_cmp(rest, key_rest_slice(g->count_at)) < 0 ||
           (g->counts_only_dead && slice_cmp(rest, group_count_end(g)) >= 0);
}
/* Marks the replica's space usage as incomplete, so that the sizes of all its rows are added up again. */
void group_stats_recount(struct group *g);
/* Records that a backup has copied the replica. Does nothing unless g->limits.sole_until_backup is set, which makes
 * the amount of log that is kept depend on whether the replica has been backed up. Call it between transactions. */
void group_stats_backed_up(struct group *g);

/* --- group_digest.c: the state digest, a checksum over all rows of the state (group_health.h) --- */

/* Discards the checksum changes that the store has accumulated from other groups' writes, so that they are not added
 * to this group's state digest. Call it when the group's part of a transaction begins. */
void group_digest_begin(struct group *g);
/* Adds the effect of the previous write to the group's state digest (an additive checksum over all state rows). Call
 * it before each write, with that write's `key`, and with an empty key after the last write. */
void group_digest_wrote(struct group *g, struct slice key);
/* Remembers the state digest (a checksum over all state rows) as of the entry g->next.applied, which has just been
 * applied. */
void group_digest_applied(struct group *g);
/* Sets *out to the amount by which the entries in (first, last] changed the state digest (an additive checksum over
 * all state rows). Returns false if that amount is not known. Call it between transactions. */
bool group_digest_change(const struct group *g, uint64_t first, uint64_t last, uint32_t *out);
/* Sets *out to the state digest (a checksum over all state rows) as it was after entry `index`. Returns false if
 * that digest is not known. */
bool group_digest_at(const struct group *g, uint64_t index, uint32_t *out);
/* Forgets the recent values of the state checksum, the results of comparing it with other replicas, and the position
 * of a running scrub. Call it after the replica's rows have been loaded. */
void group_digest_reset(struct group *g);

/* --- group_retain.c: how much of the log is kept --- */

/* Records `wall_ms` as the append time of the entries that this transaction has appended from index `first` on. Does
 * nothing unless a new timestamp row is due (log/time_index.h). */
MUST_CHECK enum err group_timestamp_appended(struct group *g, struct kv_txn *t, uint64_t first, uint64_t wall_ms);
/* Returns true if it is time to call group_check_age. */
bool group_age_is_due(struct group *g, uint64_t wall_ms);
/* Finds the log entries that are older than the configured maximum age, and updates g->aged and g->age_at_ms. */
MUST_CHECK enum err group_check_age(struct group *g, struct kv_txn *t, uint64_t wall_ms);
/* Decides whether the log should be trimmed now, and sets g->trim_due. */
void group_check_trim(struct group *g, uint64_t now_ms);
/* Returns the index up to which the log should be trimmed, as far as is known now. */
uint64_t group_trim_target(struct group *g, uint64_t now_ms);
/* Deletes entries from the start of the log, stopping after about *rows_left rows, and reduces *rows_left. Sets
 * *out_changed if it deleted entries; the caller must then write the replica's meta row. */
MUST_CHECK enum err group_trim(struct group *g, struct kv_txn *t, uint64_t now_ms, size_t *rows_left,
                               bool *out_changed);

/* --- group_cleanup.c: trims the log and deletes unreferenced mail bodies, in bounded steps --- */

/* Returns true if trimming the log is due and allowed. It is not allowed while a replica copy is being received,
 * because Raft has then already discarded the old replica's log. */
static inline bool group_may_trim(const struct group *g)
{
    return g->trim_due && g->copy_in == NULL;
}
/* Returns true if deleting unreferenced mail bodies is due and allowed. It is not allowed while `ctl shard check`
 * has postponed it (kv_watch_hold_purge), or while the replica's space usage is being recounted. The recount reads
 * such a body twice, at its chunks and at the row that marks it for deletion, so a deletion in between would make
 * the totals wrong. */
static inline bool group_may_purge(const struct group *g)
{
    return g->purge_due && g->count_at == NULL && !checked_watch_holds_purge(g->health.store, g->replica);
}
static inline bool group_wants_cleanup(const struct group *g)
{
    return g->state == GROUP_RUNNING && !g->health.cleanup_stopped &&
           (group_may_trim(g) || group_may_purge(g) || g->stats.due);
}
/* Returns how many rows, at most `rows`, the group's next step of trimming the log and deleting unreferenced mail
 * bodies may process. Returns 0 while the step waits for its pages to be prefetched. */
size_t group_cleanup_rows(struct group *g, const struct repl_prefetcher *by, uint64_t now_ms, uint64_t wall_ms,
                          size_t rows);
/* Runs one step of trimming the log and deleting unreferenced mail bodies in `t`. Processes about *rows_left rows at
 * most, and reduces *rows_left. Sets *out_changed if it wrote anything. The caller must later call group_committed
 * or group_aborted. */
MUST_CHECK enum err group_cleanup(struct group *g, struct kv_txn *t, uint64_t now_ms, uint64_t wall_ms,
                                  size_t *rows_left, bool *out_changed);
/* Schedules the next deletion of unreferenced mail bodies. Call it after a transaction has committed. `trimmed` is
 * true if that transaction trimmed the log. */
void group_schedule_purge(struct group *g, bool trimmed, uint64_t wall_ms);
/* Starts to delete unreferenced mail bodies if the time scheduled for that has come. */
void group_check_purge(struct group *g, uint64_t wall_ms);

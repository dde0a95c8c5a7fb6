/* One replica of one group, inside its volume (internal to replication/). It knows the log and raft, and nothing of the
 * volume that drives it. All of it runs on the volume's thread, except group_leads_term and group_view_read.
 *
 * Start:  group_load          the rows, to memory                                      -> GROUP_LOADED
 *         group_start_write   recovery; a sole voter's term is raised, with a barrier  -> GROUP_DURABLE, committed
 *         group_start_raft                                                             -> GROUP_RUNNING
 *
 * Turn:   group_collect, group_write                one server: proposals are written and applied at once
 *         group_peers_collect, group_peers_write    several: what raft decided is written, what is committed applied
 *         group_cleanup                              the log is trimmed, dead bodies are deleted
 *         group_committed or group_aborted          what became of that transaction */
#pragma once

#include "proto/base/list.h"
#include "replication/group/group.h"
#include "replication/group/group_health.h"
#include "replication/group/group_prefetch.h"
#include "replication/log/body.h"
#include "replication/log/log.h"
#include "replication/log/usage.h"
#include "replication/raft/raft_driver.h"

struct copy_in; /* replication/copy/copy.h */

/* What a read needs, published as one: the volume's thread writes, any thread reads (group_view.c). All atomic. */
struct group_view {
    uint64_t sequence;   /* odd while it is being written */
    uint64_t leads_term; /* 0 = does not lead, or may not serve yet */
    uint64_t commit;
    uint64_t alone;         /* the only server */
    uint64_t configuration; /* index of the one in force, committed or not */
    uint64_t lease_ms;      /* when the lease ends; 0 = there is none */
    uint64_t n_voters;      /* 0 unless it leads */
    uint64_t voters[RAFT_SERVERS_MAX];
};

#define GROUP_AGE_STEPS 24          /* an entry's age is known in so many steps: it may live a 24th longer */
#define GROUP_TURN_ENTRIES_MAX 1000 /* of one group in a transaction (ARCHITECTURE, section 8) */

enum group_state {
    GROUP_LOADED,  /* rows are in memory; its term is not raised yet */
    GROUP_DURABLE, /* the start's transaction is committed, raft is to be started */
    GROUP_RUNNING,
    GROUP_FAILED, /* it is damaged: answers ERR_UNAVAILABLE until it is repaired or rebuilt */
};

/* A queue, linked by proposal.node. */
struct proposals {
    struct proposal *first; /* the oldest */
    struct proposal *last;
};

/* An entry that raft has and the disk has not yet. Its bytes belong to a proposal (which waits until it is applied), to
 * a received message, or to the entry itself. */
struct group_pending {
    struct repl_entry entry;
    struct repl_received *received; /* holds a reference */
    uint8_t *own;                   /* freed with the entry */
};

/* What became of a proposal of the open transaction. */
struct group_slot {
    enum err status;
    struct buf result;
};

/* What this node keeps about a replica beside its meta row. */
struct group_stats {
    struct usage usage;
    uint64_t timestamp_ms; /* wall clock of the newest timestamp since the start (log/time_index.h) */
    uint32_t changes;      /* the sum of what entries have changed of the digest, since the start */
    uint32_t scrub_sum;    /* the digest of the rows before group_health.scrub_at */
    bool due;              /* they have to be written, though nothing else is */
};

/* A copy of this replica that is sent to somebody else, as far as the log's retention looks at it (the rest is in
 * copy/copy_out.c). */
struct group_copy {
    struct list list; /* in group.copies */
    uint64_t index;   /* of the copied state; 0 = not known before the last batch */
};

struct group_limits {
    uint64_t log_entries_max;
    uint64_t log_bytes_max;
    uint64_t log_age_ms; /* 0 = any */
    uint64_t sole_entries_max;
    uint64_t sole_bytes_max;
    bool sole_until_backup;
    bool restoring;  /* volume_restoring */
    bool short_logs; /* likewise */
    bool pinned;     /* volume_logs_pin */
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
    bool fresh;     /* no rows on disk yet */
    bool join;      /* and it will get them from others */
    bool sole;      /* at start: the only voter, so everything in the log is committed */
    bool recovered; /* at start: everything that has to be applied before it is */
    struct raft_driver *raft;
    struct repl_meta meta; /* as committed */
    struct repl_meta next; /* as the open transaction leaves it */
    struct group_stats stats;
    struct group_stats next_stats;
    bool counted;              /* the usage has all rows */
    struct key_rest *count_at; /* else the rows before this key; NULL = none */
    bool counts_only_dead;     /* The usage also has the rows behind the 'Q' rows, since a copy has counted them. */
    bool backed_up;            /* a backup has copied the replica */

    struct group_health health;

    struct proposals waiting;

    /* --- the open transaction --- */
    size_t slot;      /* first slot in the volume's array */
    size_t taken;     /* one server: proposals in it. Several: entries that it may apply */
    size_t appended;  /* one server: entries written and applied */
    bool applied_any; /* the state machine has applied something since it was last told of a commit */
    bool kills;       /* an apply killed a body */
    bool purge_done;  /* the walk over dead bodies came to its end */
    bool was_alone;   /* when the transaction was written */

    /* --- several servers --- */
    struct proposals flights; /* in raft's log, waiting to be applied */
    size_t n_flights;
    size_t flight_bytes;
    struct group_pending *pending; /* ascending, without gaps, up to raft's last entry */
    size_t n_pending;
    size_t pending_capacity;
    size_t pending_bytes;
    uint64_t cut_from;     /* != 0: log rows from here on are to be cut off before the pending ones are written */
    bool hard_state;       /* raft's term or vote is not durable */
    struct buf late;       /* messages that wait for the commit: to(8) bytes(4) message */
    uint64_t retry_at_ms;  /* after a failed transaction */
    size_t written;        /* by the open transaction: pending entries, */
    bool wrote_state;      /* raft's term and vote; */
    size_t applied_now;    /* entries that it applied, */
    size_t answers;        /* flights among them, */
    uint64_t change_index; /* and the last configuration among them; 0 = none */
    struct buf change;
    struct prefetch_gate apply_gate;
    uint64_t prefetching; /* the last entry of its job */
    uint64_t prefetched;  /* the last entry whose pages were read, */
    bool holds_apply;     /* and whether later ones wait for that */

    /* --- copies --- */
    struct copy_in *copy_in; /* a copy that will replace this replica; NULL = none */
    size_t copied;           /* its batches that wait for the transaction, */
    size_t copied_bytes;     /* and what they add to it */
    struct list copies;      /* of this replica, for others: struct group_copy */
    uint32_t partial;        /* the replica that has the rows of an unfinished copy, to go on from; 0 = none */
    uint64_t partial_ms;     /* when a copy last used it */
    uint32_t copy_counted;   /* the replica of the last copy, if this process has written all its rows; else 0 */
    struct usage copy_usage; /* of those rows, with dead bodies counted as live ones */
    struct list lags;        /* followers that catch up from the log (volume_catch_up.c) */

    /* --- cleanup --- */
    uint64_t aged;       /* entries up to here are too old */
    uint64_t age_at_ms;  /* wall clock: when more are; 0 = not known yet */
    uint64_t started_ms; /* wall clock: entries without a timestamp count from here */
    uint64_t log_space;  /* what the log and its dead bodies may take of the store */
    bool trim_due;
    bool trim_unpurged; /* dead bodies of trimmed entries may be left */
    bool purge_due;
    struct body_purge purge;
    uint64_t purge_at_ms; /* wall clock: when the next walk pays; UINT64_MAX = not known to */
    struct prefetch_gate cleanup_gate;

    /* --- atomic, for readers on other threads --- */
    struct group_view view;
    uint64_t term;   /* latest seen */
    uint64_t leader; /* node, 0 = unknown */
    uint64_t applied;
    uint64_t bytes;       /* volume_replica_bytes, */
    uint64_t has_bytes;   /* and whether all rows are in them */
    uint64_t last_index;  /* of raft's log */
    uint64_t heard_ms;    /* when the leader was last heard; UINT64_MAX at the leader */
    uint64_t last_commit; /* the store's number of the last commit that the group was in */

    /* --- the volume's lists --- */
    struct list active;  /* has work for a transaction */
    struct list batch;   /* in the turn's batch */
    struct list cleanup; /* trim or purge is due */
    struct list start;   /* does not run yet */
    struct list submit;  /* proposals came, for raft */
    struct list count;   /* its rows have to be counted */
};

/* --- group.c: from rows to a running replica --- */

struct group_config {
    uint32_t replica;
    struct shard_id shard;
    struct node_id node;
    struct group_limits limits;
    struct repl_fsm fsm;
    const uint64_t *voters; /* of GROUP_FOUND */
    size_t n_voters;
    struct kv_checked *store; /* NULL: it is another kind */
};

/* How a replica comes to be. */
enum group_origin {
    GROUP_FROM_DISK,
    GROUP_FOUND,   /* a first voter of a new group */
    GROUP_JOIN,    /* empty */
    GROUP_DAMAGED, /* its rows cannot be loaded: it is GROUP_FAILED. meta.node is 0 if the meta row is lost */
};
/* ERR_CORRUPT, ERR_INVAL (the rows belong to another node), ERR_NOMEM: `why` says what and where. */
MUST_CHECK enum err group_load(const struct group_config *cfg, struct kv_txn *t, enum group_origin origin,
                               struct group **out, struct buf *why);
/* Its copies have ended. */
void group_free(struct group *g);
/* Writes a new replica's first rows. Of one that was there, applies the entries that are not applied yet: at most
 * `entries_max`, and about `bytes_max`. When none is left, it raises a sole voter's term and appends the barrier. */
MUST_CHECK enum err group_start_write(struct group *g, struct kv_txn *t, size_t entries_max, size_t bytes_max,
                                      struct buf *scratch);
/* That transaction is durable. The group is GROUP_DURABLE, or has to write again. */
void group_start_committed(struct group *g);
/* ERR_NOMEM: call again later. *out: messages to send. */
MUST_CHECK enum err group_start_raft(struct group *g, struct kv_txn *t, uint64_t now_ms, unsigned seed,
                                     struct raft_driver_update *out);
/* Forgets what raft decided and the disk does not know, and reads the rows again; then it has to be started again. Its
 * copies have ended. t NULL: the store is gone. ERR_CORRUPT, ERR_NOMEM: it is GROUP_FAILED. */
MUST_CHECK enum err group_reload(struct group *g, struct kv_txn *t);

/* --- group_queue.c: proposals --- */

static inline struct proposal *proposal_next(const struct proposal *p)
{
    return (struct proposal *)(void *)p->node.next; /* node is the first member */
}
void group_push(struct group *g, struct proposal *p);
/* Takes the first waiting one; NULL: none. */
struct proposal *group_pop(struct group *g);
/* Moves the first n waiting proposals to those that are in raft's log, from index `first` on. */
void group_fly(struct group *g, uint64_t first, size_t n);
/* Takes the first of those; NULL: none. */
struct proposal *group_land(struct group *g);
/* Bytes that a proposal adds to the transaction, rows included. */
size_t group_cost(const struct proposal *p);
/* A proposal as the entry at an index. */
void group_entry_of(struct proposal *p, uint64_t index, uint64_t term, struct repl_entry *out);

/* --- group_apply.c: one entry --- */

/* Writes the chunks of an entry's body, if it has one. */
MUST_CHECK enum err group_body_write(const struct group *g, struct kv_txn *t, const struct repl_entry *entry);
/* Appends the rows of one entry to the log, and its body. */
MUST_CHECK enum err group_append(struct group *g, struct kv_txn *t, const struct repl_entry *entry);
/* What applying an entry does to the rows of a replica. */
MUST_CHECK enum err group_entry_run(const struct repl_fsm *fsm, uint32_t replica, struct kv_txn *t,
                                    const struct log_entry *entry, struct group_slot *slot);
/* Applies one entry that is in the log, body included. */
MUST_CHECK enum err group_apply(struct group *g, struct kv_txn *t, const struct log_entry *entry,
                                struct group_slot *slot);
/* To the state machine: what it applied since the last call is durable. */
void group_notify_committed(struct group *g);

/* --- group_write.c: one server, whose proposals are written and applied in one transaction --- */

/* Takes proposals while they fit; sets g->taken. Returns their bytes. */
size_t group_collect(struct group *g, size_t entries_max, size_t bytes_max);
/* slots: at least g->taken of them. */
MUST_CHECK enum err group_write(struct group *g, struct kv_txn *t, struct group_slot *slots);

/* What became of the transaction, for groups of several servers too. The proposals are answered by the volume. */
void group_committed(struct group *g, uint64_t now_ms, uint64_t wall_ms);
void group_aborted(struct group *g);

/* --- group_peers.c: several servers, what waits in memory for the transaction --- */

static inline bool group_is_alone(const struct group *g)
{
    return g->view.alone != 0; /* changed on the volume's thread only */
}
/* Reads from the log whether this node is the only voter. The group may be stopped. ERR_CORRUPT. */
MUST_CHECK enum err group_read_is_sole(const struct group *g, struct kv_txn *t, bool *out);
/* Nothing of raft's waits to become durable. */
static inline bool group_is_durable(const struct group *g)
{
    return g->n_pending == 0 && !g->hard_state;
}
/* Has something for a transaction to do. */
bool group_has_work(const struct group *g);
/* Throws away what raft replaced from index `from` on: entries that wait, and rows in the next transaction. */
void group_pending_cut(struct group *g, uint64_t from);
/* All of them: raft starts again from the disk. */
void group_pending_drop(struct group *g);
/* Adds the next entry; takes over one reference of received, and own. ERR_NOMEM: neither was taken. */
MUST_CHECK enum err group_pending_add(struct group *g, const struct group_pending *p);
/* Gives entries that refer to proposals bytes of their own: the proposals are about to be answered. ERR_NOMEM. */
MUST_CHECK enum err group_pending_own(struct group *g);
void group_received_unref(struct repl_received *r);

/* As group_collect. False: the group does not fit. g->taken is the most entries that will be applied. */
MUST_CHECK bool group_peers_collect(struct group *g, size_t entries_max, size_t bytes_max, size_t *out_bytes);
/* Makes raft's state durable and applies what is committed. spare: for entries that nobody here waits for. */
MUST_CHECK enum err group_peers_write(struct group *g, struct kv_txn *t, struct group_slot *slots,
                                      struct group_slot *spare, struct buf *scratch);
/* That transaction is durable; followed by raft_driver_persisted. */
void group_peers_written(struct group *g);

/* --- group_prefetch.c --- */

/* Has the pages read that a follower needs for its next entries. It applies them when that is done. */
void group_prefetch_entries(struct group *g, const struct repl_prefetcher *by);
/* The last entry that need not wait for that. */
uint64_t group_prefetched_index(const struct group *g);

/* --- group_view.c: what readers look at --- */

void group_publish(struct group *g);
/* It leads no more, whatever raft says. */
void group_publish_stopped(struct group *g);
static inline uint64_t group_leads_term(struct group *g)
{
    return __atomic_load_n(&g->view.leads_term, __ATOMIC_ACQUIRE);
}
/* Any thread. All of out is of one moment. False: it does not serve. */
bool group_view_read(struct group *g, struct group_view *out);

/* --- group_stats.c: the rows beside the meta row --- */

/* After the meta row is read. */
MUST_CHECK enum err group_stats_load(struct group *g, struct kv_txn *t);
/* Of each write in the group's transaction, before it happens. */
MUST_CHECK enum err group_stats_wrote(struct group *g, const struct kv_write *w);
/* At the end of the group's part of a transaction that changes it. */
MUST_CHECK enum err group_stats_write(struct group *g, struct kv_txn *t);
void group_stats_committed(struct group *g);
/* Between transactions: counts rows of a group that is not g->counted, within *rows_left. */
MUST_CHECK enum err group_stats_count(struct group *g, struct kv_txn *t, size_t *rows_left);
/* The key before which that count ends. Empty: it goes to the replica's end. */
static inline struct slice group_count_end(const struct group *g)
{
    return slice_make("R", g->counts_only_dead ? 1 : 0);
}
/* Whether the usage has the row of this key. */
static inline bool group_counts_row(const struct group *g, struct slice key)
{
    if (g->counted || g->count_at == NULL) {
        return g->counted;
    }
    const struct slice rest = key_without_replica(key);
    return slice_cmp(rest, key_rest_slice(g->count_at)) < 0 ||
           (g->counts_only_dead && slice_cmp(rest, group_count_end(g)) >= 0);
}
/* Between transactions: its rows have to be counted again. */
void group_stats_recount(struct group *g);
/* Between transactions. */
void group_stats_backed_up(struct group *g);

/* --- group_digest.c: the digest of the state (group_health.h) --- */

/* The group's part of a transaction begins. */
void group_digest_begin(struct group *g);
/* Before a write of the group, and with an empty key after its last one. */
void group_digest_wrote(struct group *g, struct slice key);
/* The entry g->next.applied was applied. */
void group_digest_applied(struct group *g);
/* Between transactions. What the entries behind `first`, up to `last`, have changed. False: that is not known. */
bool group_digest_change(const struct group *g, uint64_t first, uint64_t last, uint32_t *out);
/* The digest of the state as it was at an index. False: that is not known. */
bool group_digest_at(const struct group *g, uint64_t index, uint32_t *out);
/* The replica's rows were loaded. */
void group_digest_reset(struct group *g);

/* --- group_retain.c: the log's head --- */

/* The transaction has appended entries from index `first` on. */
MUST_CHECK enum err group_timestamp_appended(struct group *g, struct kv_txn *t, uint64_t first, uint64_t wall_ms);
/* Whether group_check_age is due. */
bool group_age_is_due(struct group *g, uint64_t wall_ms);
/* Finds the entries that are too old. */
MUST_CHECK enum err group_check_age(struct group *g, struct kv_txn *t, uint64_t wall_ms);
/* Whether it is to go; sets g->trim_due. */
void group_check_trim(struct group *g, uint64_t now_ms);
/* The last entry that is known to go. */
uint64_t group_trim_target(struct group *g, uint64_t now_ms);
/* One step of that, within *rows_left. The caller writes the meta row. */
MUST_CHECK enum err group_trim(struct group *g, struct kv_txn *t, uint64_t now_ms, size_t *rows_left,
                               bool *out_changed);

/* --- group_cleanup.c: the log's head and dead bodies are deleted, in bounded steps --- */

/* Not while a copy is under way, which replaces the log: raft has forgotten it already. */
static inline bool group_may_trim(const struct group *g)
{
    return g->trim_due && g->copy_in == NULL;
}
/* Not while the rows are counted: a dead body is counted in two places. Nor during an online check. */
static inline bool group_may_purge(const struct group *g)
{
    return g->purge_due && g->count_at == NULL && !checked_watch_holds_purge(g->health.store, g->replica);
}
static inline bool group_wants_cleanup(const struct group *g)
{
    return g->state == GROUP_RUNNING && !g->health.cleanup_stopped &&
           (group_may_trim(g) || group_may_purge(g) || g->stats.due);
}
/* Of the turn's rows, those that the next step may use. 0: it waits until its pages are read. */
size_t group_cleanup_rows(struct group *g, const struct repl_prefetcher *by, uint64_t now_ms, uint64_t wall_ms,
                          size_t rows);
/* One step in the transaction, within *rows_left. Followed by group_committed or group_aborted. */
MUST_CHECK enum err group_cleanup(struct group *g, struct kv_txn *t, uint64_t now_ms, uint64_t wall_ms,
                                  size_t *rows_left, bool *out_changed);
/* After a transaction: when the next walk over dead bodies pays. trimmed: the log's head has moved. */
void group_schedule_purge(struct group *g, bool trimmed, uint64_t wall_ms);
/* Starts a walk whose time has come. */
void group_check_purge(struct group *g, uint64_t wall_ms);

/* Inside a volume (internal to replication/). The files call each other in one direction, from the last to the first of
 * this list:
 *
 *   volume_unsound.c  a replica is marked as unsound
 *   volume.c          open; the table of groups, the lists that a turn serves, look-ups for readers
 *   volume_floor.c    the free space that other nodes cannot fill
 *   volume_defer.c    entries for voters that no commit waits for, in batches
 *   volume_send.c     messages that raft wants sent: now, or after the commit
 *   volume_catch_up.c entries for followers that are behind, as fast as they take them
 *   volume_fail.c     a group that fails starts again from the disk, or stops
 *   volume_peers.c    messages about damage, as bytes
 *   volume_step.c     raft goes on, for groups of several servers
 *   volume_rebuild.c  a damaged replica is copied anew
 *   volume_digest.c   replicas compare their states; answers wait for that
 *   volume_supply.c   rows for a peer that repairs its own
 *   volume_repair.c   damaged rows and bodies are repaired by themselves
 *   volume_scrub.c    the scrub
 *   volume_abstain.c  no votes from a volume that is an older copy of itself
 *   volume_health.c   their part of a turn; checksums for an older store; what others may ask
 *   volume_start.c    from loaded to running
 *   volume_garbage.c  the rows of old replicas are deleted
 *   volume_commit.c   the turn's transaction, and what follows it
 *   volume_leave.c    a replica is thrown away
 *   volume_space.c    the watermark, and what gives way before it
 *   volume_turn.c     the turn: what arrives, timers
 *   volume_control.c  calls between turns
 *   volume_skip.c     a log goes on from a far higher index, for a restore */
#pragma once

#include "replication/copy/copy.h"
#include "replication/group/group_run.h"
#include "replication/raft/message.h"
#include "replication/volume.h"
#include "replication/volume_health_run.h"

#define VOLUME_TURN_BYTES_MAX ((size_t)8 << 20) /* larger dirty lists spill in LMDB */
#define VOLUME_TURN_ENTRIES_MAX 4096
#define VOLUME_GRID_MS 100   /* timers of all groups fire together, so that their messages travel together */
#define VOLUME_RETRY_MS 1000 /* after ERR_FULL or ERR_NOMEM in what nobody waits for */
#define VOLUME_MISSING_MAX 256
#define VOLUME_TABLE_PAGES 1024
#define VOLUME_TABLE_PAGE_GROUPS 256
#define VOLUME_DEFER_MS 20 /* between two batches for a follower */
#define VOLUME_FOLLOWERS_MAX 1024

/* A node that follows this one in any group. */
struct volume_follower {
    struct node_id node;
    uint64_t rank;        /* the higher, the more recently it has acknowledged an entry before its commit */
    struct buf batch;     /* for each message: bytes(4) message */
    uint64_t due_ms;      /* monotonic: when the next batch may leave */
    struct list deferred; /* in volume.deferred, unless the batch is empty */
};

struct volume {
    struct volume_config cfg;
    struct group_limits limits;
    uint32_t next_replica;
    bool row_dirty; /* next_replica is not on disk yet */
    bool garbage;   /* there may be replicas to delete */
    bool dead;      /* the store is gone (a simulated crash): nothing is answered any more */
    struct copy_scheduler copies;
    struct volume_health_state health;
    struct repl_prefetcher prefetcher;
    struct prefetch_gate garbage_gate;
    uint32_t garbage_replica; /* of that gate's last job, */
    size_t garbage_bytes;     /* which has loaded so many bytes */
    uint64_t garbage_at_ms;   /* monotonic: the rate allows no deletion before this time */
    struct prefetch_gate count_gate;
    uint32_t count_replica; /* of that gate's last job */

    struct group **groups; /* all, owned */
    size_t n_groups;
    size_t groups_capacity;
    struct group **table[VOLUME_TABLE_PAGES]; /* by shard; pages and slots are atomic */
    struct volume_found *found;
    size_t n_found;
    size_t found_capacity;
    struct shard_id missing[VOLUME_MISSING_MAX]; /* volume_take_missing */
    size_t n_missing;

    struct list submit;   /* groups of several servers that got proposals */
    struct list active;   /* groups with proposals, next to be served first */
    struct list batch;    /* groups of the open transaction */
    struct list cleanup;  /* groups with rows to trim or purge */
    struct list starting; /* groups that do not run yet */
    struct list counting; /* groups whose rows have to be counted */
    struct list windows;  /* of the nodes that have followers behind (volume_catch_up.c) */
    struct list deferred; /* followers with a batch */

    struct volume_follower followers[VOLUME_FOLLOWERS_MAX]; /* by the id's low bits; one node may evict another */
    uint64_t last_rank;

    size_t entries_max; /* of the next transaction: halved by ERR_FULL until the proposal that does not fit is alone */
    struct group_slot *slots; /* results of the transaction's proposals */
    size_t n_slots;
    struct group_slot spare; /* of entries that nobody here waits for */
    struct buf scratch;
    struct buf message;       /* that is being built */
    uint64_t message_term;    /* of the message's last entry */
    struct buf body;          /* of an entry read from the disk */
    struct kv_txn *reader;    /* open while groups are stepped before the transaction; NULL = none was needed */
    uint64_t grid_ms;         /* monotonic: when timers are looked at next */
    uint64_t impostor_log_ms; /* monotonic: no log line about messages in another's name before */
    uint64_t pause_until_ms;  /* monotonic: no cleanup and no start before */
    uint64_t purge_at_ms;     /* wall clock: earliest walk over dead bodies of any group, UINT64_MAX = none */
    bool above_watermark;     /* written by the turn, read by volume_stats */
    uint64_t count_at_ms;     /* monotonic: next step of counting rows */
    bool count_fails;         /* its last step did */
    uint64_t space_at_ms;     /* monotonic: next look at the room */
    uint64_t pinned_until_ms; /* monotonic, atomic: volume_logs_pin */
    uint64_t bytes_since_check;
    uint64_t free_bytes;       /* at the last look, less what peers have sent and the store did not have then */
    struct volume_stats stats; /* written with relaxed atomics */
};

/* A step of raft for one group. */
struct volume_step {
    struct volume *v;
    struct group *g;
    uint64_t now_ms;
};

/* --- volume.c --- */

struct group *volume_group(struct volume *v, struct shard_id shard);
/* Puts a running group with something for a transaction among those that a turn serves. */
void volume_activate(struct volume *v, struct group *g);
/* Puts it among those whose log or dead bodies are to be cut, if they are. */
void volume_cleanup(struct volume *v, struct group *g);
/* No copy is to go on from the rows of the group's unfinished one: they are deleted. */
void volume_drop_partial(struct volume *v, struct group *g);
/* t as the group's part of a transaction has to use it: its writes are counted, and tracked for its copies. */
struct kv_txn *volume_watch(struct group *g, struct kv_tracker *tracker, struct kv_txn *t);
/* Of a volume on a checked store. */
static inline struct damage_list *volume_damage(struct volume *v)
{
    return &v->health.store->damage;
}
/* The group's replica is to be copied anew as soon as a peer has a sound one. Nothing on another kind of store. */
void volume_want_rebuild(struct volume *v, struct group *g, uint64_t now_ms);
/* Tells other threads what has become of group.state and group.health. */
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

/* Whether leaders are to hear that this node has little room. */
bool volume_floor_is_near(const struct volume *v);
/* Whether the group's proposals with `grows` are refused: for this node's room, or for that of its followers. */
bool volume_refuses_growth(const struct volume *v, const struct group *g, uint64_t now_ms);
/* False: a peer's message is to be dropped. Otherwise its bytes count as taken, or it has lost its entries. */
MUST_CHECK bool volume_floor_admits(struct volume *v, const struct group *g, struct repl_message *m, uint64_t now_ms);

/* --- volume_defer.c --- */

/* Before raft gets a follower's APPEND_RESULT. */
void volume_defer_acknowledged(struct volume *v, const struct group *g, const struct repl_message *m);
/* For an APPEND with new entries. False: it is to be sent now. */
MUST_CHECK bool volume_defer(const struct volume_step *s, struct node_id to, struct slice message);
/* Before a message that must not overtake the node's batch. */
void volume_defer_flush(struct volume *v, struct node_id to);
/* Sends the batches that are due. */
void volume_defer_serve(struct volume *v, uint64_t now_ms);
uint64_t volume_defer_wait_ms(const struct volume *v, uint64_t now_ms);

/* --- volume_send.c --- */

/* The read transaction of this turn, begun if there is none. */
MUST_CHECK enum err volume_reader(struct volume *v, struct kv_txn **out);
void volume_end_reader(struct volume *v);
/* Sends what raft wants sent, or keeps it until the commit. Raft repeats what could not be sent. */
void volume_send_wanted(const struct volume_step *s, const struct repl_message *wanted);
/* Sends the entries of an APPEND until about bytes_max are sent; *io then names those that are left. Returns the bytes,
 * 0 when its first entry cannot be read. */
size_t volume_send_entries(const struct volume_step *s, struct repl_message *io, size_t bytes_max);
/* Sends what was kept. */
void volume_send_late(struct volume *v, struct group *g);
/* An entry of the group's log, from memory or from the disk; its bytes last until the next call. */
MUST_CHECK enum err volume_entry_at(const struct volume_step *s, uint64_t index, struct repl_entry *out);

/* --- volume_catch_up.c --- */

/* As volume_send_wanted, but entries for a follower that is behind wait for their turn. */
void volume_catch_up_send(const struct volume_step *s, const struct repl_message *wanted);
/* After raft has got a follower's answer. */
void volume_catch_up_answered(struct group *g, struct node_id from);
/* Pages of the group's log were read for its followers. */
void volume_catch_up_prefetched(struct group *g);
/* Sends what has waited, and has room now. */
void volume_catch_up_serve(struct volume *v, uint64_t now_ms);
/* Until it has something to send; UINT64_MAX: not before a follower answers. */
uint64_t volume_catch_up_wait_ms(const struct volume *v, uint64_t now_ms);
/* Forgets the group's followers that raft has sent nothing since before_ms. */
void volume_catch_up_forget(struct group *g, uint64_t before_ms);

/* --- volume_fail.c --- */

/* The group falls back to what is on the disk, and starts from there in the next turn. */
void volume_reload(struct volume *v, struct group *g);
/* The group has another replica on disk. */
void volume_switched(struct volume *v, struct group *g);
/* Answers everything that waits for the group: what raft has not seen with `status`, the rest with ERR_UNAVAILABLE. */
void volume_fail_waiting(struct group *g, enum err status);
/* The group forgets its raft, and is GROUP_FAILED. */
void volume_stop(struct volume *v, struct group *g);
/* A corrupt row stops its shard, not its neighbours. */
void volume_quarantine(struct volume *v, struct group *g, enum err e);
/* Answers a proposal whose answer has waited for a majority: with its result for OK. */
void volume_answer_held(struct group *g, struct group_held *h, enum err status);
/* The transaction is thrown away: every group of the batch is as before. */
void volume_abort_batch(struct volume *v);

/* --- volume_step.c --- */

void volume_step_started(struct volume *v, struct group *g, const struct raft_driver_update *u, uint64_t now_ms);
void volume_step_received(struct volume *v, struct group *g, const struct repl_message *message,
                          struct repl_received *received, uint64_t now_ms);
/* Does nothing before raft's deadline. */
void volume_step_timeout(struct volume *v, struct group *g, uint64_t now_ms);
/* Hands waiting proposals to raft, or answers them. */
void volume_step_submit(struct volume *v, struct group *g, uint64_t now_ms);
/* After group_committed. */
void volume_step_committed(struct volume *v, struct group *g, uint64_t now_ms);
MUST_CHECK enum err volume_step_change(struct volume *v, struct group *g, struct slice configuration, uint64_t now_ms);
MUST_CHECK enum err volume_step_transfer(struct volume *v, struct group *g, struct node_id to, uint64_t now_ms);

/* --- volume_start.c, volume_garbage.c, volume_commit.c --- */

/* Sets v->dead when the store is. */
void volume_start_groups(struct volume *v, uint64_t now_ms);

/* One turn on its way. */
struct turn {
    uint64_t now_ms;
    uint64_t wall_ms;
    size_t entries; /* proposals in the transaction */
    size_t bytes;
    bool cleanup;      /* wanted */
    bool changed;      /* there is something to commit */
    bool cleaned;      /* no replica to delete is left */
    struct group *bad; /* the group whose rows failed, */
    bool in_cleanup;   /* and where */
    uint64_t refused;  /* kv_checked.refused before the transaction */
};
/* Deletes up to `rows` rows of replicas that nobody uses, as far as the rate of copies allows. */
MUST_CHECK enum err volume_garbage_step(struct volume *v, struct kv_txn *t, struct turn *turn, size_t rows);
/* The turn's transaction, if there is something for one, and what follows. */
void volume_turn_commit(struct volume *v, struct turn *turn);

/* --- volume_leave.c, volume_space.c --- */

/* Throws away the replica that a copy under way is to replace. Nothing happens when that cannot be done now. */
void volume_leave_stale(struct volume *v, struct group *g);
/* Before a turn takes proposals; does little in most turns. */
void volume_space_check(struct volume *v, const struct turn *turn);
/* Until it wants to be called though nothing is written. */
uint64_t volume_space_wait_ms(const struct volume *v, const struct turn *turn);

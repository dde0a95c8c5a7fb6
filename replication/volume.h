/* A volume: one store, the replicas that live in it, and one thread that drives them. It is deterministic: clock,
 * randomness, store and everything that arrives are passed in. Threads and sockets are a shell around it
 * (storage/node).
 *
 * A turn (ARCHITECTURE, section 6.3) takes what has arrived and makes one transaction of it: log rows and bodies, what
 * entries change when they are applied, trimming and purging. After the commit come raft, the state machines and the
 * answers. This is a group commit: one a turn, for all shards and requests together. A turn without work commits
 * nothing.
 *
 * A group of one server writes and applies an entry in the same transaction. It may do so while it leads, is the only
 * server and has no configuration change under way (asserted). raft hears after the commit that the entries are there
 * and durable, and its commit index must equal what was applied (asserted). So a transaction that fails leaves raft as
 * it was. Before a sole voter starts, term + 1, no vote and a barrier entry of the new term are durable.
 *
 * In a group of several servers raft comes first: it is stepped with messages, timeouts and proposals (volume_step.c).
 * What it wants durable waits in memory for the turn's transaction, which also applies entries up to min(commit,
 * durable). Messages leave after the commit. Only AppendEntries leave before it, unless a new term, vote or
 * configuration waits. After a transaction that fails all of it still waits, and raft is told nothing.
 *
 * Failure. ERR_FULL or ERR_NOMEM abort the transaction. The next one leaves cleanup out; then the batch is halved until
 * the proposal that does not fit is alone. It is answered ERR_FULL or ERR_OVERLOAD, and the others go on. The watermark
 * is reserve_bytes of free space in the map, the file and the file system. It is checked once a second, and every
 * reserve_bytes / 4 written. While there is less, proposals with `grows` are refused with ERR_FULL before they are
 * logged. A corrupt row (ERR_CORRUPT) stops its shard with a log line: ERR_UNAVAILABLE from then on. ERR_IO, which only
 * the simulated store returns, is the death of the machine: nobody is answered any more. */
#pragma once

#include "proto/base/buf.h"
#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "replication/copy/pull.h"
#include "replication/group/group.h"
#include "replication/group/group_prefetch.h"
#include "replication/log/body.h"
#include "replication/raft/raft_configuration.h"

struct volume;

struct volume_config {
    struct kv *kv; /* owned by the caller, outlives the volume. Damage is healed if it is a kv_checked */
    struct clock *clock;
    struct rng *rng;
    uint64_t log_entries_max;   /* retention a replica, default 1,000 with one voter: nobody needs more */
    uint64_t log_bytes_max;     /* default 64 MiB; bodies of retained entries count */
    uint64_t dead_retention_ms; /* undelete window; 0 = delete dead bodies as soon as the log allows */
    uint64_t reserve_bytes;     /* disk watermark; 0 = none */
    uint64_t log_age_ms;        /* older entries go though there is room; 0 = none */
    /* The same for groups of one server, whose log serves only backups (0: as above). They know no age. */
    uint64_t sole_entries_max;
    uint64_t sole_bytes_max;
    bool sole_until_backup;    /* these two count only until a backup has copied the replica, and age counts too */
    bool keeps_shard_0;        /* the node needs its stale replica of shard 0, also when a copy lacks room beside it */
    unsigned election_ms;      /* 0: 1,000; the timeouts lie between it and its double */
    unsigned heartbeat_ms;     /* 0: 200 */
    uint64_t copy_bytes_per_s; /* sent of all copies together (copy.h); 0 = no bound */
    /* 0: no leases. Else by how much the clocks of two nodes may differ in rate (replication/raft/lease.h). */
    unsigned lease_drift_percent;
    /* Sends one message to a node: copied or dropped, never waited for; in order, bulk ones apart from the others. On
     * the volume's thread. NULL: groups of one server only. */
    void (*send)(void *ctx, struct node_id to, bool bulk, struct slice message);
    void *send_ctx;
    /* What was sent so far may leave in one piece: before a turn's transaction and at the turn's end. May be NULL. */
    void (*flush)(void *ctx);
    /* Free bytes of the file system under the store, NULL for memory. */
    uint64_t (*disk_free)(void *ctx);
    void *disk_ctx;
    /* The store's own structure is damaged, which no repair of rows can fix. On the volume's thread, at most once a
     * minute; the volume goes on if it returns. May be NULL. */
    void (*broken)(void *ctx);
    void *broken_ctx;
};

/* ERR_CORRUPT, ERR_UNSUPPORTED (another format version), both with a log line. */
MUST_CHECK enum err volume_open(const struct volume_config *cfg, struct volume **out);
/* Proposals that still wait are not answered: run turns until none does. */
void volume_close(struct volume *v);

/* The replicas that were in the store when the volume was opened, by shard; valid until the volume is closed. */
struct volume_found {
    struct shard_id shard;
    uint32_t replica;
    bool empty; /* it has a term and a vote at most, so it can stay closed until a message comes for it */
};
const struct volume_found *volume_found(const struct volume *v, size_t *out_n);

/* Makes (first start, sole voter, `node`) or loads the replica of a shard; it leads after the next turn. The fsm is
 * copied. Only before the first turn or from the volume's thread. ERR_CORRUPT, ERR_INVAL (the rows are another node's,
 * or a bad id), each with a log line that says what and where; ERR_EXISTS. */
MUST_CHECK enum err volume_replica_open(struct volume *v, struct shard_id shard, struct node_id node,
                                        const struct repl_fsm *fsm);

/* Makes the replica of a group that exists elsewhere: empty, until the group's leader knows of it. Otherwise as
 * volume_replica_open, which loads it from the second start on. */
MUST_CHECK enum err volume_replica_join(struct volume *v, struct shard_id shard, struct node_id node,
                                        const struct repl_fsm *fsm);

/* Makes the replica of a new group with these voters, which include `node`. Each of them makes the same first entry, so
 * the group needs no particular one. A replica that the store has is loaded, as by volume_replica_open. */
MUST_CHECK enum err volume_replica_found(struct volume *v, struct shard_id shard, struct node_id node,
                                         const uint64_t *voters, size_t n_voters, const struct repl_fsm *fsm);
/* A shard whose replica is not open, though another node's group has sent a message for it. That was dropped, and will
 * be repeated. False: there is none. On the volume's thread. */
bool volume_take_missing(struct volume *v, struct shard_id *out);

/* Runs one turn over what came (linked lists, oldest first; may be NULL: timers and maintenance only). Returns ms until
 * it wants to be called again with nothing new. Bounded work: what does not fit this turn's transaction (8 MiB) is kept
 * for the next, and 0 is returned. What it committed is durable, and may not be published yet (kv_publish). */
uint64_t volume_turn(struct volume *v, struct proposal *list, struct repl_received *received);

/* --- on the volume's thread, between turns --- */

/* Starts to hand the shard's leadership to a voter (0: the one that is furthest). ERR_NOT_LEADER, ERR_NOTFOUND. */
MUST_CHECK enum err volume_transfer(struct volume *v, struct shard_id shard, struct node_id to);
/* Proposes another configuration, which differs from the one in force by one server or one role. It is in force when
 * volume_status says so. ERR_NOT_LEADER, ERR_INVAL, ERR_LOCKED: another change is under way, or nothing of this
 * leader's term is committed yet, which this call sees to: try again. */
MUST_CHECK enum err volume_change(struct volume *v, struct shard_id shard, const struct raft_server_info *servers,
                                  size_t n);
/* Throws away what this node has of a shard whose group it has left. An empty replica stays, in case a leader takes
 * this node in again. It keeps term and vote, and where the log ended: it votes for no candidate whose log ends
 * earlier. (A server that lags several configurations behind may be one, with a log that lacks what was committed with
 * this node's help.)
 *
 * The caller knows two things, or a replica that was taken in again could vote with less than it had: the group's
 * configuration of `term` is committed without this node (the leader of that term said so), and no leader was heard
 * here since long before the caller asked.
 *
 * OK also when the replica is empty already. ERR_NOTFOUND. ERR_LOCKED: a leader was heard lately, the log has an entry
 * of a later term, or something is under way. ERR_FULL, ERR_NOMEM: try later. The rows are deleted in steps. */
MUST_CHECK enum err volume_replica_empty(struct volume *v, struct shard_id shard, uint64_t term);
/* One step towards a log that goes on above `index`, with the state as it is. The other voters become standbys, one
 * with each call. The sole voter then commits the skipped indexes alone, as entries that do nothing and that its log
 * has dropped. The standbys catch up by a copy, and the caller gives them their votes back.
 * OK: the log is above `index`. ERR_LOCKED: call again. ERR_NOT_LEADER, ERR_INVAL, ERR_FULL, ERR_NOMEM. */
MUST_CHECK enum err volume_skip(struct volume *v, struct shard_id shard, uint64_t index);
/* While bodies of a backup come, copies from the groups do not resume. */
enum volume_restore {
    VOLUME_RESTORE_NONE,
    VOLUME_RESTORE_LOADS,   /* all groups keep as little of their logs as one that is alone */
    VOLUME_RESTORE_FOLLOWS, /* it has no end, so they keep their logs for nodes that are down */
};
void volume_restoring(struct volume *v, enum volume_restore restore);
struct volume_status {
    uint64_t term;
    struct node_id leader; /* 0 = nobody known */
    uint64_t silent_ms;    /* since a leader was heard; 0: this node leads */
    bool serves;           /* this node leads and knows everything that was committed */
    uint64_t log_first, log_last, commit, applied;
    bool changing; /* the configuration is not committed yet */
    size_t n_servers;
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    uint64_t match[RAFT_SERVERS_MAX]; /* the leader's: how far each one's log is known to reach */
};
/* ERR_NOTFOUND. */
MUST_CHECK enum err volume_status(struct volume *v, struct shard_id shard, struct volume_status *out);
/* When another server of the shard last answered this node as its leader, on the monotonic clock; if it has not, when
 * this node began to lead. 0: the shard is not led here. A link outlasts seconds of silence, so only this shows it. */
uint64_t volume_answered_ms(struct volume *v, struct shard_id shard, struct node_id server);

/* From now on the volume has its pages read on other threads (group_prefetch.h), or with a NULL `submit` not. */
void volume_prefetch_by(struct volume *v, struct repl_prefetcher by);
/* Takes a job back, whether it has run or not, and frees it. The next turn does what has waited for it. */
void volume_prefetched(struct volume *v, struct repl_prefetch *job);

/* The caller's until done. */
void volume_pull(struct volume *v, struct volume_pull *p);
/* Answers what still waits with ERR_SHUTDOWN and ends these copies. */
void volume_pulls_end(struct volume *v);

/* --- for readers, any thread --- */
/* What a linearizable read needs (ARCHITECTURE, section 7): the index that it must find applied, once a majority has
 * confirmed `term` (replication/reads/reads.h). All of one moment. False: this node does not serve the shard. */
struct volume_read {
    uint64_t term;
    uint64_t index;
    bool alone;             /* the only server: nobody to ask */
    uint64_t configuration; /* index of the one in force in the leader's log, committed or not */
    uint64_t lease_ms;      /* before then, on the volume's monotonic clock, nobody needs to be asked; 0: always */
    size_t n_voters;
    struct node_id voters[RAFT_SERVERS_MAX];
};
bool volume_read_begin(struct volume *v, struct shard_id shard, struct volume_read *out);
/* Entries up to here are applied and visible to transactions begun from now on. */
uint64_t volume_applied(struct volume *v, struct shard_id shard);
/* The latest term that this node has seen of the shard, published before it is durable: what a leader's ping is
 * answered with. 0: no such replica. */
uint64_t volume_term(struct volume *v, struct shard_id shard);
struct node_id volume_leader(struct volume *v, struct shard_id shard);
/* True when this node leads the shard and has committed an entry of its term; term for (term, token) checks. */
bool volume_leads(struct volume *v, struct shard_id shard, uint64_t *out_term);
/* A read transaction for this shard's rows alone: it has all that was committed of them. Errors of kv_begin. */
MUST_CHECK enum err volume_snapshot(struct volume *v, struct shard_id shard, struct kv_txn **out);
/* Key prefix (5 bytes: replica number, 'S') of the shard's state, and of its bodies. ERR_NOTFOUND. */
MUST_CHECK enum err volume_state_prefix(struct volume *v, struct shard_id shard, uint8_t out_prefix[5]);
/* About what this node's replica takes in the store, without its log and the dead bodies that the log keeps. 0: there
 * is none. A replica that an older program, a restore or a copy has written is counted in the background, at some
 * gigabytes a second: until then the number is too small. */
uint64_t volume_replica_bytes(struct volume *v, struct shard_id shard);
/* Until this time of the monotonic clock, logs are trimmed only for lack of space. It counts from the next turn on, and
 * replaces the time given before. */
void volume_logs_pin(struct volume *v, uint64_t until_ms);
struct volume_stats {
    uint64_t turns, commits, entries, body_bytes, full_refusals;
    uint64_t commit_us_total;
    bool above_watermark;
    uint64_t messages, messages_dropped; /* from peers */
    uint64_t copy_bytes;                 /* sent of copies */
    uint64_t elections;                  /* begun here because no leader was heard */
    uint64_t catch_up_bytes;             /* sent from logs to followers that were behind */
    uint64_t log_bytes;                  /* that logs and their dead bodies take; given back when room is short */
    uint32_t used_percent;               /* of the space above the reserve, without log_bytes */
    bool logs_cut;                       /* room is short: logs are shorter than their limits allow */
};
void volume_stats(const struct volume *v, struct volume_stats *out);

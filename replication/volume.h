/* A volume is one store, the Raft replicas in it, and the one thread that drives them. It is deterministic: the
 * clock, randomness, store and all input are passed in, and storage/node provides the threads and sockets. The
 * thread works in iterations called turns (ARCHITECTURE, section 6.3). A turn puts everything that has arrived, for
 * all shards, into one transaction: log rows and mail bodies, the effects of applied entries, trimming of logs, and
 * purging of unreferenced bodies. After that group commit, it notifies Raft, the state machines and the proposers. A
 * turn without work commits nothing.
 *
 * A group of one server writes and applies an entry in the same transaction. That requires that it leads and has no
 * configuration change in progress. Raft learns of the entries only after the commit, so a failed transaction leaves
 * Raft unchanged. In a group of several servers, Raft first processes messages, timeouts and proposals
 * (volume_step.c). Its changes wait in memory for the turn's transaction, which also applies the entries that are
 * both committed and durable here. If that transaction needs a flush, the entries that a caller is waiting for are
 * applied and answered before it, in a transaction of their own.
 *
 * Guarantees: A proposal completes with OK only when its entry is durable on a majority and applied here. Raft's
 * messages are sent after the commit that they depend on. Only AppendEntries are sent earlier, unless a new term,
 * vote or configuration is waiting to be written. Before a sole voter starts, a higher term without a vote, and a
 * barrier entry of that term, are durable.
 *
 * Threads: One thread calls volume_turn and the functions between turns, and blocks while a commit is flushed. Any
 * thread may call the functions in the section for readers.
 *
 * Failures: ERR_FULL or ERR_NOMEM aborts the transaction, and the next attempt omits trimming and purging. Entries
 * that Raft already has keep waiting, and are retried. For groups of one server, the batch is halved until the
 * proposal that does not fit is alone; it fails with ERR_FULL or ERR_OVERLOAD, and the others continue. While less
 * than `reserve_bytes` is free in the map, the file and the file system (the watermark), proposals that make the
 * store grow (proposal.grows) fail with ERR_FULL before they are logged. Free space is checked once per second, and
 * at least after every reserve_bytes / 4 written. A damaged row is repaired if possible (volume_health.h). Otherwise
 * its replica stops with a log message, and refuses proposals. ERR_IO, which only the simulated store returns,
 * stands for a crash of the machine: no request is answered after it. */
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
    /* The store. The caller owns it, and must keep it open until volume_close. Damage is repaired only if the store
     * comes from kv_checked_open (log/kv_checked.h). */
    struct kv *kv;
    struct clock *clock;
    struct rng *rng;
    uint64_t log_entries_max; /* Number of log entries to keep per replica. 0 selects 1,000. */
    /* Bytes of log to keep per replica, including the entries' mail bodies. 0 selects 64 MiB. */
    uint64_t log_bytes_max;
    /* How long a mail body is kept after nothing references it any more, so that the mail can be undeleted. 0
     * deletes the body as soon as its entry has left the log. */
    uint64_t dead_retention_ms;
    /* Free space below which proposals that make the store grow (proposal.grows) are refused. This threshold is
     * called the watermark. 0 means no reserve. */
    uint64_t reserve_bytes;
    /* Age at which log entries are trimmed, even if the other limits are not reached. 0 means unlimited. */
    uint64_t log_age_ms;
    /* These two replace log_entries_max and log_bytes_max for a group of one server, where only backups need the
     * log. 0 selects log_entries_max or log_bytes_max. Unless `sole_until_backup` is set, log_age_ms does not apply
     * to such a group. */
    uint64_t sole_entries_max;
    uint64_t sole_bytes_max;
    /* If true, sole_entries_max and sole_bytes_max apply to a group of one server only until a backup has copied its
     * replica, and log_age_ms applies to such a group too. */
    bool sole_until_backup;
    /* If true, the outdated replica of shard 0 is never deleted to free space for the incoming copy that will
     * replace it, because the node looks up the other nodes in that shard. */
    bool keeps_shard_0;
    /* Election timeout. Each actual timeout is between this value and twice as much. 0 selects 1,000. */
    unsigned election_ms;
    unsigned heartbeat_ms; /* Interval between a leader's heartbeats. 0 selects 200. */
    /* Rate limit for all outgoing replica copies together (copy.h). 0 means unlimited. */
    uint64_t copy_bytes_per_s;
    /* Percentage by which the clock rates of two nodes may differ, for read leases (replication/raft/lease.h). 0
     * turns leases off. */
    unsigned lease_drift_percent;
    /* Sends `message` to node `to`. It is called on the volume's thread, must copy or drop the message, and must not
     * block. Messages must stay in order, but `bulk` messages are ordered separately from the others. May be NULL if
     * all groups have only one server. */
    void (*send)(void *ctx, struct node_id to, bool bulk, struct slice message);
    void *send_ctx;
    /* Tells the transport that the messages sent so far can now be transmitted together. volume_turn calls it with
     * `send_ctx` before its write transaction and again before it returns. May be NULL. */
    void (*flush)(void *ctx);
    /* Returns the free bytes of the file system that holds the store. NULL for a store in memory. */
    uint64_t (*disk_free)(void *ctx);
    void *disk_ctx;
    /* Called if the store's own structure is damaged, which no repair of rows can fix. It runs on the volume's
     * thread, at most once per minute. If the callback returns, replication continues. May be NULL. */
    void (*broken)(void *ctx);
    void *broken_ctx;
};

/* Opens a volume (the set of this node's Raft replicas) on the store cfg->kv, without opening the replicas
 * themselves. Returns ERR_CORRUPT if the bookkeeping rows that list the replicas are damaged, and ERR_UNSUPPORTED if
 * those rows have another format version. The reason is logged. */
MUST_CHECK enum err volume_open(const struct volume_config *cfg, struct volume **out);
/* Frees the volume, but does not close its store. Waiting proposals are not answered, so the caller must first call
 * volume_turn until no proposal is left. */
void volume_close(struct volume *v);

/* A replica that was in the store when the volume was opened. */
struct volume_found {
    struct shard_id shard;
    uint32_t replica;
    /* True if the replica has at most a term and a vote, so that it need not be opened until a message arrives for
     * it. */
    bool empty;
};
/* Returns the replicas that were in the store when the volume was opened, sorted by shard, and sets *out_n to their
 * number. The array is valid until volume_close. */
const struct volume_found *volume_found(const struct volume *v, size_t *out_n);

/* Loads the replica of `shard`, or creates it with `node` as the sole voter if the store has none. A sole voter
 * leads after the next volume_turn. `fsm` is copied. Call this before the first volume_turn, or on the volume's
 * thread. Returns ERR_EXISTS if the replica is already open, and ERR_INVAL if an id is invalid or the rows belong to
 * another node. If the rows are damaged and the store comes from kv_checked_open, the replica is opened but stays
 * stopped until it is repaired. With any other store, the call returns ERR_CORRUPT. The reason why rows cannot be
 * loaded is logged. */
MUST_CHECK enum err volume_replica_open(struct volume *v, struct shard_id shard, struct node_id node,
                                        const struct repl_fsm *fsm);

/* Creates an empty replica of a group that exists on other nodes. It stays empty until the group's leader adds this
 * node. If the store already has the replica, loads it like volume_replica_open, with the same errors. */
MUST_CHECK enum err volume_replica_join(struct volume *v, struct shard_id shard, struct node_id node,
                                        const struct repl_fsm *fsm);

/* Creates the replica of a new group with the given `voters`, which must include `node`. Each voter writes the same
 * first entry, so the group can start without any particular one of them. If the store already has the replica,
 * loads it like volume_replica_open. */
MUST_CHECK enum err volume_replica_found(struct volume *v, struct shard_id shard, struct node_id node,
                                         const uint64_t *voters, size_t n_voters, const struct repl_fsm *fsm);
/* Sets *out to a shard for which a message has arrived although its replica is not open, and removes the shard from
 * the list of such shards. The message was dropped, and its sender will repeat it. Returns false if there is no such
 * shard. Call it on the volume's thread. */
bool volume_take_missing(struct volume *v, struct shard_id *out);

/* Runs one turn, which is one iteration of the replication loop: processes the proposals in `list` and the messages
 * in `received`, runs timers and maintenance, and commits. Both are linked lists, oldest first, and may be NULL.
 * Returns the milliseconds until the next turn is due if nothing new arrives. Work that does not fit into this
 * turn's transaction (8 MiB) is kept for the next turn, and 0 is returned. Log entries that the turn has written are
 * durable on return, but LMDB itself may commit them later (kv_publish). */
uint64_t volume_turn(struct volume *v, struct proposal *list, struct repl_received *received);
/* Makes volume_turn call `call(ctx)` before it writes and flushes new log entries. A caller that batches the replies to
 * completed proposals can send them then, so that they do not wait for the disk. NULL removes the callback. */
void volume_before_flush(struct volume *v, void (*call)(void *ctx), void *ctx);

/* --- on the volume's thread, between calls of volume_turn --- */

/* Starts to transfer the shard's leadership to the voter `to`, or, if `to` is 0, to the most up-to-date voter.
 * Returns ERR_NOT_LEADER if this node does not lead the shard, and ERR_NOTFOUND if there is no such voter. */
MUST_CHECK enum err volume_transfer(struct volume *v, struct shard_id shard, struct node_id to);
/* Proposes a new configuration of `n` servers, which must differ from the current configuration by one server or one
 * role. Use volume_status to see when it is committed. Returns ERR_NOT_LEADER if this node does not lead the shard,
 * and ERR_INVAL if `n` is out of range. Returns ERR_LOCKED if another change is in progress, or if no entry of this
 * leader's term is committed yet. The call then appends such an entry if necessary, and the caller should retry. */
MUST_CHECK enum err volume_change(struct volume *v, struct shard_id shard, const struct raft_server_info *servers,
                                  size_t n);
/* Deletes this node's data of a shard whose group it has left. The rows are deleted in the background. An empty
 * replica remains, in case a leader adds this node again. It keeps the term, the vote and the last position of the
 * log, and denies its vote to any candidate whose log ends earlier. Such a candidate may be several configurations
 * behind, and lack entries that were committed with this node's help.
 *
 * The caller must have established two facts, or a replica that was added again could vote with a shorter log than
 * it had. First, the leader of `term` has said that a configuration without this node is committed. Second, this
 * node has heard no leader since long before the caller asked that leader.
 *
 * Returns OK also if the replica is already empty. Returns ERR_NOTFOUND if no replica of the shard is running.
 * Returns ERR_LOCKED if a leader was heard recently, the log has an entry of a later term than `term`, or the
 * replica has work in progress. After ERR_FULL or ERR_NOMEM, the caller should retry later. */
MUST_CHECK enum err volume_replica_empty(struct volume *v, struct shard_id shard, uint64_t term);
/* Takes one step towards moving the shard's log above `index`, without changing its state. Each call demotes one
 * other voter to a standby. Once this node is the sole voter, it skips to `index`, as if it had committed and
 * trimmed that many no-op entries. The standbys then catch up by a replica copy, and the caller must promote them
 * again.
 *
 * Returns OK once the log is above `index`, and ERR_LOCKED if the caller must call again. Returns ERR_NOT_LEADER if
 * this node does not lead the shard, ERR_INVAL if `index` is too large, and ERR_FULL or ERR_NOMEM if space or memory
 * is short. */
MUST_CHECK enum err volume_skip(struct volume *v, struct shard_id shard, uint64_t index);
/* Says whether a backup is being loaded into this node's groups. While a backup is being loaded, interrupted replica
 * copies from those groups cannot be resumed. */
enum volume_restore {
    VOLUME_RESTORE_NONE,
    /* A restore is running. All groups keep logs as short as a group of one server does. */
    VOLUME_RESTORE_LOADS,
    /* Backups are loaded one after another without end, as at a standby site. Groups keep logs of the normal length,
     * so that nodes that were down can catch up. */
    VOLUME_RESTORE_FOLLOWS,
    /* The groups have been loaded from backups, and their next backup continues those with the logs. A group of one
     * server keeps its log as if a backup had copied it. */
    VOLUME_RESTORE_CONTINUES,
};
void volume_restoring(struct volume *v, enum volume_restore restore);
struct volume_status {
    uint64_t term;
    struct node_id leader; /* The current leader, or 0 if none is known. */
    uint64_t silent_ms;    /* Time since a leader was last heard, or 0 if this node leads. */
    /* True if this node leads and may serve reads, because its commit index covers everything that was ever
     * committed. */
    bool serves;
    uint64_t log_first, log_last, commit, applied;
    bool changing; /* True if the configuration in `servers` is not committed yet. */
    size_t n_servers;
    struct raft_server_info servers[RAFT_SERVERS_MAX];
    /* On the leader, the highest index that each of `servers` is known to have replicated. */
    uint64_t match[RAFT_SERVERS_MAX];
};
/* Fills `out` with the Raft status of the shard's replica. Returns ERR_NOTFOUND if no replica of the shard is
 * running here. */
MUST_CHECK enum err volume_status(struct volume *v, struct shard_id shard, struct volume_status *out);
/* Returns the monotonic time at which `server` last answered this node as the shard's leader, or the time at which
 * this node became leader if it has not answered since. Returns 0 if this node does not lead the shard. Use this to
 * detect a silent server, because its connection stays open through seconds of silence. */
uint64_t volume_answered_ms(struct volume *v, struct shard_id shard, struct node_id server);

/* Sets `by` as the service that reads pages into memory on other threads before replication needs them
 * (group_prefetch.h). A NULL by.submit turns prefetching off. */
void volume_prefetch_by(struct volume *v, struct repl_prefetcher by);
/* Reports that a prefetch job has ended, whether or not it has run, and frees the job. The next volume_turn does the
 * work that was waiting for the job. */
void volume_prefetched(struct volume *v, struct repl_prefetch *job);

/* Requests the next batch of a backup's copy of a shard (copy/pull.h). The caller owns `p`, and must keep it valid
 * until p->done is called. */
void volume_pull(struct volume *v, struct volume_pull *p);
/* Ends all replica copies that are being sent to backups, and completes the backups' pending requests (volume_pull)
 * with ERR_SHUTDOWN. */
void volume_pulls_end(struct volume *v);

/* --- for readers, any thread --- */
/* The leader's view that a linearizable read needs (ARCHITECTURE, section 7). The read may proceed once a majority
 * of `voters` has confirmed `term`, and `index` is applied (replication/reads/reads.h). */
struct volume_read {
    uint64_t term;
    uint64_t index;
    /* True if this node is the group's only server, so that no other voter needs to confirm its leadership. */
    bool alone;
    uint64_t configuration; /* Log index of the configuration in force, committed or not. */
    /* Monotonic time at which the leader's read lease expires, or 0 if there is no lease. Before that time, the
     * voters need not confirm the leadership. */
    uint64_t lease_ms;
    size_t n_voters;
    struct node_id voters[RAFT_SERVERS_MAX];
};
/* Fills `out` with a consistent snapshot of the Raft state that a linearizable read of `shard` needs. Returns false
 * if this node does not lead the shard, or may not serve reads yet. */
bool volume_read_begin(struct volume *v, struct shard_id shard, struct volume_read *out);
/* Returns the shard's applied index. The entries up to it are visible to transactions begun from now on. Returns 0
 * if this node has no open replica of the shard. */
uint64_t volume_applied(struct volume *v, struct shard_id shard);
/* Returns the latest term that this node has seen for the shard, even if that term is not durable yet. Leaders'
 * pings are answered with it. Returns 0 if the replica does not exist or has not started yet. */
uint64_t volume_term(struct volume *v, struct shard_id shard);
/* Returns the shard's leader as far as this node knows, or node 0 if it knows none. */
struct node_id volume_leader(struct volume *v, struct shard_id shard);
/* Returns true if this node leads the shard and its commit index covers everything that was ever committed. Then
 * sets *out_term to the current term, which callers use to detect a change of leadership. */
bool volume_leads(struct volume *v, struct shard_id shard, uint64_t *out_term);
/* Begins a read transaction that contains all commits to the rows of `shard`. It may lack recent commits of other
 * shards. Fails like kv_begin. */
MUST_CHECK enum err volume_snapshot(struct volume *v, struct shard_id shard, struct kv_txn **out);
/* Writes the 5-byte key prefix of the shard's state (replica number and 'S') to `out_prefix`. The functions of
 * log/body.h accept the same prefix. Returns ERR_NOTFOUND if this node has no open replica of the shard. */
MUST_CHECK enum err volume_state_prefix(struct volume *v, struct shard_id shard, uint8_t out_prefix[5]);
/* Returns the estimated space that this node's replica of `shard` uses, without its log and the mail bodies that
 * await deletion. Returns 0 if there is no such replica. After a restore, a replica copy or writes by an older
 * version, the rows are recounted in the background at a few gigabytes per second, and the result is too small until
 * that recount ends. */
uint64_t volume_replica_bytes(struct volume *v, struct shard_id shard);
/* Keeps all Raft logs from being trimmed until the monotonic time `until_ms`, unless space is short. The call takes
 * effect at the next volume_turn, and replaces any earlier call. */
void volume_logs_pin(struct volume *v, uint64_t until_ms);
struct volume_stats {
    uint64_t turns, commits, entries, body_bytes, full_refusals;
    uint64_t commit_us_total;
    bool above_watermark;
    uint64_t messages, messages_dropped; /* Numbers of messages from peers that were accepted and dropped. */
    uint64_t copy_bytes;                 /* Bytes sent in replica copies and backups. */
    uint64_t elections;                  /* Number of elections that this node began because it heard no leader. */
    uint64_t catch_up_bytes;             /* Bytes of log entries sent to followers that were behind. */
    /* Space used by the Raft logs and by mail bodies that await deletion. This space is freed when the store runs
     * short. */
    uint64_t log_bytes;
    /* Used space as a percentage of the store's capacity, not counting the configured reserve as capacity. The space
     * in `log_bytes` does not count as used. */
    uint32_t used_percent;
    /* True if the Raft logs are being trimmed to less than their configured length, because space is short. */
    bool logs_cut;
};
void volume_stats(const struct volume *v, struct volume_stats *out);

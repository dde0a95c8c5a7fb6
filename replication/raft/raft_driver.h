/* Wraps one Raft server of one group as a pure state machine: it does no I/O, and the caller passes in the time.
 * Only this folder uses the C raft library (0.22, through its raft_step() API).
 *
 * A group of one server calls these functions, in this order:
 *
 *   raft_driver_start     once the log and the term (raised by one, without a vote) are durable
 *   raft_driver_append    after new entries are durable, to hand them over and report them as persisted
 *   raft_driver_compact   after the transaction that trimmed the log is durable
 *
 * A group of several servers is driven by raft_driver_receive, raft_driver_timeout and raft_driver_submit. Each
 * fills a struct raft_driver_update with what must become durable and the messages to send. ARCHITECTURE, section
 * 6.3, says which messages may be sent before the commit. After the commit, the caller calls raft_driver_persisted.
 *
 * Guarantees: The driver keeps no pointer to its arguments after a call. It stores no commands or bodies, so the
 * caller must keep the entries.
 *
 * Threads: There are no locks, and nothing blocks. Only the volume's thread may use a driver.
 *
 * Failures: After ERR_NOT_LEADER from a submit, change or transfer, nothing has changed. ERR_CORRUPT means that a
 * configuration cannot be decoded, or that a peer's log contradicts what is committed here. After ERR_NOMEM or
 * ERR_CORRUPT from a step, the server's state is undefined: free the driver, and start a new one from the disk. */
#pragma once

#include "replication/log/entry.h"
#include "replication/raft/raft_configuration.h"

struct raft_driver;
struct repl_message;

/* The durable state from which a Raft server starts. */
struct raft_start {
    uint64_t now_ms;
    uint64_t term;
    uint64_t vote; /* The server voted for in `term`, or 0 if there is none. */
    /* Last index that the snapshot covers, or 0 if there is no snapshot and the log starts at 1. */
    uint64_t snapshot_index;
    uint64_t snapshot_term;
    /* Log index of `configuration`, which is in force at the snapshot. It is 0 if there is no snapshot. */
    uint64_t configuration_index;
    struct slice configuration;
    /* The log has the entries [log_first, log_last]. If it is empty, log_first is log_last + 1. */
    uint64_t log_first;
    uint64_t log_last;
    const struct log_range *ranges; /* Term ranges in ascending order, which cover the whole log. */
    size_t n_ranges;
    const struct log_change *changes; /* The log's configuration entries, in ascending order. */
    size_t n_changes;
    uint64_t applied;
    /* Last index of the log that this replica had before it was emptied, or 0. Candidates whose logs end earlier do
     * not get this server's vote (see struct repl_meta). */
    uint64_t floor_index;
    uint64_t floor_term;
};

struct raft_driver_config {
    struct node_id node;
    unsigned seed;
    unsigned election_ms;
    unsigned heartbeat_ms;
    /* Allowed clock drift for read leases (replication/raft/lease.h). 0 turns leases off. */
    unsigned lease_drift_percent;
};

MUST_CHECK enum err raft_driver_new(const struct raft_driver_config *cfg, struct raft_driver **out);
void raft_driver_free(struct raft_driver *d);

/* What the caller must write and send as the result of one Raft step. */
struct raft_driver_update {
    /* True if the term or vote changed, and must be written. Read them with raft_driver_term and raft_driver_vote. */
    bool hard_state;
    /* If not 0, the index of the first of `append_n` new entries. They replace any entries that the log had from
     * this index on. */
    uint64_t append_first;
    size_t append_n;
    bool barrier; /* True if the new entry is a barrier (an empty entry). */
    /* True if Raft has accepted a SNAPSHOT offer, so that the caller must fetch a replica copy. */
    bool snapshot;
    /* The messages to send, valid until the next call to the driver. The caller fills in `shard` and `from`. For an
     * APPEND, the caller also adds the `n_entries` entries that begin at index + 1. */
    const struct repl_message *messages;
    size_t n_messages;
};

/* Starts the server from the durable state `start`. A sole voter becomes leader at once. If the group has other
 * servers, *out may contain heartbeats to send. A configuration at or below start->applied counts as committed. */
MUST_CHECK enum err raft_driver_start(struct raft_driver *d, const struct raft_start *start,
                                      struct raft_driver_update *out);

/* --- a group of several servers --- */

/* Passes the received message `m` to Raft. For an APPEND, `entries` holds its m->n_entries decoded entries. */
MUST_CHECK enum err raft_driver_receive(struct raft_driver *d, uint64_t now_ms, const struct repl_message *m,
                                        const struct repl_entry *entries, struct raft_driver_update *out);
/* Returns the time at which raft_driver_timeout should next be called, on the same clock as `now_ms`. */
uint64_t raft_driver_deadline_ms(const struct raft_driver *d);
MUST_CHECK enum err raft_driver_timeout(struct raft_driver *d, uint64_t now_ms, struct raft_driver_update *out);
/* Reports that the connection from `peer` has closed. If `peer` is the leader, an early election (a failover) begins
 * soon, unless the leader is heard or reconnects first. The voters stand for election in the order of their ids,
 * rotated by `rotation`, which must be the same on all servers. */
void raft_driver_link_closed(struct raft_driver *d, uint64_t now_ms, struct node_id peer, uint32_t rotation);
/* Reports that `peer` has reconnected without having restarted. This cancels the early election that
 * raft_driver_link_closed scheduled. */
void raft_driver_link_resumed(struct raft_driver *d, struct node_id peer);
/* Returns the time of the next step of the early election that raft_driver_link_closed scheduled, or UINT64_MAX if
 * none is in progress. The caller must call raft_driver_timeout at exactly that time. */
uint64_t raft_driver_failover_ms(const struct raft_driver *d);
/* Appends `n` command or chunk entries of the current term to Raft's log. Returns ERR_NOT_LEADER if this server does
 * not lead, or is transferring its leadership. */
MUST_CHECK enum err raft_driver_submit(struct raft_driver *d, uint64_t now_ms, size_t n,
                                       struct raft_driver_update *out);
/* Appends a barrier, which is an empty entry of the current term. Returns ERR_NOT_LEADER if this server does not
 * lead, or is transferring its leadership. */
MUST_CHECK enum err raft_driver_barrier(struct raft_driver *d, uint64_t now_ms, struct raft_driver_update *out);
/* Returns true if this server leads but has no entry of its own term yet. A configuration change must wait for such
 * an entry. */
bool raft_driver_wants_barrier(struct raft_driver *d);
/* Appends an entry with the new `configuration`. Returns ERR_LOCKED if another change is in progress, or if no entry
 * of this leader's term is committed yet. In the second case, an earlier leader's unknown change could still be
 * committed, and the two changes could have disjoint majorities. */
MUST_CHECK enum err raft_driver_change(struct raft_driver *d, uint64_t now_ms, struct slice configuration,
                                       struct raft_driver_update *out);
/* Reports that the entries up to `index` are durable on this server. `index` must be above any index reported
 * before, and at most the last index. */
MUST_CHECK enum err raft_driver_persisted(struct raft_driver *d, uint64_t now_ms, uint64_t index,
                                          struct raft_driver_update *out);
/* Reports that the configuration entry at `index` has been applied, so that Raft treats it as committed. */
MUST_CHECK enum err raft_driver_configuration_applied(struct raft_driver *d, uint64_t now_ms, uint64_t index,
                                                      struct slice configuration);
/* Returns the time until which no other leader can be elected, on the same clock as `now_ms`
 * (replication/raft/lease.h). Returns 0 if this server holds no such lease. */
uint64_t raft_driver_lease_ms(const struct raft_driver *d);
/* Starts to transfer leadership to the voter `to`, or, if `to` is 0, to the most up-to-date voter. Returns
 * ERR_NOT_LEADER if this server does not lead, and ERR_NOTFOUND if there is no such voter. */
MUST_CHECK enum err raft_driver_transfer(struct raft_driver *d, uint64_t now_ms, struct node_id to,
                                         struct raft_driver_update *out);
/* Limits the number of unacknowledged entries in flight to each follower. The caller uses this to bound the bytes in
 * flight. */
void raft_driver_inflight_max(struct raft_driver *d, unsigned entries);
/* Returns the highest index that `server` is known to have replicated, or 0 if that is unknown or this server does
 * not lead. */
uint64_t raft_driver_match(const struct raft_driver *d, struct node_id server);
/* Returns the time at which `server` last answered this leader. If it has not answered during this leadership,
 * returns the time at which the leadership began. */
uint64_t raft_driver_answered_ms(const struct raft_driver *d, struct node_id server);

/* Returns the lowest index that an active follower still needs. Only followers that have answered since `since_ms`,
 * and that need no entry before `first`, count. Returns UINT64_MAX if there is no such follower, or if this server
 * does not lead. */
uint64_t raft_driver_wanted(const struct raft_driver *d, uint64_t since_ms, uint64_t first);
/* Returns true if this leader depends on a follower that is short of disk space, according to a report received
 * since `since_ms`. If `all` is true, any such follower counts. Otherwise the follower counts only if it is a voter,
 * and if no majority can be formed from the leader and the answering voters that have space. */
bool raft_driver_needs_full(const struct raft_driver *d, uint64_t since_ms, bool all);

/* Copies the servers of the configuration in force, committed or not, to `out`, and returns their number. */
size_t raft_driver_servers(const struct raft_driver *d, struct raft_server_info out[RAFT_SERVERS_MAX]);
/* Returns the log index of the configuration in force, committed or not. */
uint64_t raft_driver_configuration_index(const struct raft_driver *d);
/* Returns the log index of the configuration that is not yet known to be committed, or 0 if there is none. */
uint64_t raft_driver_change_index(const struct raft_driver *d);
static inline bool raft_driver_changing(const struct raft_driver *d)
{
    return raft_driver_change_index(d) != 0;
}

uint64_t raft_driver_vote(const struct raft_driver *d);
/* Returns the current leader as far as this server knows, or node 0 if it knows none. */
struct node_id raft_driver_leader(struct raft_driver *d);
/* Returns the milliseconds since this server last heard a leader, or `now_ms` if it has heard none since it started.
 * Returns 0 if it leads. */
uint64_t raft_driver_silent_ms(struct raft_driver *d, uint64_t now_ms);
/* Returns the time at which this server last heard a leader, or UINT64_MAX if it leads. */
uint64_t raft_driver_heard_ms(const struct raft_driver *d);
/* Returns true if this server leads and its commit index covers everything that was ever committed, so that it may
 * serve reads (ARCHITECTURE, section 7). That holds once an entry of its own term is committed, or if nothing was
 * uncommitted at its election. */
bool raft_driver_serves(struct raft_driver *d);

/* --- a group of one server --- */

/* Hands Raft `n` entries of the current term that are already durable, starting at index `first`, which must follow
 * the last entry. Only a leader that is the group's only server may call this. The entries are committed at once,
 * which is asserted. */
MUST_CHECK enum err raft_driver_append(struct raft_driver *d, uint64_t now_ms, uint64_t first, size_t n);
/* Reports that the entries up to `snapshot_index` have been deleted from the disk. `snapshot_index` must be below
 * the last index, and above the value in any earlier call. */
MUST_CHECK enum err raft_driver_compact(struct raft_driver *d, uint64_t now_ms, uint64_t snapshot_index,
                                        uint64_t snapshot_term, uint64_t configuration_index);

bool raft_driver_leads(struct raft_driver *d);
uint64_t raft_driver_term(const struct raft_driver *d);
uint64_t raft_driver_last_index(struct raft_driver *d);
uint64_t raft_driver_commit_index(const struct raft_driver *d);
/* Returns true if this server is the leader and the only server, and no configuration change is in progress. An
 * entry may then be appended and applied in one transaction (ARCHITECTURE, section 6.3). */
bool raft_driver_is_sole(struct raft_driver *d);

/* Defines the state that a group keeps in order to compare its replica with those on other servers, and to rebuild
 * the replica if it is damaged. volume_digest.c, volume_rebuild.c and volume_abstain.c do that work.
 *
 * The digest of a state is the sum of row_digest over its rows (log/row_checksum.h). It is saved in the replica's
 * usage row (log/usage.h), and is recomputed from the rows if that row is missing or out of date.
 *
 * Guarantees: Every write updates the digest, so the digest describes what the rows should be, even if the disk has
 * lost a write.
 *
 * Threads: The volume's thread owns these structs. Other threads read only the members that are marked as atomic.
 *
 * Failures: A replica whose digest differs from that of a majority of the voters stops, and is rebuilt. If no
 * majority agrees, the group is marked as disputed, and no replica is overwritten. */
#pragma once

#include "proto/base/list.h"
#include "replication/group/group.h"
#include "replication/log/kv_checked_run.h"
#include "replication/raft/raft_configuration.h"

/* Number of recent log entries after each of which the state digest (a checksum over all state rows) is remembered.
 * It is about twice the number of entries that can be uncommitted. */
#define GROUP_CHANGES 2048

/* A proposal that this leader has applied, but whose answer is withheld until a majority of the voters has reported
 * the same state checksum as the leader. The `result_n` bytes of the proposal's result follow the struct in memory. */
struct group_held {
    struct list list;
    struct proposal *proposal;
    uint64_t until_ms;
    size_t result_n;
    /* Number of other voters that must report the same state checksum as this leader before the proposal is
     * answered. */
    size_t needed;
    size_t n_confirmed;
    /* Ids of the `n_confirmed` voters that have reported the same state checksum as this leader. */
    uint64_t confirmed[RAFT_SERVERS_MAX / 2];
};

/* A leader's request for this replica's state digest (a checksum over all state rows) after the log entries in
 * (first, last]. The replica answers as it applies those entries. */
struct group_question {
    struct node_id from; /* The node that asked, or 0 if no request is pending. */
    uint64_t first;
    uint64_t last;
};

/* One round in which the leader compares the state digests (checksums over all state rows) of all replicas at the
 * log index `index`. */
struct group_round {
    uint64_t index;
    uint64_t began_ms; /* Time at which the round began, or 0 if no round has begun. */
    bool complete;     /* True if all servers have answered, and their state checksums are all equal. */
    size_t n;
    struct group_answer {
        struct node_id node;
        uint32_t digest;
        /* True if `node` has been told which state checksum the majority has, or does not need to be told. */
        bool is_told;
    } answers[RAFT_SERVERS_MAX];
};

struct group_rebuild {
    struct list list;      /* Link in volume_health_state.rebuilding, while a rebuild is wanted or in progress. */
    struct node_id source; /* The node to copy from, or 0 for any node with an undamaged replica. */
    /* True if the replica's state differs from the majority's, so that it must not run until it is rebuilt. */
    bool differs;
    /* True if an operator chose the node to copy from. The copy is then accepted even if its rows do not match that
     * node's state checksum. */
    bool is_ordered;
    /* Identifies the current request to the peers for an undamaged replica to copy from, so that answers to older
     * requests are ignored. */
    uint64_t id;
    /* Time since which the replica has been waiting for a peer from which it can be rebuilt. */
    uint64_t since_ms;
    uint64_t due_ms;
    /* Index of the last entry that this replica may have acknowledged and that can still be committed. The rebuilt
     * log must reach it. */
    uint64_t needed;
    uint64_t not_before_ms;
    /* Number of elements in the array `peers`, which lists the other servers that a stopped replica knows of or has
     * heard from. */
    size_t n_peers;
    struct node_id peers[RAFT_SERVERS_MAX];
};

/* The state of a replica that stays out of elections because the node's store was replaced by an older copy of
 * itself, and may have forgotten votes and entries (volume_abstain). */
struct group_abstention {
    /* Identifies the store rollback that this struct describes. It is a value of the counter
     * volume_health_state.rollbacks. */
    uint64_t rollbacks;
    uint64_t heard_ms;
    uint64_t term; /* Term of the leader that was heard last. */
    uint64_t ignores_until_ms;
    bool has_caught_up;
};

struct group_health {
    /* The store wrapper that checksums every row. If it is NULL, the store has no checksums, and the other members
     * are unused. */
    struct kv_checked *store;
    /* Atomic. The replica's health (enum volume_replica_health) for other threads to read. It does not reflect
     * individual rows in the store's damage list. */
    unsigned published;
    bool is_stopped; /* Atomic. True while the group is in GROUP_FAILED. */
    /* True if trimming the log and deleting unreferenced mail bodies are suspended, because they met a damaged row
     * that cannot be repaired. */
    bool cleanup_stopped;
    uint64_t trim_upto; /* The log must be trimmed up to this index, to remove a damaged entry. */

    /* The first flag says whether the previous write must be added to the state digest (a checksum over all state
     * rows). The second says whether it must also be added to the partial checksum that a running scrub has
     * computed. */
    bool write_is_counted;
    bool write_is_scrubbed;
    /* The running scrub has computed the checksum of the state's rows before this key. NULL if no scrub is computing
     * that checksum. */
    struct key_rest *scrub_at;

    /* Ring buffer that records how the state checksum changed over the recent log entries. It holds the value of
     * group_stats.changes after each entry, indexed by entry index modulo GROUP_CHANGES. */
    uint32_t *changes;
    uint64_t changes_from;

    /* Highest log index that is known to be committed from a leader's request for this replica's state checksum. */
    uint64_t told_commit;
    /* The leader's pending requests for this replica's state checksum. [0] belongs to a round that compares all
     * replicas, and [1] to proposals that the leader answers only once a majority has the same checksum. */
    struct group_question questions[2];
    /* True if a comparison has shown that a majority of the voters has the same state checksum as this replica. */
    bool compared;
    /* True if the disk has lost a write. The replica then reports a state checksum that no other replica has, so
     * that the next comparison causes it to be rebuilt. */
    bool has_lost_write;

    struct list held;
    size_t n_held;
    struct group_round round;
    unsigned rounds_undecided;
    bool disputed;

    struct group_rebuild rebuild;
    struct group_abstention abstention;
};

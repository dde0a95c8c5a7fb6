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

/* Number of recent entries for which the state's digest is remembered. It is about twice the number of entries that
 * can be uncommitted. */
#define GROUP_CHANGES 2048

/* A proposal that is applied on this node, but whose answer is withheld until a majority has reached the same state.
 * The `result_n` bytes of its result follow the struct in memory. */
struct group_held {
    struct list list;
    struct proposal *proposal;
    uint64_t until_ms;
    size_t result_n;
    size_t needed; /* Number of other voters that must confirm the same state. */
    size_t n_confirmed;
    uint64_t confirmed[RAFT_SERVERS_MAX / 2]; /* Ids of the `n_confirmed` voters that have confirmed it. */
};

/* A leader's request for this replica's digest after the entries in (first, last]. The replica answers as it applies
 * those entries. */
struct group_question {
    struct node_id from; /* The node that asked, or 0 if no request is pending. */
    uint64_t first;
    uint64_t last;
};

/* One round in which the leader compares the state digests of all replicas at the log index `index`. */
struct group_round {
    uint64_t index;
    uint64_t began_ms; /* Time at which the round began, or 0 if no round has begun. */
    bool complete;     /* True if all servers have answered with the same digest. */
    size_t n;
    struct group_answer {
        struct node_id node;
        uint32_t digest;
        bool is_told; /* True if this node has been sent the majority's digest, or does not need it. */
    } answers[RAFT_SERVERS_MAX];
};

struct group_rebuild {
    struct list list;      /* Link in volume_health_state.rebuilding, while a rebuild is wanted or in progress. */
    struct node_id source; /* The node to copy from, or 0 for any node with an undamaged replica. */
    /* True if the replica's state differs from the majority's, so that it must not run until it is rebuilt. */
    bool differs;
    /* True if an operator chose the source. The copy is then accepted even if its digest does not match. */
    bool is_ordered;
    uint64_t id;       /* Identifies the current request for a source, so that older answers are ignored. */
    uint64_t since_ms; /* Time since which the replica has been waiting for a source. */
    uint64_t due_ms;
    /* Index of the last entry that this replica may have acknowledged and that can still be committed. The rebuilt
     * log must reach it. */
    uint64_t needed;
    uint64_t not_before_ms;
    /* Number of `peers`: the other servers that a stopped replica knows of or has heard from. */
    size_t n_peers;
    struct node_id peers[RAFT_SERVERS_MAX];
};

/* The state of a replica that stays out of elections because its store was rolled back (volume_abstain). */
struct group_abstention {
    uint64_t rollbacks; /* The value of volume_health_state.rollbacks to which the other members apply. */
    uint64_t heard_ms;
    uint64_t term; /* Term of the leader that was heard last. */
    uint64_t ignores_until_ms;
    bool has_caught_up;
};

struct group_health {
    /* The volume's checked store. If it is NULL, the store has no checksums, and the other members are unused. */
    struct kv_checked *store;
    /* Atomic. The replica's enum volume_replica_health, not counting entries in the damage list. */
    unsigned published;
    bool is_stopped; /* Atomic. True while the group is in GROUP_FAILED. */
    /* True if trimming and purging are suspended because they met damage that cannot be repaired. */
    bool cleanup_stopped;
    uint64_t trim_upto; /* The log must be trimmed up to this index, to remove a damaged entry. */

    /* These two say whether the previous write's change must be added to the state's digest, and to the scrub's sum. */
    bool write_is_counted;
    bool write_is_scrubbed;
    /* The scrub has summed the state's rows before this key. NULL if no scrub is summing them. */
    struct key_rest *scrub_at;

    /* Ring of the values of group_stats.changes after each recent entry, indexed by entry index modulo
     * GROUP_CHANGES. */
    uint32_t *changes;
    uint64_t changes_from;

    uint64_t told_commit; /* Highest index that a leader's digest request has shown to be committed. */
    /* Pending digest requests: [0] for a comparison round, and [1] for answers that the leader is withholding. */
    struct group_question questions[2];
    bool compared; /* True if a comparison has shown that a majority has this replica's digest. */
    /* True if the disk has lost a write. The replica then reports a digest that no other replica has, so that it is
     * rebuilt. */
    bool has_lost_write;

    struct list held;
    size_t n_held;
    struct group_round round;
    unsigned rounds_undecided;
    bool disputed;

    struct group_rebuild rebuild;
    struct group_abstention abstention;
};

/* What a group keeps in order to compare its state with that of the other replicas, and to be rebuilt.
 *
 * The *digest* of a state is the sum of row_digest over its rows (log/row_checksum.h). Each write keeps it up, so it
 * says what the rows should be. It is stored, and counted when it is not, with the replica's bytes (log/usage.h). */
#pragma once

#include "proto/base/list.h"
#include "replication/group/group.h"
#include "replication/log/kv_checked_run.h"
#include "replication/raft/raft_configuration.h"

#define GROUP_CHANGES 2048 /* the digest is known of so many of the last entries: twice what can be uncommitted */

/* A proposal that is applied here, and whose answer waits until a majority has applied it alike. Its result follows. */
struct group_held {
    struct list list;
    struct proposal *proposal;
    uint64_t until_ms;
    size_t result_n;
    size_t needed; /* other voters that have to confirm it, */
    size_t n_confirmed;
    uint64_t confirmed[RAFT_SERVERS_MAX / 2]; /* and those that have */
};

/* A question about the entries behind `first`, up to `last`. It is answered as they are applied. */
struct group_question {
    struct node_id from; /* 0: there is none */
    uint64_t first;
    uint64_t last;
};

/* The leader compares all replicas at one index. */
struct group_round {
    uint64_t index;
    uint64_t began_ms; /* 0: there was none */
    bool complete;     /* all servers have the same digest */
    size_t n;
    struct group_answer {
        struct node_id node;
        uint32_t digest;
        bool is_told; /* what the majority has, or it needs not be */
    } answers[RAFT_SERVERS_MAX];
};

struct group_rebuild {
    struct list list;      /* in the volume's, while a rebuild is wanted or under way */
    struct node_id source; /* 0: any sound replica */
    bool differs;          /* its state is not the majority's: it must not run again */
    bool is_ordered;       /* an operator has chosen the source, whose rows are taken as they are */
    uint64_t id;           /* of the question for a source */
    uint64_t since_ms;     /* since when it has been without a copy */
    uint64_t due_ms;
    uint64_t needed; /* the last entry that this replica may have acknowledged, and that can be committed */
    uint64_t not_before_ms;
    size_t n_peers; /* of a stopped replica: who has sent something */
    struct node_id peers[RAFT_SERVERS_MAX];
};

/* After volume_abstain. */
struct group_abstention {
    uint64_t rollbacks; /* the volume's count, to which the rest belongs */
    uint64_t heard_ms;
    uint64_t term; /* of the last leader that was heard */
    uint64_t ignores_until_ms;
    bool has_caught_up;
};

struct group_health {
    struct kv_checked *store; /* NULL: the store is another kind, and nothing here is used */
    unsigned published;       /* atomic: enum volume_replica_health, but for what the damage list says */
    bool is_stopped;          /* atomic */
    bool cleanup_stopped;     /* it meets damage that stays */
    uint64_t trim_upto;       /* a damaged entry, which is to leave the log */

    /* Where the last write's change of the digest belongs. */
    bool write_is_counted;
    bool write_is_scrubbed;
    struct key_rest *scrub_at; /* the scrub has added up the rows before this key; NULL: there is none */

    uint32_t *changes; /* group_stats.changes after each of the last entries, by index */
    uint64_t changes_from;

    uint64_t told_commit;               /* what a question has shown to be committed */
    struct group_question questions[2]; /* of a round, and for held answers */
    bool compared;                      /* a majority had this replica's digest */
    bool has_lost_write;                /* so it has a digest that no other replica has */

    struct list held;
    size_t n_held;
    struct group_round round;
    unsigned rounds_undecided;
    bool disputed;

    struct group_rebuild rebuild;
    struct group_abstention abstention;
};

/* Declares the internals of linearizable reads (reads.h). reads.c has the public functions, reads_round.c runs the
 * rounds of pings to other nodes, and both pass each read's outcome to reads_outcome.c.
 *
 * Guarantees: At most ROUNDS_MAX rounds are open at a time. The functions here never make a callback; they queue
 * completed reads and outgoing frames in a struct reads_out, which the caller processes after unlocking.
 *
 * Threads: Any thread may call these functions, with repl_reads.lock held. The exception is reads_is_applied, which
 * needs no lock.
 *
 * Failures: No function returns an error. If memory for a round or a frame is short, the reads keep waiting, and a
 * later call retries until their deadline. */
#pragma once

#include <pthread.h>

#include "replication/reads/reads.h"
#include "replication/reads/reads_frame.h"

#define ROUNDS_MAX 8
#define ROUND_PEERS_MAX 64 /* Maximum number of nodes that one round pings. */
#define ROUND_NEXT_MS 20   /* Longest time that a new round of pings waits for the previous round's answers. */
#define ROUND_AGAIN_MS 100
/* For this many milliseconds after a round of pings to all voters, further rounds ping only the nodes that answered
 * first. */
#define FASTEST_KEEP_MS 1000
/* A round that has pinged only the fastest voters waits this long for their answers before it pings the others. */
#define FASTEST_WAIT_MS 10
/* If all ROUNDS_MAX rounds of pings are still waiting for answers, the oldest is abandoned once it is this old, and
 * its reads join a new round. */
#define ROUND_FOLD_MS 250

/* The check, within one round of pings, that this node still leads one shard. It is shared by all reads with the
 * same shard, term and configuration. */
struct reads_vote {
    struct shard_id shard;
    bool open;         /* True while the check is still waiting for a majority. */
    uint16_t answered; /* Bit i is set if at.voters[i] has confirmed the leadership. */
    /* The Raft state that was noted for the first read. All reads in the list `reads` have the same term,
     * configuration and voters. */
    struct volume_read at;
    struct list reads;
};

struct reads_round {
    uint64_t number; /* The round's number, or 0 if this slot is unused. */
    uint64_t sent_ms;
    uint64_t again_ms;
    /* The round's leadership checks, in the order of the rows in its pings. The array is fixed until the round ends. */
    struct reads_vote *votes;
    size_t n_votes;
    size_t n_open;
    struct node_id peers[ROUND_PEERS_MAX];
    size_t n_peers;
};

/* A frame that will be sent after the lock has been released. */
struct reads_outgoing {
    struct list node;
    struct node_id to;
    size_t n;
    uint8_t bytes[];
};

/* The completed reads and outgoing frames whose callbacks run after the lock has been released. */
struct reads_out {
    struct list done;
    struct list outgoing;
};

struct repl_reads {
    struct repl_reads_config cfg;
    pthread_mutex_t lock;
    /* Signalled when `n_flushing`, the number of threads that are running callbacks, drops to 0. */
    pthread_cond_t quiet;
    size_t n_flushing;
    bool stopped;
    struct list waiting; /* Reads that wait for the next round of pings. */
    size_t n_waiting;
    /* Reads for which a majority has confirmed this node's leadership, but whose log index is not applied yet. */
    struct list applying;
    size_t n_reads;       /* Total number of reads in progress. */
    uint64_t deadline_ms; /* No read in progress has an earlier deadline than this. */
    uint64_t last_number;
    /* The most recent round of pings while it is still waiting for answers, otherwise NULL. */
    struct reads_round *last;
    struct reads_round rounds[ROUNDS_MAX];
    /* The nodes that were the first to answer a round of pings, and whose answers were enough for a majority. */
    struct node_id fastest[ROUND_PEERS_MAX];
    size_t n_fastest;
    uint64_t fastest_until_ms;
};

/* --- reads_outcome.c --- */
/* Queues `read` for the next round of pings. */
void reads_wait(struct repl_reads *r, struct repl_read *read);
void reads_finish(struct repl_reads *r, struct repl_read *read, enum err status, struct reads_out *out);
bool reads_is_applied(struct repl_reads *r, const struct repl_read *read);
/* Completes `read` with OK if its log index is applied, and otherwise queues it until that index is applied. This
 * node's leadership must already be confirmed for the read. */
void reads_await_applied(struct repl_reads *r, struct repl_read *read, struct reads_out *out);
/* Continues `read` after a majority has answered. The read fails if this node no longer leads, starts over if the
 * term or configuration has changed, and otherwise waits for its index to be applied. */
void reads_confirmed(struct repl_reads *r, struct repl_read *read, struct reads_out *out);

/* --- reads_round.c --- */
/* Starts a round of pings for the waiting reads, unless the previous round is still waiting for answers and is
 * younger than ROUND_NEXT_MS. */
void reads_round_start(struct repl_reads *r, uint64_t now_ms, struct reads_out *out);
void reads_round_pong(struct repl_reads *r, struct node_id from, const struct reads_frame *f, struct reads_out *out);
/* Resends the pings of overdue rounds to the nodes that have not answered. */
void reads_round_again(struct repl_reads *r, uint64_t now_ms, struct reads_out *out);
/* Closes the leadership checks that no read waits for any more, and frees the rounds that have no open check left. */
void reads_round_sweep(struct repl_reads *r);
void reads_round_free(struct repl_reads *r, struct reads_round *round);

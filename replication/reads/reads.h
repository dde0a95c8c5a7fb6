/* Implements linearizable reads (ARCHITECTURE, section 7). The leader notes its commit index, asks a majority
 * whether it still leads, and waits until that index is applied. All waiting reads share one round of pings, with
 * one frame per node for all shards. A new read joins the next round, which starts when the previous round is
 * answered, or after 20 ms. A leader that holds a lease (lease.h) skips the round.
 *
 * Guarantees: After a read completes with OK, a new snapshot contains every write that was acknowledged before the
 * read began. It is enough that a majority of the voters in the leader's configuration answers a ping sent after the
 * read began, each with a published term that is not above the leader's:
 *
 *  - If the read had to see a write that this leader has not committed, a leader of a higher term would have
 *    acknowledged it before the read began. The first such leader was elected by a majority. Each member of that
 *    majority published the new term as soon as it adopted it, and so before it sent its vote (group_publish runs
 *    before Raft's messages are sent, and votes wait for the commit). After a crash, a node publishes nothing until
 *    it has loaded its durable state, and a term of 0 does not count as an answer.
 *  - The two majorities share a node, because their configurations are equal or consecutive: a leader begins a
 *    change only when the previous change is committed, and publishes a new configuration before it sends it. The
 *    shared node would have answered with the higher term. If the leader is a voter, it counts as an answer too,
 *    because its own term is checked after the read began.
 *  - An answer counts only for the round that it names, and round numbers are unique within one run of the process.
 *    So late, repeated or reordered frames, including those from before a restart, cannot confirm another round.
 *
 * Once a majority has answered, the term and configuration are checked again. If either has changed, the read starts
 * over.
 *
 * Threads: Any thread may call these functions. There is one mutex, which is never held during a callback. The
 * callbacks `send` and `done` may run within any call, and `done` may call repl_reads_begin. Only repl_reads_stop
 * and repl_reads_free wait for other threads. A round holds at most 4,096 pairs of shard and term. The caller owns
 * the reads, and must bound their number.
 *
 * Failures: A read fails with ERR_NOT_LEADER if this node does not lead the shard, and with ERR_UNAVAILABLE at its
 * deadline or at shutdown. Unanswered pings are resent after 100 ms, and malformed frames are dropped. */
#pragma once

#include "proto/base/list.h"
#include "replication/volume.h"

struct repl_reads;

/* A request for one linearizable read. The caller owns it, and must keep it valid until `done` is called, which
 * happens exactly once. */
struct repl_read {
    struct list node; /* Private list link. */
    struct shard_id shard;
    /* Time at which the read fails with ERR_UNAVAILABLE, on the same clock as `now_ms`. */
    uint64_t deadline_ms;
    struct volume_read at; /* Set by the module: the term, commit index and voters noted for this read. */
    enum err status;       /* Private: the status that will be passed to `done`. */
    /* Called with the outcome. OK means that this node led the shard after the read began and has applied at.index,
     * so a snapshot opened from now on contains every write acknowledged before the read. ERR_NOT_LEADER means that
     * this node does not lead the shard. ERR_UNAVAILABLE means that the deadline has passed or the node is stopping. */
    void (*done)(struct repl_read *r, enum err status);
    void *user;
};

struct repl_reads_config {
    struct volume *volume; /* The volume, which must stay open until repl_reads_free. */
    struct node_id self;
    /* A random id for this run of the process, so that answers to pings from before a restart are ignored. */
    uint64_t life;
    void *ctx;
    /* Sends `frame` to node `to`. It must copy or drop the frame, and must not block. */
    void (*send)(void *ctx, struct node_id to, struct slice frame);
};

/* Creates the read coordinator for one volume. Returns ERR_NOMEM if there is not enough memory. */
MUST_CHECK enum err repl_reads_new(const struct repl_reads_config *cfg, struct repl_reads **out);
/* Completes all waiting reads with ERR_UNAVAILABLE, and likewise any later read that would have to wait. Returns
 * once no other thread is still running callbacks for queued reads or rounds. It must not be called from `done`. */
void repl_reads_stop(struct repl_reads *reads);
/* Stops and frees `reads`, which may be NULL. No other call may be in progress or follow. */
void repl_reads_free(struct repl_reads *reads);

/* Begins the read `r`. `now_ms` must be taken after the client's request arrived. r->done may be called before this
 * returns, as is usual for a group of one server or under a lease. */
void repl_reads_begin(struct repl_reads *reads, struct repl_read *r, uint64_t now_ms);
/* Answers the ping `frame`, by which the leader `from` checks that it still leads. The answer uses the terms from
 * volume_term, so it does not wait for the thread that drives Raft. */
void repl_reads_ping(struct repl_reads *reads, struct node_id from, struct slice frame);
/* Handles `frame`, the answer of node `from` to a ping. A malformed or unexpected frame is dropped. */
void repl_reads_pong(struct repl_reads *reads, struct node_id from, struct slice frame, uint64_t now_ms);
/* Expires deadlines, resends unanswered pings after 100 ms, starts new rounds of pings, and completes reads whose
 * index has been applied. It must also be called after each volume_turn. Returns the milliseconds until the next
 * call is due, or UINT64_MAX if no read is waiting. */
uint64_t repl_reads_tick(struct repl_reads *reads, uint64_t now_ms);

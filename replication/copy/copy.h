/* The state of a replica copied into an empty one, while the source goes on (ARCHITECTURE, section 8, copy-then-patch):
 * catch-up past the log, and backups, which pull by volume_pull instead of messages and are otherwise served alike.
 *
 * The receiver pulls: COPY_PULL says up to which batch it has everything durable, and how many more it takes. The
 * source answers with rows of bodies, pieces and state in key order (short reads between the volume's turns), and then
 * with the bodies of the entries that it has applied since. It tracks which other keys are written behind its cursor
 * (kv_tracker), and sends those again. The batch that takes all that remains is the last, and has the index at which
 * all of it is the state. What is lost is pulled again. When the source dies, or has to track too many keys, the copy
 * ends. The next one, from whichever server, goes on from the receiver's rows (copy_ranges.h).
 *
 * A node sends few copies at a time, round robin by batch, and of all together no more than copy_bytes_per_s
 * (copy_rate.h). A receiver whose copy has to wait, and that pulls again, gets COPY_ROWS without rows that repeats its
 * sequence.
 *
 * The receiver writes under a new replica number, which is garbage (log/replicas.h) until the last batch: the commit
 * that holds it makes it the shard's replica and the old one garbage. raft then starts again from the disk. Garbage is
 * deleted in bounded steps (volume_garbage.c), but not the rows that another copy may go on from (group.partial).
 *
 * The last batch has the digest of the source's state (group_health.h), and the receiver adds up the rows that it
 * writes. If they differ, the source's disk has lost a write, and the copy is refused. The receiver also counts the
 * rows' bytes (log/usage.h), so that it need not read the new replica again.
 *
 * Everything here runs on the volume's thread. */
#pragma once

#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "replication/copy/copy_rate.h"
#include "replication/copy/pull.h"
#include "replication/group/group_run.h"
#include "replication/raft/message.h"

/* What copies use of the volume that they run in. */
struct copy_host {
    void *ctx;
    /* Sends a message over the connection for bulk. ERR_NOMEM. */
    enum err (*send)(void *ctx, const struct repl_message *m);
    /* The read transaction of this turn, begun if there is none. */
    enum err (*reader)(void *ctx, struct kv_txn **out);
    const struct repl_prefetcher *prefetcher;
    struct clock *clock;
    struct rng *rng;
};

/* --- the receiver (copy_in.c) --- */

/* raft wants a snapshot; from: who offered it. An earlier copy ends. ERR_NOMEM: raft waits for a snapshot that will not
 * come, so the group has to start again. */
MUST_CHECK enum err copy_in_begin(const struct copy_host *h, struct group *g, struct node_id from, uint64_t now_ms);
enum copy_in_outcome {
    COPY_IN_GOES_ON,
    COPY_IN_LOST,   /* its source has lost it, or is gone: begin another one, at copy_in_source */
    COPY_IN_FAILED, /* the group has to start again, which ends it */
};
/* A COPY_ROWS. */
MUST_CHECK enum copy_in_outcome copy_in_received(struct group *g, const struct repl_message *m,
                                                 struct repl_received *received, uint64_t now_ms);
/* Pulls again what is late. */
MUST_CHECK enum copy_in_outcome copy_in_tick(const struct copy_host *h, struct group *g, uint64_t now_ms);
/* After a dry run: the batches that have waited for it go into the next transaction. */
void copy_in_admit(struct group *g);
/* Whether a pull has waited for its dry run, and the next tick will send it. */
bool copy_in_may_pull(const struct group *g);
/* The leader, or this copy's source if none is known. */
struct node_id copy_in_source(const struct group *g);
/* Whether the last batch is among those that wait. */
bool copy_in_has_last(const struct group *g);
/* Bytes that this copy has brought. */
uint64_t copy_in_bytes(const struct group *g);
/* Writes the batches that wait (group.copied). The first time it takes the number *next_replica for the new replica. */
MUST_CHECK enum err copy_in_write(struct group *g, struct kv_txn *t, uint32_t *next_replica);
/* Wraps t for further writes to the new replica in the same transaction, so that their bytes are counted too. */
struct kv_txn *copy_in_counted(struct group *g, struct kv_tracker *tracker, struct kv_txn *t);
/* The transaction is durable. True: the group has another replica now and must start again. */
MUST_CHECK bool copy_in_written(const struct copy_host *h, struct group *g, uint64_t now_ms);
/* After copy_in_written: whether the copy has ended with other rows than its source should have. */
bool copy_in_is_refused(const struct group *g, struct node_id *out_source);
void copy_in_aborted(struct group *g);
void copy_in_drop(struct group *g);
/* Number of the replica that is being written; 0: none. */
uint32_t copy_in_replica(const struct group *g);

/* --- the source (copy_out.c) --- */

/* The copies that a node is the source of, of all groups. */
struct copy_scheduler {
    struct copy_host host;
    struct copy_rate rate;
    struct list ready;   /* begun, and the receiver has pulled; the first is served next */
    struct list waiting; /* not begun: enough others are sending */
    struct list stalled; /* wait for their pages, or have met damage and try again a moment later */
    struct list backups; /* the copies for backups, in whatever state */
    unsigned sending;
    bool sends_digests;  /* no receiver is an older program */
    uint64_t sent_bytes; /* atomic */
};
void copy_scheduler_init(struct copy_scheduler *t, const struct copy_host *h, uint64_t bytes_per_s);

/* A COPY_PULL. */
void copy_out_pulled(struct copy_scheduler *t, struct group *g, const struct repl_message *m, uint64_t now_ms);
/* Ends copies that have arrived, or whose receiver is silent. */
void copy_out_tick(struct group *g, uint64_t now_ms);
/* Sends what receivers have pulled and the rate allows. */
void copy_out_serve(struct copy_scheduler *t, uint64_t now_ms);
/* Until it has something to send by itself; UINT64_MAX: not before a receiver pulls. */
uint64_t copy_out_wait_ms(const struct copy_scheduler *t, uint64_t now_ms);
void copy_out_drop(struct group *g);
/* The group's transaction writes one of its keys. */
void copy_out_wrote(struct group *g, struct slice key);

/* A backup pulls (volume_pull). */
void copy_out_asked(struct copy_scheduler *t, struct group *g, struct volume_pull *p, uint64_t now_ms);
/* Ends the copies of backups that do not pull any more. */
void copy_out_backups_tick(struct copy_scheduler *t, uint64_t now_ms);
void copy_out_backups_end(struct copy_scheduler *t);

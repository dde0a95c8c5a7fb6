/* Copies the state of a replica into a new replica on another server, while the source keeps serving (ARCHITECTURE,
 * section 8, copy-then-patch). This is how a follower catches up when the entries that it needs have been trimmed.
 * Backups are served in the same way, but request their batches with volume_pull instead of messages.
 *
 * The receiver drives the copy. Each COPY_PULL says up to which batch everything is durable, and how many more
 * batches the receiver accepts. The source walks through the rows of the mail bodies and of the state in key order,
 * in short read transactions, and then sends the bodies of the entries that it has applied since. It tracks the keys
 * that are written behind its cursor (kv_tracker), and sends those rows again. The last batch names the log index to
 * which the copied state corresponds. It also carries the source's state digest, a checksum over all state rows
 * (group_health.h). The receiver sums the digest and the sizes (log/usage.h) of the rows as it writes them, so that
 * it need not read the new replica again.
 *
 * Guarantees: The receiver writes under a new replica number, which is marked as garbage (log/replicas.h). The
 * commit of the last batch atomically makes it the shard's replica and marks the old replica as garbage, and Raft
 * then restarts from the disk. Garbage is deleted in bounded steps (volume_garbage.c), except for rows from which
 * another copy may resume (group.partial). A node sends only a few copies at a time, alternating batch by batch, and
 * at most copy_bytes_per_s in total (copy_rate.h). A receiver whose copy is queued, and that pulls again, gets an
 * empty COPY_ROWS that repeats its sequence number.
 *
 * Threads: All functions run on the volume's thread.
 *
 * Failures: A lost batch is pulled again. If the source dies or has to track too many keys, the copy ends, and the
 * next copy, from any server, resumes from the receiver's rows (copy_ranges.h). If the two digests differ, the
 * source's disk has lost a write, and the receiver refuses the copy. */
#pragma once

#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "replication/copy/copy_rate.h"
#include "replication/copy/pull.h"
#include "replication/group/group_run.h"
#include "replication/raft/message.h"

/* The services that a replica copy (the transfer of a shard's state to another server) needs from the struct volume
 * in which it runs. */
struct copy_host {
    void *ctx;
    /* Sends `m` over the connection for bulk data. Returns ERR_NOMEM if there is not enough memory. */
    enum err (*send)(void *ctx, const struct repl_message *m);
    /* Returns the read transaction that is shared during the current iteration of the volume's thread, and begins
     * that transaction if necessary. */
    enum err (*reader)(void *ctx, struct kv_txn **out);
    const struct repl_prefetcher *prefetcher;
    struct clock *clock;
    struct rng *rng;
};

/* --- the receiver (copy_in.c) --- */

/* Starts to receive a replica copy from node `from`, which has offered Raft a snapshot. Any earlier copy into `g`
 * ends. Returns ERR_NOMEM if there is not enough memory; the caller must then restart the group, because Raft would
 * wait for a snapshot that never comes. */
MUST_CHECK enum err copy_in_begin(const struct copy_host *h, struct group *g, struct node_id from, uint64_t now_ms);
enum copy_in_outcome {
    COPY_IN_GOES_ON,
    /* The source has forgotten the copy or is gone. The caller must begin a new copy from copy_in_source. */
    COPY_IN_LOST,
    COPY_IN_FAILED, /* The copy has failed. The caller must restart the group, which ends the copy. */
};
/* Handles the COPY_ROWS message `m`, which carries a batch of rows. If that batch is the next one expected, queues
 * it for a write transaction and takes a reference to `received`. */
MUST_CHECK enum copy_in_outcome copy_in_received(struct group *g, const struct repl_message *m,
                                                 struct repl_received *received, uint64_t now_ms);
/* Runs the timers of an incoming replica copy: repeats the request for a batch that is overdue, and gives up on a
 * source node that makes no progress. */
MUST_CHECK enum copy_in_outcome copy_in_tick(const struct copy_host *h, struct group *g, uint64_t now_ms);
/* Queues for the next transaction the received batches whose pages have now been prefetched. Call it after a
 * prefetch job has ended. */
void copy_in_admit(struct group *g);
/* Returns true if the receiver's next request for batches was waiting for pages to be prefetched, and the next
 * copy_in_tick will send that request. */
bool copy_in_may_pull(const struct group *g);
/* Returns the node from which a new copy should be pulled: the leader if one is known, otherwise the current copy's
 * source. */
struct node_id copy_in_source(const struct group *g);
/* Returns true if the copy's last batch is among the batches queued for the next transaction. */
bool copy_in_has_last(const struct group *g);
/* Returns the number of bytes of rows that the current copy has received. */
uint64_t copy_in_bytes(const struct group *g);
/* Writes in `t` the received batches that are queued (their number is g->copied). If the incoming copy has no
 * replica number yet, assigns it *next_replica and increments *next_replica. With the last batch, also makes the new
 * replica the shard's current replica. */
MUST_CHECK enum err copy_in_write(struct group *g, struct kv_txn *t, uint32_t *next_replica);
/* Returns a wrapper of `t` for further writes to the replica that the incoming copy is filling. Rows written through
 * the wrapper are included in that replica's size. */
struct kv_txn *copy_in_counted(struct group *g, struct kv_tracker *tracker, struct kv_txn *t);
/* Tells the receiver that the transaction of copy_in_write is durable, and pulls more batches. Returns true if the
 * copy is complete; the group then has a new replica, and the caller must restart it. */
MUST_CHECK bool copy_in_written(const struct copy_host *h, struct group *g, uint64_t now_ms);
/* Returns true if the incoming copy was refused because its rows do not match the state digest (a checksum over all
 * state rows) that the source sent. Then sets *out_source to the source node. Call it after copy_in_written. */
bool copy_in_is_refused(const struct group *g, struct node_id *out_source);
/* Tells the receiver that the transaction of copy_in_write was aborted. The batches stay queued. */
void copy_in_aborted(struct group *g);
/* Ends the group's incoming copy, if it has one, and releases the queued batches. */
void copy_in_drop(struct group *g);
/* Returns the number of the replica that the incoming copy is writing, or 0 if there is none. */
uint32_t copy_in_replica(const struct group *g);

/* --- the source (copy_out.c) --- */

/* Schedules the replica copies that this node sends, for all of its groups. */
struct copy_scheduler {
    struct copy_host host;
    struct copy_rate rate;
    struct list ready;   /* Started copies whose receiver has asked for more. The first is served next. */
    struct list waiting; /* Copies that have not started because too many others are being sent. */
    /* Copies that wait for their pages to be prefetched, or that have read a damaged row and will retry shortly. */
    struct list stalled;
    struct list backups; /* All copies that are being sent to backups, whether ready, waiting or stalled. */
    unsigned sending;
    /* True if a copy's last batch may include the state digest (a checksum over all state rows), because no receiver
     * runs an older version of the program. */
    bool sends_digests;
    uint64_t sent_bytes; /* Atomic. Total bytes of rows sent. */
};
void copy_scheduler_init(struct copy_scheduler *t, const struct copy_host *h, uint64_t bytes_per_s);

/* Handles the COPY_PULL message `m`: starts a copy, or records the receiver's progress and schedules its next
 * batches. */
void copy_out_pulled(struct copy_scheduler *t, struct group *g, const struct repl_message *m, uint64_t now_ms);
/* Ends each outgoing replica copy of `g` whose receiver has caught up or has stopped answering. Also ends a copy if
 * too many of the rows that it has already sent have changed since. */
void copy_out_tick(struct group *g, uint64_t now_ms);
/* Sends the batches that receivers have asked for, as far as the rate limit allows. */
void copy_out_serve(struct copy_scheduler *t, uint64_t now_ms);
/* Returns the milliseconds until the scheduler can next send a batch or has other work, or UINT64_MAX if it has no
 * work until a receiver requests more batches. */
uint64_t copy_out_wait_ms(const struct copy_scheduler *t, uint64_t now_ms);
/* Ends all outgoing copies of `g`. */
void copy_out_drop(struct group *g);
/* Records that the group's transaction writes `key`, so that outgoing copies which have already passed that key send
 * its row again. */
void copy_out_wrote(struct group *g, struct slice key);

/* Handles a backup's request `p` for its next batch of rows (volume_pull). p->done is called now or during a later
 * call of volume_turn. */
void copy_out_asked(struct copy_scheduler *t, struct group *g, struct volume_pull *p, uint64_t now_ms);
/* Ends each outgoing replica copy whose receiver is a backup that has stopped requesting batches. */
void copy_out_backups_tick(struct copy_scheduler *t, uint64_t now_ms);
/* Ends all replica copies that are being sent to backups, and completes the backups' pending requests with
 * ERR_SHUTDOWN. */
void copy_out_backups_end(struct copy_scheduler *t);

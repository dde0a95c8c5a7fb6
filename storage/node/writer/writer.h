/* This module runs the writer thread, which owns the volume and makes the store's changes. In each iteration, called
 * a turn, the thread passes all queued proposals and Raft messages to volume_turn. It then publishes change hints,
 * refreshes the node table, and manages the Raft groups that this node leads. Whatever arrives while a turn is
 * committing forms the next turn's batch, which gives group commit.
 *
 * Guarantees: A proposal completes with OK only after its entry is durable and applied. Writes of one account keep
 * their order as write_queue.h describes. writer_stop returns only after every submitted write has completed.
 *
 * Threads: The pb-writer thread runs the callbacks in struct writer_events and in each proposal, and they must not
 * block. Any thread may submit work without waiting for the writer. writer_hand_over and writer_stop block.
 *
 * Failures: Errors are reported to each proposal's `done` callback. ERR_UNAVAILABLE means that leadership was lost
 * and the outcome is unknown, so the caller must retry with the same request id. */
#pragma once

#include "storage/node/cluster/cluster.h"
#include "storage/node/writer/prefetcher.h"

struct queue_event;
struct rpc_server;
struct writer;

/* Callbacks that the writer thread invokes. They must not block. */
struct writer_events {
    void *ctx;
    /* Called after each volume_turn. Returns the number of milliseconds until it should be called again. */
    uint64_t (*turned)(void *ctx, uint64_t now_ms);
    /* Called when this node has become the leader of `shard`. */
    void (*leads)(void *ctx, struct shard_id shard);
    /* Called after a volume_turn whose committed entries changed the shard's outgoing mail queue. */
    void (*queue_changed)(void *ctx, struct shard_id shard, const struct queue_event *events, size_t n);
    /* Called during volume_turn, on leaders and followers, while an entry that affects `account` is being applied.
     * deleted_email is the number of an email that the entry deletes, or 0 (see storage_fsm_config). */
    void (*touched)(void *ctx, struct shard_id shard, struct account_id account, uint64_t deleted_email);
};

/* Creates the writer and opens the replicas, but does not start the thread. Creating, starting, stopping and freeing
 * are separate steps, because other components use the writer before its thread runs and after it has ended. */
MUST_CHECK enum err writer_new(const struct node_common *n, const struct cluster *c, uint64_t dedupe_ms,
                               const struct writer_events *on, struct writer **out);
/* Starts the writer thread. It publishes notifications of changed accounts to the subscribers of the server
 * hints_to. */
MUST_CHECK enum err writer_start(struct writer *w, struct rpc_server *hints_to);
/* Transfers the leadership of all shards to other nodes, and waits at most 2 s for that. The writer also gives up
 * any leadership that it gains later. */
void writer_hand_over(struct writer *w);
/* Transfers leadership, completes all pending writes, and joins the thread. `w` may be NULL. */
void writer_stop(struct writer *w);
/* Frees the writer, and drops any received messages that it has not processed. No more messages may arrive from
 * other nodes. Call it before volume_close. */
void writer_free(struct writer *w);

/* --- Any thread may call the following functions. --- */

/* Queues a write. The proposal's `done` callback must call writer_answered. Writes for one account in one shard keep
 * their order, except that bulk writes (such as STORE, EXPUNGE and COPY) and other writes may overtake each other
 * (write_queue.h). */
void writer_submit(struct writer *w, struct account_write *write);
/* Records that one submitted write has completed. writer_stop waits until this was called for every write. */
void writer_answered(struct writer *w);
/* Queues a replication message from another node. The writer calls r->release when it no longer needs the message. */
void writer_receive(struct writer *w, struct repl_received *r);
/* Queues a backup's request for the next batch of a shard's rows. Returns ERR_SHUTDOWN if the writer has stopped, in
 * which case p->done is not called. */
MUST_CHECK enum err writer_pull(struct writer *w, struct volume_pull *p);
/* Stores in *out the shard's Raft status as of at most a second ago. Sets *out_settled to whether the Raft group is
 * placed as the node table specifies and all its servers have caught up. Returns false if this node does not lead
 * the shard. */
bool writer_group(struct writer *w, struct shard_id shard, struct volume_status *out, bool *out_settled);
/* Passed as the `generation` argument of writer_planner_rests while the planner still has replica moves to make. */
#define WRITER_PLANNER_BUSY UINT64_MAX
/* Records that this node's planner has no replica moves to make for the version `generation` of the node table
 * (node_table_generation). */
void writer_planner_rests(struct writer *w, uint64_t generation);
/* Returns true until the planner has reported that the current version of the node table requires no replica moves.
 * While it returns true, the directory shard's Raft group is not reported as having reached its intended placement.
 * Always returns false on a single node, and if the cluster's feature level is below LEVEL_PLANS. */
bool writer_planning(struct writer *w);

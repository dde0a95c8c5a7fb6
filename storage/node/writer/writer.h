/* The volume's thread. It takes what came for the volume, runs a turn, and sees to what follows from it: change hints,
 * the node table, the groups of the shards that the node leads. What arrives while a turn commits is the next turn's
 * batch: that is the group commit. */
#pragma once

#include "storage/node/cluster/cluster.h"
#include "storage/node/writer/prefetcher.h"

struct queue_event;
struct rpc_server;
struct writer;

/* What the thread tells others, between turns: they must not block. */
struct writer_events {
    void *ctx;
    /* A turn has ended. Returns milliseconds until it wants to be called again. */
    uint64_t (*turned)(void *ctx, uint64_t now_ms);
    /* The node has come to lead a shard. */
    void (*leads)(void *ctx, struct shard_id shard);
    /* The turn that ends has changed a shard's queue. */
    void (*queue_changed)(void *ctx, struct shard_id shard, const struct queue_event *events, size_t n);
    /* An entry about the account is being applied, on a leader or a follower. This comes within a turn. See
     * storage_fsm_config for deleted_email. */
    void (*touched)(void *ctx, struct shard_id shard, struct account_id account, uint64_t deleted_email);
};

/* A life in four steps, because others reach it before its thread runs and after that has ended. writer_new opens the
 * replicas. */
MUST_CHECK enum err writer_new(const struct node_common *n, const struct cluster *c, uint64_t dedupe_ms,
                               const struct writer_events *on, struct writer **out);
/* Change hints go to the server's subscribers. */
MUST_CHECK enum err writer_start(struct writer *w, struct rpc_server *hints_to);
/* Lets other nodes lead from now on, and waits until they do: for 2 s at most. */
void writer_hand_over(struct writer *w);
/* The same, then answers every write, and ends the thread. */
void writer_stop(struct writer *w);
/* Nothing comes from other nodes any more; what did and was not taken is dropped. Before volume_close. */
void writer_free(struct writer *w);

/* --- any thread --- */

/* Its proposal's done calls writer_answered. The writes of one account and shard keep their order. */
void writer_submit(struct writer *w, struct account_write *write);
void writer_answered(struct writer *w);
/* A message of another node's volume. */
void writer_receive(struct writer *w, struct repl_received *r);
/* A backup pulls the next piece of a shard's copy. ERR_SHUTDOWN: p->done is not called. */
MUST_CHECK enum err writer_pull(struct writer *w, struct volume_pull *p);
/* The group of a shard as it was within the last second. *out_settled: it is as the node table wants it. False: the
 * shard is not led here. */
bool writer_group(struct writer *w, struct shard_id shard, struct volume_status *out, bool *out_settled);
/* This node's planner has no moves for the node table of this generation. */
#define WRITER_PLANNER_BUSY UINT64_MAX
void writer_planner_rests(struct writer *w, uint64_t generation);
/* Whether that has not been said of the table as it is now. The directory does not count as settled until then. */
bool writer_planning(struct writer *w);

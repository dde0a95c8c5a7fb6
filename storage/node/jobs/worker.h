/* This module gives a background job access to its node. A job uses it to find out which shards it is responsible
 * for, and to read from any shard. Writes go through propose_wait.h.
 *
 * Guarantees: worker_term and worker_led_prefix report a shard only while this node leads it and no restore is in
 * progress. A local read does not confirm leadership with a majority, so a node that has just been deposed can read
 * stale data.
 *
 * Threads: Any background thread may call these functions. worker_read blocks, so the writer thread must not call
 * it.
 *
 * Failures: Nothing is retried here. A job that gets ERR_UNAVAILABLE, ERR_NOT_LEADER or ERR_TIMEOUT should try again
 * later. */
#pragma once

#include <protobuf-c/protobuf-c.h>

#include "proto/base/arena.h"
#include "proto/rpc/method_call.h"
#include "storage/node/cluster/cluster.h"
#include "storage/node/requests/propose.h"

struct worker {
    const struct node_common *node;
    const struct cluster *cluster;
    struct proposer *proposer;
    struct writer *writer;
};

/* Returns the Raft term in which this node leads `shard`, if it should run the shard's background jobs. Returns 0 if
 * this node is not the leader or a restore is in progress. */
uint64_t worker_term(const struct worker *w, struct shard_id shard);
/* Stores in out_prefix the key prefix under which the shard's rows are stored. Returns ERR_UNAVAILABLE if this node
 * should not run the shard's background jobs, because it is not the leader or a restore is in progress. */
MUST_CHECK enum err worker_led_prefix(const struct worker *w, struct shard_id shard, uint8_t out_prefix[5]);
/* Calls a read method at the shard's leader, which may be this node, and decodes the reply into `arena`. Use it only
 * for methods that need nothing but a snapshot of the store or the status of the shard's Raft group. A call to
 * another node times out after 2 s. Returns ERR_NOT_LEADER if no leader is known, and ERR_UNAVAILABLE if this node
 * does not know the shard yet. */
MUST_CHECK enum err worker_read(const struct worker *w, struct shard_id shard, struct method_call call,
                                struct arena *arena);

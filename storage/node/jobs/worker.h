/* What a background job of the node works with: its view of the node, and a way to propose writes. */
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

/* The term in which this node runs a shard's background jobs: it leads the shard, and no restore is under way. 0: it
 * does not. */
uint64_t worker_term(const struct worker *w, struct shard_id shard);
/* Key prefix of the state of a shard whose background jobs this node runs. ERR_UNAVAILABLE: it does not. */
MUST_CHECK enum err worker_led_prefix(const struct worker *w, struct shard_id shard, uint8_t out_prefix[5]);
/* Asks a shard's leader, which may be this node, by a method that needs nothing but a snapshot, or for its group.
 * It blocks for some seconds at most. The answer lies in the arena. */
MUST_CHECK enum err worker_read(const struct worker *w, struct shard_id shard, struct method_call call,
                                struct arena *arena);

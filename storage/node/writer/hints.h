/* This module publishes change hints, which tell frontends that an account has changed. proto/rpc/transport/frame.h
 * defines their format. It also notices when this node becomes the leader of a shard.
 *
 * Guarantees: Only a shard's leader publishes hints, and only for committed entries. Hints are batched for at most 5
 * ms, and carry a sequence number per shard. A heartbeat repeats the latest numbers every second.
 *
 * Threads: Only the writer thread may call these functions while the node runs.
 *
 * Failures: A hint can be lost, and subscribers detect that by a gap in the sequence numbers. A previous leader may
 * have left hints unsent, so the node starts a new epoch whenever it becomes a leader. Frontends then reread
 * everything that they watch. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/node/writer/shards.h"

struct hints;

/* Creates the publisher of hints, which notify frontends that an account has changed. The publisher also calls
 * leads(ctx, shard) whenever this node has become the leader of a shard. */
MUST_CHECK enum err hints_new(const struct node_common *n, struct shards *shards,
                              void (*leads)(void *ctx, struct shard_id shard), void *ctx, struct hints **out);
void hints_free(struct hints *h);

/* Sends the pending notifications of changed accounts to the subscribers of the server `to`, and a heartbeat once
 * per second. Call it after each volume_turn. */
void hints_publish(struct hints *h, struct rpc_server *to, uint64_t now_ms);
/* Returns the number of milliseconds until hints_publish has something to send. */
uint64_t hints_wait_ms(const struct hints *h, uint64_t now_ms);

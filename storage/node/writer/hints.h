/* Change hints (proto/rpc/transport/frame.h says what subscribers may rely on). The volume's thread only. */
#pragma once

#include "proto/rpc/server.h"
#include "storage/node/writer/shards.h"

struct hints;

/* leads is called for each shard that the node comes to lead. */
MUST_CHECK enum err hints_new(const struct node_common *n, struct shards *shards,
                              void (*leads)(void *ctx, struct shard_id shard), void *ctx, struct hints **out);
void hints_free(struct hints *h);

/* After each turn: sends what has changed, and once a second a heartbeat. */
void hints_publish(struct hints *h, struct rpc_server *to, uint64_t now_ms);
/* Milliseconds until there is something to send. */
uint64_t hints_wait_ms(const struct hints *h, uint64_t now_ms);

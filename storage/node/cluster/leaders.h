/* Who leads which shards, and which levels the nodes' programs know. Of groups that this node is not in, it learns the
 * leader from other nodes (maps.h). It needs the leaders for requests that it forwards, for handoffs and for its own
 * MAP. Any thread. */
#pragma once

#include "storage/node/local/node_common.h"

struct leaders;
struct maps;

MUST_CHECK enum err leaders_new(const struct node_common *n, struct maps *maps, struct leaders **out);
void leaders_free(struct leaders *l);
/* Returns the leader that this node's replica knows, or else the one that other nodes report, or 0. If out_term is not
 * NULL, it receives the leader's term, or the replica's own term when no leader is known. */
struct node_id leaders_get(struct leaders *l, struct shard_id shard, uint64_t *out_term);
/* What another node's program knows, as it said within the last seconds; 0: not heard. */
uint8_t leaders_level(struct leaders *l, struct node_id node);

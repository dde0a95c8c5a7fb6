/* Who leads which shards, and which levels the nodes' programs know. Of groups that this node is not in, it learns the
 * leader from other nodes (maps.h). It needs the leaders for requests that it forwards, for handoffs and for its own
 * MAP. Any thread. */
#pragma once

#include "storage/node/local/node_common.h"

struct leaders;
struct maps;

MUST_CHECK enum err leaders_new(const struct node_common *n, struct maps *maps, struct leaders **out);
void leaders_free(struct leaders *l);
/* The leader as this node's replica knows it, else as other nodes say; 0: not known. *out_term (may be NULL): of which
 * term that is, at least the latest that this node has seen. */
struct node_id leaders_get(struct leaders *l, struct shard_id shard, uint64_t *out_term);
/* What another node's program knows, as it said within the last seconds; 0: not heard. */
uint8_t leaders_level(struct leaders *l, struct node_id node);

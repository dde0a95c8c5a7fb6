/* This module looks up the leader of each shard, and the feature level that each node's program supports. For shards
 * of which this node has no replica, the leader is learned through gossip (maps.h). The node needs the leaders to
 * forward requests, to deliver handoffs and to answer MAP requests.
 *
 * Guarantees: A leader that the local replica knows takes precedence over gossip. This node is never reported as a
 * leader on the basis of gossip alone.
 *
 * Threads: Any thread may call the lookups, which may briefly take the gossip lock.
 *
 * Failures: The lookups cannot fail, but a result can be out of date after an election. Callers must be prepared for
 * ERR_NOT_LEADER from the reported node. */
#pragma once

#include "storage/node/local/node_common.h"

struct leaders;
struct maps;

MUST_CHECK enum err leaders_new(const struct node_common *n, struct maps *maps, struct leaders **out);
void leaders_free(struct leaders *l);
/* Returns the leader of `shard` according to this node's replica. If the replica knows no leader, returns the leader
 * that gossip reports, or 0 if there is none. If out_term is not NULL, it receives the leader's term, or the
 * replica's own term when no leader is known. */
struct node_id leaders_get(struct leaders *l, struct shard_id shard, uint64_t *out_term);
/* Returns the highest feature level that the program on `node` supports, or 0 if that node has not been heard from
 * recently. */
uint8_t leaders_level(struct leaders *l, struct node_id node);

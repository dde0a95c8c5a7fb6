/* Replicas of shards whose group this node has left. A server that is taken out of a group is told nothing more, so it
 * cannot know. A replica that has heard no leader for long asks the shard's leader for the members of the group. If the
 * group is settled without this node, the replica is deleted (volume_replica_empty has the argument why that is safe).
 * Below LEVEL_MANY_NODES every node keeps the directory. */
#pragma once

#include "storage/node/local/node_common.h"

struct leaders;
struct left_replicas;
struct node_rpc;
struct node_table;

MUST_CHECK enum err left_replicas_new(const struct node_common *n, struct node_table *table, struct node_rpc *rpc,
                                      struct leaders *leaders, struct left_replicas **out);
/* The calls to other nodes have ended (node_rpc_close). NULL is fine. */
void left_replicas_free(struct left_replicas *l);
/* The cluster's thread, once a second: asks about up to 64 such replicas. */
void left_replicas_tick(struct left_replicas *l);
/* The volume's thread between turns: looks, twice a second, which replicas hear a leader, and deletes those of groups
 * that this node has left. */
void left_replicas_run(struct left_replicas *l, uint64_t now_ms);

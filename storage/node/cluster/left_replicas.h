/* This module deletes local replicas of shards whose Raft group no longer includes this node. A server that is
 * removed from a group receives no further messages, so it cannot know that it was removed. Therefore, when a
 * replica has not heard from a leader for 3 s, this node asks the shard's leader for the group's members.
 *
 * Guarantees: A replica is deleted only if two conditions hold. First, the leader has reported within the last 4 s
 * that the group has reached its intended membership, which does not include this node. Second, the replica has
 * heard from no leader since well before this node asked. The comment of volume_replica_empty explains why that is
 * safe. While the cluster's feature level is below LEVEL_MANY_NODES, the directory shard's replica is never deleted.
 *
 * Threads: The cluster thread sends the queries, and the writer thread deletes the replicas. A mutex protects the
 * state that they share.
 *
 * Failures: If a query or a deletion fails, the replica is kept and the leader is asked again. */
#pragma once

#include "storage/node/local/node_common.h"

struct leaders;
struct left_replicas;
struct node_rpc;
struct node_table;

MUST_CHECK enum err left_replicas_new(const struct node_common *n, struct node_table *table, struct node_rpc *rpc,
                                      struct leaders *leaders, struct left_replicas **out);
/* Frees `l`, which may be NULL. Call it after node_rpc_close has ended all calls to other nodes. */
void left_replicas_free(struct left_replicas *l);
/* For up to 64 local replicas that have not heard from a leader recently, asks the shard's leader whether this node
 * is still a member of the Raft group. The cluster thread calls it once per second. */
void left_replicas_tick(struct left_replicas *l);
/* Records which local replicas still receive messages from a leader, and deletes the replicas whose Raft group no
 * longer includes this node. The writer thread calls it between calls to volume_turn, and it does this work at most
 * twice per second. */
void left_replicas_run(struct left_replicas *l, uint64_t now_ms);

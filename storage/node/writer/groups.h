/* This module manages the Raft groups of the shards that this node leads. Twice per second it asks placement.h for
 * each group's next step towards the membership and the leader that the node table specifies, and starts that step.
 *
 * Guarantees: Each run starts at most one step per group and at most eight leadership transfers. A shard's
 * leadership is transferred at most once in 10 s, and not within 2 s of this node becoming its leader.
 * groups_hand_over ignores these limits.
 *
 * Threads: Only the writer thread may call these functions, unless a function's comment says otherwise.
 *
 * Failures: A step that the volume refuses is retried in a later run. After a change of leader, the new leader
 * continues from the group's current configuration. */
#pragma once

#include "storage/node/cluster/cluster.h"

struct groups;

MUST_CHECK enum err groups_new(const struct node_common *n, const struct cluster *c, struct groups **out);
void groups_free(struct groups *g);
/* Starts the next step of each group if a run is due. Call it between calls to volume_turn. Returns the number of
 * milliseconds until it should be called again. */
uint64_t groups_run(struct groups *g, uint64_t now_ms);
/* Starts transferring the leadership of every shard to another node, so that no election is needed when this node
 * stops. Returns true if no shard is left that another node could take over. Otherwise the caller should call it
 * again. */
bool groups_hand_over(struct groups *g, uint64_t now_ms);
/* Stores in *out the shard's Raft status as of the last run, and sets *out_settled to whether the group matched its
 * placement and had caught up. Returns false if this node did not lead the shard then. Any thread may call it. */
bool groups_seen(struct groups *g, struct shard_id shard, struct volume_status *out, bool *out_settled);
/* Records that the planner has no moves to make for the node table with this generation. Any thread may call it. */
void groups_planner_rests(struct groups *g, uint64_t generation);
/* Returns true until the planner reports that the current node table needs no moves. Any thread may call it. */
bool groups_planning(struct groups *g);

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
/* For each Raft group that this node leads, starts the next membership change or leadership transfer that the
 * shard's placement requires. It does this work twice per second. Call it between calls to volume_turn. Returns the
 * number of milliseconds until it should be called again. */
uint64_t groups_run(struct groups *g, uint64_t now_ms);
/* Starts transferring the leadership of every shard to another node, so that no election is needed when this node
 * stops. Returns true if no shard is left that another node could take over. Otherwise the caller should call it
 * again. */
bool groups_hand_over(struct groups *g, uint64_t now_ms);
/* Stores in *out the shard's Raft status as groups_run last saw it. Sets *out_settled to whether the Raft group had
 * its intended members and all of them had caught up. Returns false if this node did not lead the shard at that
 * time. Any thread may call it. */
bool groups_seen(struct groups *g, struct shard_id shard, struct volume_status *out, bool *out_settled);
/* Records that the planner has no replica moves to make for the version `generation` of the node table
 * (node_table_generation). Any thread may call it. */
void groups_planner_rests(struct groups *g, uint64_t generation);
/* Returns true until the planner has reported that the current version of the node table requires no replica moves.
 * Any thread may call it. */
bool groups_planning(struct groups *g);

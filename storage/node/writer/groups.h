/* The groups of the shards that this node leads. Twice a second each takes its next step to what the node table wants
 * (placement.h). The volume's thread, unless a function says otherwise. */
#pragma once

#include "storage/node/cluster/cluster.h"

struct groups;

MUST_CHECK enum err groups_new(const struct node_common *n, const struct cluster *c, struct groups **out);
void groups_free(struct groups *g);
/* Between turns. Milliseconds until it wants to be called again. */
uint64_t groups_run(struct groups *g, uint64_t now_ms);
/* The node stops: others lead at once, and nobody waits for an election. True: no shard is left that another node
 * could take over; else call it again. */
bool groups_hand_over(struct groups *g, uint64_t now_ms);
/* Any thread: what the last run found of a shard. False: it was not led here. */
bool groups_seen(struct groups *g, struct shard_id shard, struct volume_status *out, bool *out_settled);
/* Any thread: as writer_planner_rests and writer_planning. */
void groups_planner_rests(struct groups *g, uint64_t generation);
bool groups_planning(struct groups *g);

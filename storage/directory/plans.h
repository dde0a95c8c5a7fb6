/* Where the planner wants each shard, in the directory: key 'P' shard(4), value a packed ShardPlan
 * (proto/schema/placement.proto). */
#pragma once

#include "proto/schema/placement.pb-c.h"
#include "storage/directory/cluster.h"

/* Whether it has 1 to DIR_REPLICAS_MAX different nodes with its leader among them, and standbys only as the directory
 * may have them. */
bool dir_plan_valid(const Pb__ShardPlan *plan);
/* ERR_CORRUPT, ERR_NOMEM. In the arena. */
MUST_CHECK enum err dir_plan_unpack(struct shard_id shard, struct slice value, struct arena *a, Pb__ShardPlan **out);
MUST_CHECK enum err dir_plan_put(const struct store *s, const Pb__ShardPlan *plan);

struct dir_plans {
    size_t n;
    Pb__ShardPlan **rows; /* ascending by shard; in the arena */
};
MUST_CHECK enum err dir_plans_get(const struct store *s, struct arena *a, struct dir_plans *out);

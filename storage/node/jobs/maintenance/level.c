#include "storage/node/jobs/maintenance/level.h"

#include "proto/base/log.h"
#include "proto/base/minmax.h"
#include "proto/schema/op.pb-c.h"
#include "storage/node/cluster/leaders.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/propose_wait.h"

static const struct shard_id level_directory = {0};

/* Whether this node may raise the cluster's level. */
static bool is_due(const struct worker *by)
{
    uint64_t term;
    return volume_leads(by->node->volume, level_directory, &term) &&
           node_table_cluster(by->cluster->table).level < by->node->level_known;
}

/* The highest level that all members know. A row that no node has claimed does not count: the claim will say what the
 * node's program knows. */
static uint8_t common_level(const struct worker *by)
{
    uint8_t level = by->node->level_known;
    for (struct node_table_row r = {.id = {0}}; node_table_next(by->cluster->table, &r);) {
        if (!r.removed && r.claimed && r.id.v != by->node->self.v) {
            level = (uint8_t)u64_min(level, leaders_level(by->cluster->leaders, r.id));
        }
    }
    return level;
}

static void level_raise(const struct worker *by, uint8_t level, uint32_t first_replicas)
{
    Pb__OpClusterSet set = PB__OP_CLUSTER_SET__INIT;
    set.level = level;
    if (node_table_cluster(by->cluster->table).level == LEVEL_FIRST && first_replicas != DIR_REPLICAS_MAX) {
        set.replicas = first_replicas;
    }
    struct proposal_spec spec = {.shard = level_directory, .method = METHOD_CLUSTER_SET, .raises_level = true};
    if (propose_op_and_wait(by, &spec, &set.base) != OK) {
        return; /* the next second tries again */
    }
    log_info("cluster.level",
             "all nodes support this version's new features, so the cluster's level (feature version) was raised",
             LOG_U64("cluster_level", level));
}

void level_tick(const struct worker *by, uint32_t first_replicas)
{
    if (!is_due(by)) {
        return;
    }
    uint8_t level = common_level(by);
    if (level > node_table_cluster(by->cluster->table).level) {
        level_raise(by, level, first_replicas);
    }
}

/* OpShardAdd: more shards are wanted. The directory's leader then has them founded (OpShardFound). ERR_LIMIT: more than
 * SHARDS_MAX. ERR_INVAL. */
#include "proto/base/minmax.h"
#include "storage/apply/directory/growth_op.h"

struct shard_add_plan {
    struct dir_cluster cluster; /* as it will be */
    uint32_t before;
};

static enum err shard_add_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpShardAdd *req = request;
    struct shard_add_plan *p = plan;
    TRY(growth_op_cluster(ox, req->shards, &p->cluster));
    p->before = p->cluster.growth.wanted;
    const uint64_t wanted = u64_max((uint64_t)p->before + req->more, req->total);
    if (wanted > SHARDS_MAX) {
        return ERR_LIMIT;
    }
    p->cluster.growth.wanted = (uint32_t)wanted;
    return OK;
}

static enum err shard_add_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct shard_add_plan *p = plan;
    Pb__OpShardAddResult answer = PB__OP_SHARD_ADD_RESULT__INIT;
    TRY(growth_op_commit(ox, request, &p->cluster, result));
    answer.before = p->before;
    answer.wanted = p->cluster.growth.wanted;
    return pb_pack(&answer.base, result);
}

STORAGE_OP(shard_add) = {
    .method = METHOD_SHARD_ADD,
    .level = LEVEL_GROWTH,
    .plan_bytes = sizeof(struct shard_add_plan),
    .prepare = shard_add_prepare,
    .commit = shard_add_commit,
};

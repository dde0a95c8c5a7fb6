#include "storage/apply/directory/growth_op.h"

#include "proto/base/minmax.h"

enum err growth_op_cluster(struct op_context *ox, uint32_t seen, struct dir_cluster *out)
{
    if (ox->head.shard.v != 0 || seen == 0 || seen > SHARDS_MAX) {
        return ERR_INVAL;
    }
    TRY(dir_cluster_get(&ox->store, ox->arena, out));
    if (out->shards == 0) {
        out->shards = seen;
        out->first_shards = seen;
    }
    out->growth.wanted = u32_max(out->growth.wanted, out->shards);
    return OK;
}

enum err growth_op_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    (void)request;
    (void)result;
    ox->changed = true;
    return dir_cluster_put(&ox->store, plan);
}

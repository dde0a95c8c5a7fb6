/* OpClusterSet: the cluster's settings. ERR_INVAL: a level below the cluster's, a number of replicas that is not 1, 3
 * or 5. The entry that reaches LEVEL_REFERRERS takes the first step of that index, so a small directory needs no other.
 */
#include "storage/apply/context/op.h"
#include "storage/apply/restoring.h"
#include "storage/directory/cluster.h"
#include "storage/directory/referrers.h"

struct cluster_set_plan {
    struct dir_cluster cluster; /* as it will be */
    bool changed;
    bool begins_index;
};

static enum err cluster_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpClusterSet *req = request;
    struct cluster_set_plan *p = plan;
    TRY(dir_cluster_get(&ox->store, ox->arena, &p->cluster));
    uint32_t level = req->level != 0 ? req->level : p->cluster.level;
    uint32_t replicas = req->replicas != 0 ? req->replicas : p->cluster.replicas;
    if (level < p->cluster.level || level > UINT8_MAX || !dir_replicas_valid(replicas)) {
        return ERR_INVAL;
    }
    p->changed = level != p->cluster.level || replicas != p->cluster.replicas;
    p->begins_index = p->cluster.level < LEVEL_REFERRERS && level >= LEVEL_REFERRERS;
    p->cluster.level = level;
    p->cluster.replicas = replicas;
    return OK;
}

/* During a restore the directory lacks rows, which then come without an entry of their own. */
static enum err index_begin(const struct store *s)
{
    struct restoring_row restore;
    TRY(restoring_get(s, &restore));
    if (restoring_is_closed(&restore)) {
        return OK;
    }
    return dir_referrers_step(s);
}

static enum err cluster_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const struct cluster_set_plan *p = plan;
    (void)request;
    (void)result;
    ox->changed = p->changed;
    if (p->begins_index) {
        TRY(index_begin(&ox->store));
    }
    if (p->changed) {
        return dir_cluster_put(&ox->store, &p->cluster);
    }
    return OK;
}

STORAGE_OP(cluster_set) = {
    .method = METHOD_CLUSTER_SET,
    .level = LEVEL_CLUSTER,
    .plan_bytes = sizeof(struct cluster_set_plan),
    .prepare = cluster_set_prepare,
    .commit = cluster_set_commit,
};

/* OpPlacementSet: replaces shards' plans, stops or starts balancing, and sets the number of the directory's replicas.
 * ERR_INVAL; ERR_STALE: the plans only even the cluster out, and an operator has stopped that. */
#include "storage/apply/context/op.h"
#include "storage/directory/plans.h"

struct placement_set_plan {
    struct dir_cluster cluster; /* as it will be */
};

static bool changes_settings(const Pb__OpPlacementSet *req)
{
    return req->stop != PB__NODE_MARK__MARK_KEEP || req->directory_replicas != 0;
}

static enum err placement_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpPlacementSet *req = request;
    struct placement_set_plan *p = plan;
    if (req->directory_replicas > DIR_DIRECTORY_REPLICAS_MAX || (unsigned)req->stop > PB__NODE_MARK__MARK_OFF) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < req->n_plans; i++) {
        if (!dir_plan_valid(req->plans[i])) {
            return ERR_INVAL;
        }
    }
    TRY(dir_cluster_get(&ox->store, ox->arena, &p->cluster));
    if (req->evens && p->cluster.balance_stopped) {
        return ERR_STALE;
    }
    if (req->stop != PB__NODE_MARK__MARK_KEEP) {
        p->cluster.balance_stopped = req->stop == PB__NODE_MARK__MARK_ON;
    }
    if (req->directory_replicas != 0) {
        p->cluster.directory_replicas = req->directory_replicas;
    }
    return OK;
}

static enum err placement_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpPlacementSet *req = request;
    const struct placement_set_plan *p = plan;
    (void)result;
    ox->changed = req->n_plans > 0 || changes_settings(req);
    for (size_t i = 0; i < req->n_plans; i++) {
        TRY(dir_plan_put(&ox->store, req->plans[i]));
    }
    if (changes_settings(req)) {
        return dir_cluster_put(&ox->store, &p->cluster);
    }
    return OK;
}

STORAGE_OP(placement_set) = {
    .method = METHOD_PLACEMENT_SET,
    .level = LEVEL_PLANS,
    .plan_bytes = sizeof(struct placement_set_plan),
    .prepare = placement_set_prepare,
    .commit = placement_set_commit,
};

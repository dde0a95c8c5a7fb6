/* OpReferrersIndex, proposed by the directory's leader: one bounded step that fills the index of referrers. Nothing
 * happens when that is whole. */
#include "storage/apply/context/op.h"
#include "storage/directory/referrers.h"

static enum err referrers_index_prepare(struct op_context *ox, const void *request, void *plan)
{
    (void)request;
    ox->unrecorded = true; /* no record is needed: a repeated step indexes more */
    if (ox->head.level < LEVEL_REFERRERS) {
        return ERR_UNSUPPORTED;
    }
    if (ox->head.shard.v != 0) {
        return ERR_INVAL;
    }
    return dir_referrers_state_get(&ox->store, plan);
}

static enum err referrers_index_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const enum dir_referrers_state *state = plan;
    (void)request;
    (void)result;
    if (*state == DIR_REFERRERS_WHOLE) {
        return OK;
    }
    ox->changed = true;
    return dir_referrers_step(&ox->store);
}

STORAGE_OP(referrers_index) = {
    .method = METHOD_REFERRERS_INDEX,
    .grows = true,
    .level = LEVEL_REFERRERS,
    .plan_bytes = sizeof(enum dir_referrers_state),
    .prepare = referrers_index_prepare,
    .commit = referrers_index_commit,
};

/* OpAliasStage: stores a part of a large list, or discards parts. The OpAliasSet that uses a part checks its addresses.
 * ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/context/op.h"
#include "storage/directory/alias_parts.h"

static enum err alias_stage_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAliasStage *req = request;
    (void)plan;
    if (ox->head.level < LEVEL_LARGE_LISTS) {
        return ERR_UNSUPPORTED;
    }
    if (ox->head.shard.v != 0) {
        return ERR_INVAL;
    }
    if (req->n_targets > DIR_LIST_MEMBERS_MAX || req->n_discard > DIR_ALIAS_PARTS_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

static enum err alias_stage_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpAliasStage *req = request;
    Pb__OpAliasStageResult answer = PB__OP_ALIAS_STAGE_RESULT__INIT;
    (void)plan;
    ox->changed = true;
    TRY(dir_alias_parts_del(&ox->store, req->discard, req->n_discard));
    if (req->n_targets > 0) {
        answer.part = ox->pos.index;
        TRY(dir_alias_part_put(&ox->store, answer.part, ox->head.entry_ms, req->targets, req->n_targets));
    }
    return pb_pack(&answer.base, result);
}

STORAGE_OP(alias_stage) = {
    .method = METHOD_ALIAS_STAGE,
    .grows = true,
    .level = LEVEL_LARGE_LISTS,
    .prepare = alias_stage_prepare,
    .commit = alias_stage_commit,
};

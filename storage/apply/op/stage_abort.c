/* OpStageAbort: ends an upload that nothing will use. A reservation that is gone is fine. ERR_NOTFOUND: it belongs to
 * another account or kind of caller. */
#include "storage/apply/context/op.h"
#include "storage/apply/context/staging.h"

struct stage_abort_plan {
    bool there;
    struct stage_row row;
};

static enum err stage_abort_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpStageAbort *req = request;
    struct stage_abort_plan *p = plan;
    enum err e = stage_get(&ox->store, req->staged_index, &p->row);
    if (e != OK) {
        return store_optional(e);
    }
    if (p->row.account != req->account || p->row.caller != ox->head.caller) {
        return ERR_NOTFOUND;
    }
    p->there = true;
    return OK;
}

static enum err stage_abort_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpStageAbort *req = request;
    const struct stage_abort_plan *p = plan;
    (void)result;
    if (p->there) {
        return stage_kill(ox, req->staged_index, &p->row);
    }
    return OK;
}

STORAGE_OP(stage_abort) = {
    .method = METHOD_STAGE_ABORT,
    .gate = OP_GATE_AWAY,
    .plan_bytes = sizeof(struct stage_abort_plan),
    .prepare = stage_abort_prepare,
    .commit = stage_abort_commit,
};

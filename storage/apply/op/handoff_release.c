/* OpHandoffRelease: deletes the receipts of handoffs that their source has ended (apply/delivery/handoff_receipt.h). A
 * receipt that is gone is fine. ERR_INVAL. */
#include "proto/schema/handoff_receipt.pb-c.h"
#include "storage/apply/copy/cross_cause.h"
#include "storage/apply/delivery/handoff_receipt.h"

static enum err handoff_release_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpHandoffRelease *req = request;
    (void)plan;
    ox->unrecorded = true; /* no record is needed: a handoff that has ended never comes back */
    if (req->from == 0 || req->from > SHARDS_MAX || !handoff_names_are_valid(pb_slice(req->handoffs))) {
        return ERR_INVAL;
    }
    return OK;
}

/* A backup that has the release must have the handoffs' ends too, or its restore would deliver them again. */
static enum err handoff_release_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpHandoffRelease *req = request;
    Pb__EntryPosition cause = PB__ENTRY_POSITION__INIT;
    (void)plan;
    (void)result;
    cause.shard = req->from;
    cause.index = req->last_end;
    ox->changed = true;
    TRY(cross_cause_put(ox, &cause));
    return handoff_receipts_release(&ox->store, (struct shard_id){req->from}, pb_slice(req->handoffs), req->last_end);
}

STORAGE_OP(handoff_release) = {
    .method = METHOD_HANDOFF_RELEASE,
    .level = LEVEL_HANDOFF_RECEIPTS,
    .prepare = handoff_release_prepare,
    .commit = handoff_release_commit,
};

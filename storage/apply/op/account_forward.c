/* OpAccountForward: gives an account that has moved its forwarding row back. Nothing happens if the shard has a row of
 * the account. ERR_INVAL. */
#include "proto/schema/handoff_receipt.pb-c.h"
#include "storage/apply/context/op.h"

static enum err account_forward_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAccountForward *req = request;
    (void)plan;
    ox->unrecorded = true; /* no record is needed: a late duplicate finds the row */
    if (req->account == 0 || ox->head.shard.v == 0 || req->shard == 0 || req->shard > SHARDS_MAX ||
        req->shard == ox->head.shard.v) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err account_forward_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpAccountForward *req = request;
    const struct account_row row = {.version = ROW_VERSION, .state = ACCOUNT_MOVED, .inbox = req->shard};
    struct op_account *a;
    (void)plan;
    (void)result;
    enum err e = op_account_any(ox, req->account, &a);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    TRY(op_account_add(ox, req->account, &row, &a));
    a->dirty = true;
    ox->changed = true;
    return OK;
}

STORAGE_OP(account_forward) = {
    .method = METHOD_ACCOUNT_FORWARD,
    .gate = OP_GATE_OPEN,
    .level = LEVEL_HANDOFF_RECEIPTS,
    .prepare = account_forward_prepare,
    .commit = account_forward_commit,
};

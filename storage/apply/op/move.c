/* OpMove (RFC 6851): one atomic step; quota does not matter. Moving within a mailbox gives new UIDs. ERR_NOTFOUND
 * (destination), ERR_STALE (source), ERR_UNAVAILABLE (a cross copy is moving one of the messages). */
#include "storage/apply/account/remote_op.h"
#include "storage/apply/copy/copying.h"
#include "storage/apply/copy/cross_copy.h"

static enum err move_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpMove *req = request;
    struct op_account *a;
    struct op_copying *c = plan;
    c->moving = true;
    TRY(op_own_account(ox, req->account, &a));
    TRY(remote_op_guard_mail(ox, a));
    TRY(op_copying_plan(ox, a, req->mailbox, req->uids, req->to, c));
    return cross_copy_check_claims(ox, c->from, &c->rows);
}

static enum err move_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    struct op_copying *c = plan;
    uint32_t first = 0;
    (void)request;
    if (c->rows.n > 0) {
        TRY(op_copying_commit(ox, c, &first));
        TRY(op_rows_expunge(ox, c->from, &c->rows, OP_DISPOSAL_MOVE));
    }
    return op_copying_result(ox, c, first, result);
}

STORAGE_OP(move) = {
    .method = METHOD_MOVE, /* does not grow: most clients delete by moving to the trash */
    .access =
        {.needs = {{.id = "mailbox", .all = RIGHT_READ | RIGHT_MARK_DELETED | RIGHT_EXPUNGE, .missing = ERR_STALE},
                   {.name = "to", .all = RIGHT_INSERT}}},
    .plan_bytes = sizeof(struct op_copying),
    .prepare = move_prepare,
    .commit = move_commit,
};

/* OpCrossCopyOpen: makes the target's receipt of a cross copy (cross_receipt.h). ERR_NOTFOUND (destination),
 * ERR_EXISTS, ERR_INVAL, ERR_UNAVAILABLE (too many are under way). */
#include "storage/apply/account/remote_op.h"
#include "storage/apply/copy/cross_receipt.h"
#include "storage/mailbox/pb_check.h"

#define OPEN_FIELD_STAGED 8

struct cross_copy_open_plan {
    struct cross_key name;
    struct op_mailbox *to;
};

static enum err cross_copy_open_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpCrossCopyOpen *req = request;
    struct cross_copy_open_plan *p = plan;
    struct op_account *a;
    TRY(cross_key_of(req->account, req->id, &p->name));
    if (req->copy_id.len != 0 && req->copy_id.len != sizeof(struct u128)) {
        return ERR_INVAL;
    }
    TRY(op_own_account(ox, req->account, &a));
    TRY(remote_op_guard_mail(ox, a));
    TRY(op_mailbox_named(ox, a, req->to, &p->to));
    return cross_key_check_new(ox, ACCOUNT_RECEIPTS, &p->name);
}

static enum err cross_copy_open_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpCrossCopyOpen *req = request;
    const struct cross_copy_open_plan *p = plan;
    Pb__CrossCopyReceipt row = PB__CROSS_COPY_RECEIPT__INIT;
    (void)result;
    row.mailbox = p->to->id;
    TRY(cross_copy_actor(ox, &row.actor));
    row.copy_id = req->copy_id;
    row.last = req->last;
    row.continues = req->continues;
    row.staged = req->staged && ox->head.level >= LEVEL_ATOMIC_COPY;
    if (ox->head.level >= LEVEL_LEAVERS) {
        row.uidnext = req->uidnext;
    }
    return receipt_put(ox, &p->name, &row);
}

static uint8_t cross_copy_open_level(struct slice request)
{
    return pb_has_field(request, OPEN_FIELD_STAGED) ? LEVEL_ATOMIC_COPY : LEVEL_CROSS_COPY;
}

STORAGE_OP(cross_copy_open) = {
    .method = METHOD_CROSS_COPY_OPEN,
    .grows = true,
    .level_of = cross_copy_open_level,
    .access = {.needs = {{.name = "to", .all = RIGHT_INSERT}}},
    .plan_bytes = sizeof(struct cross_copy_open_plan),
    .prepare = cross_copy_open_prepare,
    .commit = cross_copy_open_commit,
};

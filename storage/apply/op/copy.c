/* OpCopy. Without copy_id the COPY is one atomic step. With copy_id it is a step of a larger COPY, which is either
 * `staged` (copy_staging.h) or visible at once (copy_record.h). ERR_NOTFOUND (destination), ERR_STALE (the source or
 * the earlier steps are gone), ERR_QUOTA, ERR_LIMIT, ERR_INVAL. */
#include "storage/apply/account/remote_op.h"
#include "storage/apply/copy/copy_staging.h"
#include "storage/mailbox/pb_check.h"

#define COPY_FIELD_STAGED 8

struct copy_plan {
    struct op_account *account;
    struct op_copying copying;
    struct copy_step step;
    struct op_mailbox *staging; /* NULL unless the step is staged. */
};

static enum err undo_prepare(struct op_context *ox, const Pb__OpCopy *req, const struct copy_plan *p)
{
    struct uidset *originals;
    if (p->step.id == NULL || p->step.record.staging != 0) {
        return ERR_INVAL;
    }
    if (!p->step.recorded || req->mailbox == 0 || req->uids.len == 0 || ox->head.level < LEVEL_COPY_STEPS) {
        return OK;
    }
    TRY(op_uids(ox, req->uids, &originals));
    return copy_undo_check(ox, p->account, &p->step.record, req->mailbox, originals);
}

static enum err copy_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpCopy *req = request;
    struct copy_plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(copy_step_load(ox, p->account->id, req->copy_id, &p->step));
    if (req->undo) {
        return undo_prepare(ox, req, p);
    }
    TRY(remote_op_guard_mail(ox, p->account));
    TRY(op_copying_plan(ox, p->account, req->mailbox, req->uids, req->to, &p->copying));
    if (req->staged && ox->head.level >= LEVEL_ATOMIC_COPY) {
        if (req->continues && !p->step.recorded) {
            return ERR_STALE;
        }
        return copy_staging_plan(ox, &p->step, NULL, &p->copying, &p->staging);
    }
    return copy_step_check(&p->step, p->copying.to);
}

static enum err copy_undo(struct op_context *ox, struct copy_plan *p, struct buf *result)
{
    Pb__OpCopyResult answer = PB__OP_COPY_RESULT__INIT;
    struct uidset *removed = op_set(ox);
    if (p->step.recorded) {
        TRY(copy_undo_step(ox, p->account, p->step.id, &p->step.record, removed));
    }
    TRY(op_pack_uids(ox, removed, &answer.dest_uids));
    answer.to_mailbox = p->step.record.mailbox;
    answer.modseq = p->account->modseq;
    return pb_pack(&answer.base, result);
}

static enum err copy_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpCopy *req = request;
    struct copy_plan *p = plan;
    uint32_t first = 0;
    if (req->undo) {
        return copy_undo(ox, p, result);
    }
    if (p->staging != NULL) {
        TRY(copy_staging_add(ox, &p->step, &p->copying, p->staging));
        return op_copying_result(ox, &p->copying, 0, result);
    }
    if (p->copying.rows.n > 0) {
        TRY(op_copying_commit(ox, &p->copying, &first));
    }
    TRY(copy_step_commit(ox, &p->step, p->copying.to, first, (uint32_t)p->copying.rows.n, req->last));
    return op_copying_result(ox, &p->copying, first, result);
}

static uint8_t copy_level(struct slice request)
{
    return pb_has_field(request, COPY_FIELD_STAGED) ? LEVEL_ATOMIC_COPY : LEVEL_FIRST;
}

STORAGE_OP(copy) = {
    .method = METHOD_COPY,
    .level_of = copy_level,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ, .missing = ERR_STALE},
                         {.name = "to", .all = RIGHT_INSERT}},
               .unless = "undo"}, /* only the session that began the copy knows its id */
    .grows = true,
    .plan_bytes = sizeof(struct copy_plan),
    .prepare = copy_prepare,
    .commit = copy_commit,
};

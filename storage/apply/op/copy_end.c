/* OpCopyEnd: commits or settles a staged COPY (copy_staging.h). A commit is refused with ERR_NOTFOUND (destination),
 * ERR_STALE (the steps are gone, or went to another mailbox), ERR_QUOTA, ERR_LIMIT or ERR_INVAL. Settling a COPY that
 * has no record does nothing. */
#include "storage/apply/account/remote_op.h"
#include "storage/apply/copy/copy_staging.h"

struct copy_end_plan {
    struct op_account *account;
    struct copy_step step;
    struct copy_commit commit;
};

static enum err copy_end_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpCopyEnd *req = request;
    struct copy_end_plan *p = plan;
    if (ox->head.level < LEVEL_ATOMIC_COPY) {
        return ERR_UNSUPPORTED;
    }
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(copy_step_load(ox, p->account->id, req->copy_id, &p->step));
    if (p->step.id == NULL) {
        return ERR_INVAL;
    }
    if (req->settle) {
        return OK;
    }
    TRY(remote_op_guard_mail(ox, p->account));
    TRY(op_mailbox_named(ox, p->account, req->to, &p->commit.to));
    return copy_staging_plan_commit(ox, &p->step, &p->commit);
}

static enum err copy_end_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpCopyEnd *req = request;
    struct copy_end_plan *p = plan;
    Pb__OpCopyResult answer = PB__OP_COPY_RESULT__INIT;
    if (!req->settle) {
        uint32_t first;
        TRY(copy_staging_commit(ox, &p->step, &p->commit, &first));
        TRY(op_pack_uids(ox, op_set(ox), &answer.source_uids)); /* The steps have returned the originals' UIDs. */
        TRY(op_copying_describe(ox, p->commit.to, op_rights(ox, 0), first, &answer));
    } else if (p->step.record.staging != 0) {
        TRY(copy_staging_settle(ox, p->account, p->step.id, &p->step.record));
    }
    answer.filling = copy_record_is_filling(&p->step.record);
    return pb_pack(&answer.base, result);
}

STORAGE_OP(copy_end) = {
    .method = METHOD_COPY_END, /* It does not grow the store, because it only moves rows. */
    .level = LEVEL_ATOMIC_COPY,
    .access = {.needs = {{.name = "to", .all = RIGHT_INSERT}},
               .unless = "settle"}, /* Only the session that began the COPY knows its id. */
    .plan_bytes = sizeof(struct copy_end_plan),
    .prepare = copy_end_prepare,
    .commit = copy_end_commit,
};

/* OpAccountRemove: hides an account. OpPurge then deletes its rows in steps. If the account is kept, OpPurge deletes
 * only its uploads, and the rest waits for OpAccountRestore or OpKeptDrop. For its queued mail, see
 * apply/queue/queue_removed.h. ERR_NOTFOUND, ERR_LIMIT, ERR_STALE, ERR_LOCKED. */
#include "storage/apply/account/account_op.h"
#include "storage/apply/account/purge_queue.h"
#include "storage/mailbox/restorable.h"
#include "storage/queue/parcel.h"

struct account_remove_plan {
    struct op_account *account;
    bool keep;
};

static enum err check_unchanged(struct op_context *ox, const Pb__OpAccountRemove *req, const struct op_account *a)
{
    bool none;
    if (req->before_modseq == 0 || ox->head.level < LEVEL_LEAVERS) {
        return OK;
    }
    if (a->row.modseq >= req->before_modseq) {
        return ERR_STALE;
    }
    TRY(parcel_none(&ox->store, a->id, &none));
    return none ? OK : ERR_LOCKED;
}

static enum err account_remove_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAccountRemove *req = request;
    struct account_remove_plan *p = plan;
    if (ox->head.level < LEVEL_ACCOUNTS) {
        return op_own_account(ox, req->account, &p->account);
    }
    p->keep = ox->head.keep && !req->erase;
    if (p->keep && req->directory.len > RESTORABLE_DIRECTORY_BYTES_MAX) {
        return ERR_LIMIT;
    }
    enum err e = op_own_account(ox, req->account, &p->account);
    if (e == ERR_NOTFOUND && req->erase) {
        return account_op_restorable(ox, req->account, &p->account);
    }
    TRY(e);
    return check_unchanged(ox, req, p->account);
}

static enum err account_remove_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpAccountRemove *req = request;
    const struct account_remove_plan *p = plan;
    struct restorable kept = {.account = p->account->id, .removed_ms = ox->head.entry_ms};
    struct purge_queued q = {.entry_ms = ox->head.entry_ms};
    (void)result;
    (void)op_modseq(ox, p->account);
    if (!p->keep) {
        return account_op_erase(ox, p->account);
    }
    p->account->row.state = ACCOUNT_RESTORABLE;
    TRY(restorable_put(&ox->store, &kept, slice_make(req->directory.data, req->directory.len), ox->head.level));
    return purge_queue_put(&ox->store, p->account->id, 0, &q);
}

STORAGE_OP(account_remove) = {
    .method = METHOD_ACCOUNT_REMOVE,
    .plan_bytes = sizeof(struct account_remove_plan),
    .prepare = account_remove_prepare,
    .commit = account_remove_commit,
};

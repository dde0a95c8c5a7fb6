/* OpAccountRestore: an account that was removed and kept lives again, with its mail, password, quota and hold.
 * ERR_NOTFOUND, ERR_INVAL, ERR_LIMIT; ERR_LOCKED: OpPurge has not been through its queued mail yet.
 *
 * From LEVEL_PRUNE on, an account that gets another address is local and forgets its source, which may have another
 * customer under that address. */
#include "storage/apply/account/account_op.h"
#include "storage/apply/account/folder_op.h"
#include "storage/apply/account/purge_queue.h"
#include "storage/mailbox/name.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/restorable.h"
#include "storage/queue/hold.h"

struct account_restore_plan {
    struct op_account *account;
    struct account_secret secret;
    Pb__Remote *remote; /* NULL: it stays as it is */
    bool renamed;
};

static enum err account_restore_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAccountRestore *req = request;
    struct account_restore_plan *p = plan;
    struct purge_queued q;
    bool same = true;
    TRY(account_op_restorable(ox, req->account, &p->account));
    enum err e = purge_queue_get(&ox->store, p->account->id, 0, &q);
    if (e == OK) {
        return ERR_LOCKED;
    }
    TRY(store_optional(e));
    TRY(account_op_secret(ox, p->account, &p->secret));
    if (ox->head.level >= LEVEL_PRUNE) {
        TRY(name_casefold_same(ox->arena, p->secret.name, slice_str(req->name), &same));
    }
    p->renamed = !same;
    if (p->renamed) {
        TRY(remote_get(&ox->store, p->account->id, ox->head.entry_ms, ox->arena, &p->remote));
    }
    return account_op_secret_renamed(ox, p->account, req->name, NULL, &p->secret);
}

static enum err account_restore_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpAccountRestore *req = request;
    const struct account_restore_plan *p = plan;
    (void)result;
    (void)op_modseq(ox, p->account);
    p->account->row.state = ACCOUNT_LIVE;
    if (p->remote != NULL) {
        p->remote->source = (char *)(uintptr_t) "";
        p->remote->remote = false;
        TRY(remote_put(&ox->store, p->account->id, p->remote));
    }
    if (p->renamed) {
        TRY(folder_floor_renew(ox, p->account, req->uidvalidity_floor));
    } else { /* The old values still mean the same messages at this address, so clients can keep their caches. */
        folder_floor_set(ox, p->account, req->uidvalidity_floor);
    }
    TRY(hold_resume(&ox->store, p->account->id));
    TRY(restorable_del(&ox->store, p->account->id));
    return account_op_secret_put(ox, p->account, &p->secret);
}

STORAGE_OP(account_restore) = {
    .method = METHOD_ACCOUNT_RESTORE, /* not `grows`: a full disk is about to drop what this saves */
    .level = LEVEL_ACCOUNTS,
    .plan_bytes = sizeof(struct account_restore_plan),
    .prepare = account_restore_prepare,
    .commit = account_restore_commit,
};

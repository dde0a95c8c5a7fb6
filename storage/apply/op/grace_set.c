/* OpGraceSet: stores or deletes the row of a mailbox's grace period. ERR_NOTFOUND. ERR_STALE: the account has changed
 * since the leader read it, so the row could cover mail that the leader has not seen. */
#include "proto/schema/expunge.pb-c.h"
#include "storage/apply/context/op.h"
#include "storage/mailbox/grace.h"

static enum err grace_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpGraceSet *req = request;
    struct op_account *account;
    struct op_mailbox *mailbox;
    (void)plan;
    TRY(op_own_account(ox, req->account, &account));
    if (account->row.modseq != req->modseq) {
        return ERR_STALE;
    }
    return op_mailbox(ox, account, req->mailbox, &mailbox);
}

static enum err grace_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpGraceSet *req = request;
    const struct account_id account = {req->account};
    const struct grace_row row = {req->age_ms, req->rule_set_ms, req->since_ms, req->seen_ms, req->modseq};
    (void)plan;
    (void)result;
    ox->changed = true;
    ox->unrecorded = true; /* The leader never repeats a request. */
    if (req->age_ms == 0) {
        return grace_del(&ox->store, account, (uint32_t)req->mailbox);
    }
    return grace_put(&ox->store, account, (uint32_t)req->mailbox, &row);
}

STORAGE_OP(grace_set) = {
    .method = METHOD_GRACE_SET,
    .level = LEVEL_AUTOEXPUNGE,
    .prepare = grace_set_prepare,
    .commit = grace_set_commit,
};

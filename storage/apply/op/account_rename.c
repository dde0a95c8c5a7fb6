/* OpAccountRename: changes the name that an account knows itself by. Its sessions end, since they send under the old
 * one. Nothing happens if it has that name. ERR_NOTFOUND, ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/account_op.h"

struct plan {
    struct op_account *account;
    struct account_secret secret;
    bool same;
};

static enum err account_rename_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAccountRename *req = request;
    struct plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(account_op_secret(ox, p->account, &p->secret));
    p->same = slice_eq_str(p->secret.name, req->name);
    return account_op_secret_renamed(ox, p->account, req->name, &p->secret);
}

static enum err account_rename_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const struct plan *p = plan;
    (void)request;
    (void)result;
    if (p->same) {
        return OK;
    }
    if (ox->head.level >= LEVEL_NOTIFY) {
        (void)op_modseq(ox, p->account); /* its shared folders have other names */
    }
    return account_op_secret_put(ox, p->account, &p->secret);
}

STORAGE_OP(account_rename) = {
    .method = METHOD_ACCOUNT_RENAME,
    .level = LEVEL_ACCOUNTS,
    .plan_bytes = sizeof(struct plan),
    .prepare = account_rename_prepare,
    .commit = account_rename_commit,
};

/* OpAccountCreate: an account with INBOX and the special-use folders. ERR_EXISTS, ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/account/account_op.h"

static enum err account_create_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAccountCreate *req = request;
    struct account_row taken;
    struct account_id id = {req->account};
    (void)plan;
    if (ox->head.account.v != 0 && ox->head.account.v != req->account) {
        return ERR_INVAL;
    }
    TRY(account_op_check(req));
    enum err e = account_get(&ox->store, id, &taken);
    if (e == OK) {
        return ERR_EXISTS;
    }
    return store_optional(e);
}

static enum err account_create_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    (void)plan;
    (void)result;
    return account_op_make(ox, request);
}

STORAGE_OP(account_create) = {
    .method = METHOD_ACCOUNT_CREATE,
    .level = LEVEL_NAMESPACES,
    .level_field = 6, /* folder_namespace */
    .grows = true,
    .prepare = account_create_prepare,
    .commit = account_create_commit,
};

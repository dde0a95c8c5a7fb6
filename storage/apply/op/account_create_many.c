/* OpAccountCreateMany: up to 200 accounts; those that exist are left as they are. ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/account/account_op.h"
#include "storage/apply/precheck.h"

#define ACCOUNTS_MAX 200
#define ACCOUNTS_TAG (1 << 3 | 2) /* of the request's only field */

static enum err account_create_many_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAccountCreateMany *req = request;
    (void)ox;
    (void)plan;
    if (req->n_accounts > ACCOUNTS_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_accounts; i++) {
        TRY(account_op_check(req->accounts[i]));
    }
    return OK;
}

static enum err account_create_many_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpAccountCreateMany *req = request;
    (void)plan;
    (void)result;
    for (size_t i = 0; i < req->n_accounts; i++) {
        struct op_account *there;
        enum err e = op_account_any(ox, req->accounts[i]->account, &there);
        if (e == ERR_NOTFOUND) {
            e = account_op_make(ox, req->accounts[i]);
        }
        TRY(e);
    }
    return OK;
}

static uint8_t account_create_many_level(struct slice request)
{
    uint8_t level = LEVEL_FIRST;
    struct reader r = reader_make(request);
    while (level == LEVEL_FIRST && reader_left(&r) > 0 && reader_varint(&r) == ACCOUNTS_TAG) {
        level = storage_op_level(METHOD_ACCOUNT_CREATE, reader_bytes(&r, reader_varint(&r)));
    }
    return level;
}

STORAGE_OP(account_create_many) = {
    .method = METHOD_ACCOUNT_CREATE_MANY,
    .grows = true,
    .level_of = account_create_many_level,
    .prepare = account_create_many_prepare,
    .commit = account_create_many_commit,
};

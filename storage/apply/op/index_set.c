/* OpIndexSet: switches the full-text index of an account off or on. Each node's indexer follows by itself.
 * ERR_NOTFOUND. */
#include "storage/apply/context/op.h"
#include "storage/mailbox/index_switch.h"

static enum err index_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpIndexSet *req = request;
    struct op_account *a;
    (void)plan;
    return op_own_account(ox, req->account, &a);
}

static enum err index_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpIndexSet *req = request;
    (void)plan;
    (void)result;
    ox->changed = true;
    return index_switch_put(&ox->store, (struct account_id){req->account}, req->off);
}

STORAGE_OP(index_set) = {
    .method = METHOD_INDEX_SET,
    .level = LEVEL_TEXT_INDEX,
    .prepare = index_set_prepare,
    .commit = index_set_commit,
};

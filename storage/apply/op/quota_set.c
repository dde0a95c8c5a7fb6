/* OpQuotaSet: 0 = no limit. Mail above a new limit stays. ERR_NOTFOUND. */
#include "storage/apply/context/op.h"

struct quota_set_plan {
    struct op_account *account;
};

static enum err quota_set_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpQuotaSet *req = request;
    struct quota_set_plan *p = plan;
    return op_own_account(ox, req->account, &p->account);
}

static enum err quota_set_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpQuotaSet *req = request;
    struct op_account *a = ((const struct quota_set_plan *)plan)->account;
    (void)result;
    a->row.quota_bytes = req->quota_bytes;
    a->row.quota_messages = req->quota_messages;
    a->dirty = true;
    ox->changed = true;
    return OK;
}

STORAGE_OP(quota_set) = {
    .method = METHOD_QUOTA_SET,
    .plan_bytes = sizeof(struct quota_set_plan),
    .prepare = quota_set_prepare,
    .commit = quota_set_commit,
};

/* OpQuotaWarn: stands in for a delivery that was refused at RCPT, so that its recipient is warned
 * (apply/queue/warning.h). ERR_NOTFOUND. */
#include "storage/apply/context/op.h"

struct quota_warn_plan {
    struct op_account *account;
};

static enum err quota_warn_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpQuotaWarn *req = request;
    struct quota_warn_plan *p = plan;
    return op_own_account(ox, req->account, &p->account);
}

static enum err quota_warn_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    (void)ox;
    (void)request;
    (void)result;
    ((struct quota_warn_plan *)plan)->account->addressed = true;
    return OK;
}

STORAGE_OP(quota_warn) = {
    .method = METHOD_QUOTA_WARN,
    .level = LEVEL_QUOTA,
    .plan_bytes = sizeof(struct quota_warn_plan),
    .prepare = quota_warn_prepare,
    .commit = quota_warn_commit,
};

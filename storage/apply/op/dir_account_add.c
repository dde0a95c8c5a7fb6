/* OpDirAccountAdd: reserves a name and gives account id and shard. ERR_EXISTS, ERR_NOTFOUND (domain), ERR_INVAL,
 * ERR_QUOTA. */
#include "storage/apply/directory/dir_op.h"

struct dir_account_add_plan {
    struct dir_name name;
    struct dir_op_assigner assigner;
    struct dir_ledger ledger;
};

static enum err dir_account_add_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDirAccountAdd *req = request;
    struct dir_account_add_plan *p = plan;
    TRY(dir_op_assigner_init(ox, req->shard, req->shards, &p->assigner));
    TRY(dir_op_name(ox, req->name, &p->name));
    TRY(dir_op_check_free(ox, &p->name));
    p->ledger = dir_op_ledger(ox);
    TRY(dir_ledger_add(&p->ledger, p->name.domain, dir_usage_of_user(req->quota_bytes)));
    return dir_ledger_check(&p->ledger);
}

static enum err dir_account_add_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDirAccountAdd *req = request;
    struct dir_account_add_plan *p = plan;
    Pb__OpDirAccountAddResult answer = PB__OP_DIR_ACCOUNT_ADD_RESULT__INIT;
    struct dir_account a;
    TRY(dir_op_assign(ox, &p->assigner, &p->name, &a));
    TRY(dir_counts_put(&ox->store, &p->assigner.counts));
    TRY(dir_ledger_store(&p->ledger));
    TRY(dir_ledger_reserve(&p->ledger, &p->name, req->quota_bytes));
    TRY(dir_op_assigned(ox, &p->name, &a, &answer));
    return pb_pack(&answer.base, result);
}

STORAGE_OP(dir_account_add) = {
    .method = METHOD_DIR_ACCOUNT_ADD,
    .grows = true,
    .plan_bytes = sizeof(struct dir_account_add_plan),
    .prepare = dir_account_add_prepare,
    .commit = dir_account_add_commit,
};

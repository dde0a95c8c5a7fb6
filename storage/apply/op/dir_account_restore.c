/* OpDirAccountRestore: gives a name to an account that is about to be brought back. Nothing happens if the name is that
 * account's already. ERR_NOTFOUND (domain), ERR_EXISTS, ERR_INVAL (also an id or a shard that was never given). */
#include "storage/apply/dir_op.h"

struct plan {
    struct dir_name name;
    struct dir_config config;
    bool named;
};

static enum err dir_account_restore_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDirAccountRestore *req = request;
    struct plan *p = plan;
    struct dir_account there = {.account = {0}};
    TRY(dir_op_name(ox, req->name, &p->name));
    TRY(dir_config_get(&ox->store, &p->config));
    if (req->account == 0 || req->account >= p->config.next_account || req->shard == 0 ||
        req->shard > p->config.shards) {
        return ERR_INVAL;
    }
    TRY(store_optional(dir_account_get(&ox->store, &p->name, &there)));
    p->named = there.account.v == req->account;
    if (p->named) {
        return OK;
    }
    return dir_op_check_free(ox, &p->name);
}

static enum err dir_account_restore_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDirAccountRestore *req = request;
    struct plan *p = plan;
    struct dir_account a = {.account = {req->account}, .shard = {req->shard}};
    (void)result;
    if (p->named) {
        return OK;
    }
    ox->changed = true;
    p->config.counts[req->shard]++;
    TRY(dir_account_put(&ox->store, &p->name, &a));
    return dir_config_put(&ox->store, &p->config);
}

STORAGE_OP(dir_account_restore) = {
    .method = METHOD_DIR_ACCOUNT_RESTORE,
    .level = LEVEL_ACCOUNTS,
    .plan_bytes = sizeof(struct plan),
    .prepare = dir_account_restore_prepare,
    .commit = dir_account_restore_commit,
};

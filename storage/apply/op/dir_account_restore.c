/* OpDirAccountRestore: gives a name to an account that is about to be brought back. The name may be that account's
 * already. A name that an earlier one of these gave it goes, with its forward and settings, so it never has two.
 * ERR_NOTFOUND (domain), ERR_EXISTS, ERR_INVAL (also an id or a shard that was never given). */
#include "storage/apply/dir_op.h"
#include "storage/directory/renamed.h"

struct plan {
    struct dir_name name;
    struct dir_counts counts;
    bool named;
};

static enum err dir_account_restore_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDirAccountRestore *req = request;
    struct plan *p = plan;
    struct dir_account there = {.account = {0}};
    TRY(dir_op_name(ox, req->name, &p->name));
    TRY(dir_counts_get(&ox->store, ox->head.level, &p->counts));
    if (req->account == 0 || req->account >= p->counts.next_account || req->shard == 0 ||
        req->shard > p->counts.shards) {
        return ERR_INVAL;
    }
    TRY(store_optional(dir_account_get(&ox->store, &p->name, &there)));
    p->named = there.account.v == req->account;
    if (p->named) {
        return OK;
    }
    return dir_op_check_free(ox, &p->name);
}

static enum err earlier_name_del(struct op_context *ox, struct account_id account, struct dir_counts *counts)
{
    struct dir_name name;
    struct dir_account named;
    enum err e = dir_renamed_get(&ox->store, account, ox->arena, &name);
    if (e != OK) {
        return store_optional(e);
    }
    TRY(store_required(dir_account_get(&ox->store, &name, &named)));
    return dir_op_name_del(ox, &name, &named, counts);
}

static enum err dir_account_restore_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDirAccountRestore *req = request;
    struct plan *p = plan;
    struct dir_account a = {.account = {req->account}, .shard = {req->shard}};
    (void)result;
    ox->changed = true;
    if (!p->named) {
        TRY(earlier_name_del(ox, a.account, &p->counts));
        TRY(dir_counts_inc(&ox->store, &p->counts, a.shard));
        TRY(dir_account_put(&ox->store, &p->name, &a));
        TRY(dir_counts_put(&ox->store, &p->counts));
    }
    return dir_renamed_put(&ox->store, a.account, &p->name);
}

STORAGE_OP(dir_account_restore) = {
    .method = METHOD_DIR_ACCOUNT_RESTORE,
    .level = LEVEL_ACCOUNTS,
    .plan_bytes = sizeof(struct plan),
    .prepare = dir_account_restore_prepare,
    .commit = dir_account_restore_commit,
};

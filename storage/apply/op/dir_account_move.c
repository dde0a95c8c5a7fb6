/* OpDirAccountMove: an account's name in the directory follows the account to another shard. Nothing happens if the
 * name belongs to another account by now, or names the new shard already. ERR_INVAL (name, shard). */
#include "storage/apply/directory/dir_op.h"
#include "storage/directory/renamed.h"

struct dir_account_move_plan {
    struct dir_name name;
    struct dir_account account;
    struct dir_counts counts;
    bool moves;
};

static enum err dir_account_move_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDirAccountMove *req = request;
    struct dir_account_move_plan *p = plan;
    if (req->to == 0 || req->to > op_shards_max(ox) || req->from == 0) {
        return ERR_INVAL;
    }
    TRY(dir_name_parse(ox->arena, slice_str(req->name), &p->name));
    TRY(store_optional(dir_renamed_get(&ox->store, (struct account_id){req->account}, ox->arena, &p->name)));
    enum err e = dir_account_get(&ox->store, &p->name, &p->account);
    TRY(store_optional(e));
    p->moves = e == OK && p->account.account.v == req->account && p->account.shard.v == req->from;
    return dir_counts_get(&ox->store, ox->head.level, &p->counts);
}

static enum err dir_account_move_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDirAccountMove *req = request;
    struct dir_account_move_plan *p = plan;
    struct dir_counts *c = &p->counts;
    (void)result;
    if (!p->moves) {
        return OK;
    }
    TRY(dir_counts_dec(&ox->store, c, p->account.shard));
    TRY(dir_counts_inc(&ox->store, c, (struct shard_id){req->to}));
    p->account.shard.v = req->to;
    ox->changed = true;
    TRY(dir_account_put(&ox->store, &p->name, &p->account));
    return dir_counts_put(&ox->store, c);
}

STORAGE_OP(dir_account_move) = {
    .method = METHOD_DIR_ACCOUNT_MOVE,
    .level = LEVEL_MOVES,
    .plan_bytes = sizeof(struct dir_account_move_plan),
    .prepare = dir_account_move_prepare,
    .commit = dir_account_move_commit,
};

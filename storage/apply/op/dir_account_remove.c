/* OpDirAccountRemove: frees a name and removes its settings. The account itself is removed by OpAccountRemove in its
 * shard. ERR_NOTFOUND, also if the entry's head names an account, and the name has passed to another. */
#include "storage/apply/directory/dir_op.h"
#include "storage/directory/departures.h"

struct plan {
    struct dir_name name;
    struct dir_account account;
    struct dir_counts counts;
    struct dir_ledger ledger;
};

static enum err dir_account_remove_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDirAccountRemove *req = request;
    struct plan *p = plan;
    TRY(dir_op_name(ox, req->name, &p->name));
    TRY(dir_account_get(&ox->store, &p->name, &p->account));
    const uint64_t meant = ox->head.account.v;
    if (meant != 0 && meant != p->account.account.v && ox->head.level >= LEVEL_COPY_STEPS) {
        return ERR_NOTFOUND;
    }
    p->ledger = dir_op_ledger(ox);
    TRY(dir_ledger_sub_user(&p->ledger, &p->name));
    return dir_counts_get(&ox->store, ox->head.level, &p->counts);
}

static enum err dir_account_remove_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDirAccountRemove *req = request;
    struct plan *p = plan;
    (void)result;
    ox->changed = true;
    if (req->name_only && ox->head.level >= LEVEL_TENANTS) {
        TRY(departures_add_name(&ox->store, p->name.domain));
    }
    TRY(dir_op_name_del(ox, &p->name, &p->account, &p->counts));
    TRY(dir_ledger_store(&p->ledger));
    return dir_counts_put(&ox->store, &p->counts);
}

STORAGE_OP(dir_account_remove) = {
    .method = METHOD_DIR_ACCOUNT_REMOVE,
    .plan_bytes = sizeof(struct plan),
    .prepare = dir_account_remove_prepare,
    .commit = dir_account_remove_commit,
};

/* OpDirAccountRemove: frees a name and removes its settings. The account itself is removed by OpAccountRemove in its
 * shard. ERR_NOTFOUND, also if the entry's head names an account, and the name has passed to another.
 * ERR_QUOTA. */
#include "storage/apply/directory/dir_op.h"
#include "storage/directory/departures.h"
#include "storage/directory/settings.h"

struct dir_account_remove_plan {
    struct dir_name name;
    struct dir_account account;
    struct dir_counts counts;
    struct dir_ledger ledger;
    struct dir_targets forward; /* The forward that stays as an alias. */
    Pb__Setting **inherited;    /* The settings that this alias keeps. */
    size_t n_inherited;
};

static enum err forward_keep(struct op_context *ox, struct dir_account_remove_plan *p)
{
    TRY(store_optional(dir_alias_get(&ox->store, &p->name, ox->arena, &p->forward)));
    if (p->forward.n == 0) {
        return OK;
    }
    const char *address = dir_name_text(ox->arena, &p->name);
    p->inherited = arena_calloc(ox->arena, setting_kinds_count, sizeof(Pb__Setting *));
    TRY_ALLOC(address);
    TRY_ALLOC(p->inherited);
    SETTING_KINDS_FOREACH (k) {
        if (k->user.removal == SETTING_REMOVAL_TO_ALIAS) {
            TRY(store_optional(dir_setting_get(&ox->store, k->id, address, ox->arena, &p->inherited[p->n_inherited])));
            p->n_inherited += p->inherited[p->n_inherited] != NULL;
        }
    }
    TRY(dir_ledger_add(&p->ledger, p->name.domain, dir_usage_of_alias()));
    return dir_ledger_check(&p->ledger);
}

static enum err dir_account_remove_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDirAccountRemove *req = request;
    struct dir_account_remove_plan *p = plan;
    TRY(dir_op_name(ox, req->name, &p->name));
    TRY(dir_account_get(&ox->store, &p->name, &p->account));
    const uint64_t meant = ox->head.account.v;
    if (meant != 0 && meant != p->account.account.v && ox->head.level >= LEVEL_COPY_STEPS) {
        return ERR_NOTFOUND;
    }
    p->ledger = dir_op_ledger(ox);
    TRY(dir_ledger_sub_user(&p->ledger, &p->name));
    if (req->keep_forward && ox->head.level >= LEVEL_LEAVERS) {
        TRY(forward_keep(ox, p));
    }
    return dir_counts_get(&ox->store, ox->head.level, &p->counts);
}

static enum err dir_account_remove_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDirAccountRemove *req = request;
    struct dir_account_remove_plan *p = plan;
    (void)result;
    ox->changed = true;
    if (req->name_only && ox->head.level >= LEVEL_TENANTS) {
        TRY(departures_add_name(&ox->store, p->name.domain));
    }
    TRY(dir_op_name_del(ox, &p->name, &p->account, &p->counts));
    if (p->forward.n > 0) {
        TRY(dir_alias_put(&ox->store, &p->name, &p->forward));
    }
    for (size_t i = 0; i < p->n_inherited; i++) {
        TRY(dir_setting_put(&ox->store, p->inherited[i]));
    }
    TRY(dir_ledger_store(&p->ledger));
    return dir_counts_put(&ox->store, &p->counts);
}

STORAGE_OP(dir_account_remove) = {
    .method = METHOD_DIR_ACCOUNT_REMOVE,
    .plan_bytes = sizeof(struct dir_account_remove_plan),
    .prepare = dir_account_remove_prepare,
    .commit = dir_account_remove_commit,
};

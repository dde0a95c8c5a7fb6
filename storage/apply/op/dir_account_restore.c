/* OpDirAccountRestore: gives a name to an account that is about to be brought back. The name may be that account's
 * already. A name that an earlier one of these gave it goes, with its forward and settings, so it never has two.
 * ERR_NOTFOUND (domain), ERR_EXISTS, ERR_INVAL (also an id or a shard that was never given), ERR_QUOTA, ERR_PERM. */
#include "storage/apply/context/webhook_event.h"
#include "storage/apply/directory/dir_op.h"
#include "storage/directory/departures.h"
#include "storage/directory/renamed.h"

struct dir_account_restore_plan {
    struct dir_name name;
    struct dir_counts counts;
    bool named;
    struct dir_name earlier; /* its domain is empty if there is none */
    struct dir_ledger ledger;
};

static enum err restore_count(struct op_context *ox, const Pb__OpDirAccountRestore *req,
                              struct dir_account_restore_plan *p)
{
    p->ledger = dir_op_ledger(ox);
    TRY(store_optional(dir_renamed_get(&ox->store, (struct account_id){req->account}, ox->arena, &p->earlier)));
    if (p->earlier.domain.n > 0) {
        TRY(dir_ledger_sub_user(&p->ledger, &p->earlier));
    }
    TRY(dir_ledger_add(&p->ledger, p->name.domain, dir_usage_of_user(req->quota_bytes)));
    return dir_ledger_check(&p->ledger);
}

static enum err check_owner(struct op_context *ox, const Pb__DomainOwner *owner, struct slice domain)
{
    struct dir_domain row;
    if (owner == NULL || ox->head.level < LEVEL_DOMAIN_MOVES) {
        return OK;
    }
    TRY(store_required(dir_domain_get(&ox->store, domain, &row)));
    if (row.tenant != owner->tenant) {
        return ERR_PERM;
    }
    return OK;
}

static enum err dir_account_restore_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDirAccountRestore *req = request;
    struct dir_account_restore_plan *p = plan;
    struct dir_account there = {.account = {0}};
    TRY(dir_op_name(ox, req->name, &p->name));
    TRY(check_owner(ox, req->owner, p->name.domain));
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
    TRY(dir_op_check_free(ox, &p->name));
    return restore_count(ox, req, p);
}

static enum err earlier_name_del(struct op_context *ox, struct dir_account_restore_plan *p)
{
    struct dir_account named;
    if (p->earlier.domain.n == 0) {
        return OK;
    }
    TRY(store_required(dir_account_get(&ox->store, &p->earlier, &named)));
    if (ox->head.level >= LEVEL_TENANTS) {
        TRY(departures_add_user(&ox->store, p->earlier.domain, p->name.domain));
    }
    return dir_op_name_del(ox, &p->earlier, &named, &p->counts);
}

static enum err dir_account_restore_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDirAccountRestore *req = request;
    struct dir_account_restore_plan *p = plan;
    struct dir_account a = {.account = {req->account}, .shard = {req->shard}};
    (void)result;
    ox->changed = true;
    if (!p->named) {
        TRY(earlier_name_del(ox, p));
        TRY(dir_counts_inc(&ox->store, &p->counts, a.shard));
        TRY(webhook_event_user(ox, PB__WEBHOOK_EVENT__TYPE__USER_CREATED, a.account, &p->name, NULL));
        TRY(dir_account_put(&ox->store, &p->name, &a));
        TRY(dir_counts_put(&ox->store, &p->counts));
        TRY(dir_ledger_store(&p->ledger));
        TRY(dir_ledger_reserve(&p->ledger, &p->name, req->quota_bytes));
    }
    return dir_renamed_put(&ox->store, a.account, &p->name);
}

STORAGE_OP(dir_account_restore) = {
    .method = METHOD_DIR_ACCOUNT_RESTORE,
    .level = LEVEL_ACCOUNTS,
    .plan_bytes = sizeof(struct dir_account_restore_plan),
    .prepare = dir_account_restore_prepare,
    .commit = dir_account_restore_commit,
};

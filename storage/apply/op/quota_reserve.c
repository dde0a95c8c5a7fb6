/* OpQuotaReserve: notes users' quotas for the sums of their domains and tenants. ERR_QUOTA, ERR_NOTFOUND, ERR_INVAL,
 * ERR_LIMIT. */
#include "storage/apply/directory/dir_op.h"

#define RESERVATIONS_MAX 500

struct quota_reserve_plan {
    struct {
        struct dir_name name;
        uint64_t bytes;
    } taken[RESERVATIONS_MAX];
    size_t n;
    struct dir_ledger ledger;
};

/* Whether the user has a reservation, or gets one by this request. */
static enum err is_reserved(struct op_context *ox, const struct quota_reserve_plan *p, const struct dir_name *name,
                            bool *out)
{
    uint64_t bytes;
    enum err e = dir_quota_get(&ox->store, name, &bytes);
    *out = e == OK;
    for (size_t i = 0; i < p->n && !*out; i++) {
        *out = slice_eq(p->taken[i].name.local, name->local) && slice_eq(p->taken[i].name.domain, name->domain);
    }
    return store_optional(e);
}

static enum err reservation_plan(struct op_context *ox, const Pb__OpQuotaReserve *req, size_t i,
                                 struct quota_reserve_plan *p)
{
    struct dir_name name;
    struct dir_account user;
    bool reserved;
    TRY(dir_name_parse(ox->arena, slice_str(req->users[i]->name), &name));
    TRY(dir_account_get(&ox->store, &name, &user));
    if (user.account.v != req->users[i]->account) {
        return ERR_NOTFOUND;
    }
    TRY(is_reserved(ox, p, &name, &reserved));
    if (reserved && req->existing) {
        return OK;
    }
    TRY(dir_ledger_sub_user(&p->ledger, &name));
    TRY(dir_ledger_add(&p->ledger, name.domain, dir_usage_of_user(req->users[i]->bytes)));
    if (dir_ledger_has(&p->ledger, name.domain)) {
        p->taken[p->n].name = name;
        p->taken[p->n++].bytes = req->users[i]->bytes;
    }
    return OK;
}

static enum err quota_reserve_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpQuotaReserve *req = request;
    struct quota_reserve_plan *p = plan;
    p->ledger = dir_op_ledger(ox);
    if (req->n_users > RESERVATIONS_MAX) {
        return ERR_LIMIT;
    }
    if (!req->existing && req->n_users != 1) {
        return ERR_INVAL;
    }
    if (!req->existing) {
        TRY(reservation_plan(ox, req, 0, p));
        return dir_ledger_check(&p->ledger);
    }
    for (size_t i = 0; i < req->n_users; i++) {
        TRY(store_optional(reservation_plan(ox, req, i, p)));
    }
    return OK;
}

static enum err quota_reserve_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const struct quota_reserve_plan *p = plan;
    (void)request;
    (void)result;
    for (size_t i = 0; i < p->n; i++) {
        ox->changed = true;
        TRY(dir_quota_put(&ox->store, &p->taken[i].name, p->taken[i].bytes));
    }
    return dir_ledger_store(&p->ledger);
}

STORAGE_OP(quota_reserve) = {
    .method = METHOD_QUOTA_RESERVE,
    .level = LEVEL_TENANTS,
    .plan_bytes = sizeof(struct quota_reserve_plan),
    .prepare = quota_reserve_prepare,
    .commit = quota_reserve_commit,
};

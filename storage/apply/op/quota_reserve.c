/* OpQuotaReserve: notes users' quotas for the sums of their domains and tenants. ERR_QUOTA, ERR_NOTFOUND, ERR_INVAL,
 * ERR_LIMIT. */
#include "storage/apply/dir_op.h"

#define RESERVATIONS_MAX 500

struct plan {
    const Pb__QuotaReservation *taken[RESERVATIONS_MAX];
    size_t n;
    struct dir_ledger ledger;
};

/* ERR_EXISTS: the account has a reservation, or gets one by this request. */
static enum err unreserved_check(struct op_context *ox, const struct plan *p, uint64_t account)
{
    uint64_t bytes;
    for (size_t i = 0; i < p->n; i++) {
        if (p->taken[i]->account == account) {
            return ERR_EXISTS;
        }
    }
    enum err e = dir_quota_get(&ox->store, (struct account_id){account}, &bytes);
    if (e == OK) {
        return ERR_EXISTS;
    }
    return store_optional(e);
}

static enum err reservation_plan(struct op_context *ox, const Pb__QuotaReservation *r, struct plan *p)
{
    struct dir_name name;
    struct dir_account user;
    TRY(dir_name_parse(ox->arena, slice_str(r->name), &name));
    TRY(dir_account_get(&ox->store, &name, &user));
    if (user.account.v != r->account) {
        return ERR_NOTFOUND;
    }
    TRY(dir_ledger_sub_user(&p->ledger, name.domain, user.account));
    TRY(dir_ledger_add(&p->ledger, name.domain, dir_usage_of_user(r->bytes)));
    if (dir_ledger_has(&p->ledger, name.domain)) {
        p->taken[p->n++] = r;
    }
    return OK;
}

static enum err quota_reserve_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpQuotaReserve *req = request;
    struct plan *p = plan;
    p->ledger = dir_op_ledger(ox);
    if (req->n_users > RESERVATIONS_MAX) {
        return ERR_LIMIT;
    }
    if (!req->existing && req->n_users != 1) {
        return ERR_INVAL;
    }
    if (!req->existing) {
        TRY(reservation_plan(ox, req->users[0], p));
        return dir_ledger_check(&p->ledger);
    }
    for (size_t i = 0; i < req->n_users; i++) {
        enum err e = unreserved_check(ox, p, req->users[i]->account);
        if (e != ERR_EXISTS) {
            TRY(e);
            TRY(store_optional(reservation_plan(ox, req->users[i], p)));
        }
    }
    return OK;
}

static enum err quota_reserve_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const struct plan *p = plan;
    (void)request;
    (void)result;
    for (size_t i = 0; i < p->n; i++) {
        ox->changed = true;
        TRY(dir_quota_put(&ox->store, (struct account_id){p->taken[i]->account}, p->taken[i]->bytes));
    }
    return dir_ledger_store(&p->ledger);
}

STORAGE_OP(quota_reserve) = {
    .method = METHOD_QUOTA_RESERVE,
    .level = LEVEL_TENANTS,
    .plan_bytes = sizeof(struct plan),
    .prepare = quota_reserve_prepare,
    .commit = quota_reserve_commit,
};

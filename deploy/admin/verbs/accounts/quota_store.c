/* Changes a quota in the account's shard and its reservation in the directory, without a transaction over both. */
#include "deploy/admin/verbs/access/audit.h"
#include "deploy/admin/verbs/accounts/account.h"
#include "deploy/admin/verbs/directory/limits.h"

#define SETTLE_TRIES 20

static enum err reservation_write(struct verb *v, const struct verb_quota_change *c)
{
    Pb__QuotaReservation user = PB__QUOTA_RESERVATION__INIT;
    Pb__OpQuotaReserve op = PB__OP_QUOTA_RESERVE__INIT;
    user.name = (char *)(uintptr_t)c->name;
    user.account = c->account.v;
    user.bytes = c->after.bytes;
    op.users = (Pb__QuotaReservation *[]){&user};
    op.n_users = 1;
    return verb_directory_call(v, rpc_quota_reserve(&op));
}

/* *io_has: the quota that the account has. */
static enum err account_quota_write(struct verb *v, const struct verb_quota_change *c, struct verb_quota quota,
                                    struct verb_quota *io_has)
{
    Pb__OpQuotaSet op = PB__OP_QUOTA_SET__INIT;
    if (quota.bytes == io_has->bytes && quota.messages == io_has->messages) {
        return OK;
    }
    op.account = c->account.v;
    op.quota_bytes = quota.bytes;
    op.quota_messages = quota.messages;
    verb_audit(v, c->name, verb_quota_words(v, io_has->bytes, io_has->messages),
               verb_quota_words(v, quota.bytes, quota.messages));
    TRY(verb_call(v, c->shard, c->account, rpc_quota_set(&op)));
    *io_has = quota;
    return OK;
}

/* Of changes that run at the same time, the last reservation counts. Whoever has written one of the two reads both
 * again, and copies the reservation until they agree. */
static enum err quota_settle(struct verb *v, const struct verb_quota_change *c)
{
    for (int i = 0; i < SETTLE_TRIES; i++) {
        const Pb__ReadAccountResult *row;
        TRY(verb_account_read(v, c->shard, c->account, &row));
        struct verb_quota has = {row->quota_bytes, row->quota_messages};
        struct verb_quota reserved = has;
        TRY(verb_quota_reserved(v, c->name, c->account, &reserved.bytes));
        if (reserved.bytes == has.bytes) {
            return OK;
        }
        TRY(account_quota_write(v, c, reserved, &has));
    }
    return ERR_OVERLOAD;
}

/* A quota that rises is reserved first, and one that falls is released last. */
enum err verb_quota_store(struct verb *v, const struct verb_quota_change *c)
{
    struct verb_quota has = c->before;
    struct verb_reservation r;
    enum err e = OK;
    TRY(verb_reservation_read(v, c->name, c->account, &r));
    if (!r.counted || (c->after.bytes != 0 && c->after.bytes < r.bytes)) {
        TRY(account_quota_write(v, c, c->after, &has));
    }
    if (!r.counted) { /* the domain may have got its first owner meanwhile */
        TRY(verb_reservation_read(v, c->name, c->account, &r));
    }
    if (!r.counted) {
        return OK;
    }
    if (!r.exists || r.bytes != c->after.bytes) {
        e = reservation_write(v, c);
    }
    if (e == OK) {
        TRY(account_quota_write(v, c, c->after, &has));
    }
    TRY(quota_settle(v, c));
    return verb_tenant_refusal(v, e, c->name, (struct verb_growth){.quota_bytes = &c->after.bytes});
}

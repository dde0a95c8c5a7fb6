/* OpKeptDrop, proposed by the leader: one bounded step over the shard's kept messages and removed accounts, oldest
 * first. A step ends with the first account. With `account`, the step concerns only that account. */
#include "proto/base/minmax.h"
#include "storage/apply/account/account_op.h"
#include "storage/apply/account/lazy_expunge.h"
#include "storage/mailbox/kept_limit.h"
#include "storage/mailbox/pb_check.h"
#include "storage/mailbox/restorable.h"

#define KEPT_DROP_FIELD_ACCOUNT 4

static enum err erase_if_oldest(struct op_context *ox, const struct restorable *removed)
{
    uint64_t message_ms = UINT64_MAX;
    struct account_id owner;
    struct op_account *a;
    TRY(store_optional(kept_time_first(&ox->store, &message_ms, &owner)));
    if (message_ms < removed->removed_ms) {
        return OK;
    }
    TRY(store_required(op_account_any(ox, removed->account.v, &a)));
    return account_op_erase(ox, a);
}

static enum err kept_drop_of_account(struct op_context *ox, const Pb__OpKeptDrop *req, uint32_t max, uint64_t weight)
{
    struct op_account *a;
    struct kept_usage usage;
    const enum err e = op_account_any(ox, req->account, &a);
    if (e != OK) {
        return store_optional(e);
    }
    TRY(kept_limit_usage(&ox->store, a->id, &a->row, &usage));
    const uint64_t available = req->only_excess ? usage.excess : usage.weight;
    if (available == 0) {
        return OK;
    }
    if (a->row.state == ACCOUNT_RESTORABLE) {
        return account_op_erase(ox, a);
    }
    return lazy_expunge_drop_oldest(ox, a->id, max, u64_min(weight, available));
}

static enum err kept_drop_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpKeptDrop *req = request;
    uint32_t max = req->messages == 0 || req->messages > KEPT_DROP_MAX ? KEPT_DROP_MAX : req->messages;
    uint64_t bytes = req->bytes == 0 ? UINT64_MAX : req->bytes;
    struct restorable removed = {.removed_ms = UINT64_MAX};
    (void)plan;
    (void)result;
    ox->unrecorded = true; /* no record is needed: a repeated step drops what is due next */
    if (req->account != 0 && ox->head.level >= LEVEL_KEPT_LIMIT) {
        return kept_drop_of_account(ox, req, max, bytes);
    }
    TRY(store_optional(restorable_oldest(&ox->store, &removed)));
    TRY(lazy_expunge_drop_before(ox, u64_min(req->before_ms, removed.removed_ms), max, bytes));
    if (removed.removed_ms < req->before_ms) {
        return erase_if_oldest(ox, &removed);
    }
    return OK;
}

static uint8_t kept_drop_level(struct slice request)
{
    if (pb_has_field(request, KEPT_DROP_FIELD_ACCOUNT)) {
        return LEVEL_KEPT_LIMIT;
    }
    return LEVEL_KEPT;
}

STORAGE_OP(kept_drop) = {
    .method = METHOD_KEPT_DROP,
    .level_of = kept_drop_level,
    .commit = kept_drop_commit,
};

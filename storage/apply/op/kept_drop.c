/* OpKeptDrop, proposed by the leader: one bounded step over the shard's kept messages and removed accounts, oldest
 * first. A step ends with the first account. */
#include "proto/base/minmax.h"
#include "storage/apply/account/account_op.h"
#include "storage/apply/account/lazy_expunge.h"
#include "storage/mailbox/restorable.h"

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

static enum err kept_drop_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpKeptDrop *req = request;
    uint32_t max = req->messages == 0 || req->messages > KEPT_DROP_MAX ? KEPT_DROP_MAX : req->messages;
    uint64_t bytes = req->bytes == 0 ? UINT64_MAX : req->bytes;
    struct restorable removed = {.removed_ms = UINT64_MAX};
    (void)plan;
    (void)result;
    ox->unrecorded = true; /* no record is needed: a repeated step drops what is due next */
    TRY(store_optional(restorable_oldest(&ox->store, &removed)));
    TRY(lazy_expunge_drop_before(ox, u64_min(req->before_ms, removed.removed_ms), max, bytes));
    if (removed.removed_ms < req->before_ms) {
        return erase_if_oldest(ox, &removed);
    }
    return OK;
}

STORAGE_OP(kept_drop) = {
    .method = METHOD_KEPT_DROP,
    .level = LEVEL_KEPT,
    .commit = kept_drop_commit,
};

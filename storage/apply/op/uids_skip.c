/* OpUidsSkip: advances the UIDs and MODSEQs of some accounts in a shard that may have been rolled back. A repeated step
 * only skips more numbers, so it needs no dedupe record. */
#include "proto/schema/ownership.pb-c.h"
#include "storage/apply/context/op.h"
#include "storage/mailbox/account_next.h"
#include "storage/mailbox/ahead.h"
#include "storage/mailbox/pb.h"

#define UIDS_SKIP_ACCOUNTS 50

static enum err uids_skip_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpUidsSkip *req = request;
    (void)plan;
    ox->unrecorded = true;
    if (ox->head.level < LEVEL_OWNERSHIP) {
        return ERR_UNSUPPORTED;
    }
    if (ox->head.shard.v == 0 || ox->head.account.v != 0 || req->from_account == 0) {
        return ERR_INVAL;
    }
    return OK;
}

/* Advances the first account from *io_next on. An account in the last phase of a move is left out, because its rows
 * must stay equal to those in its new shard. */
static enum err uids_skip_account(struct op_context *ox, uint32_t uids, uint64_t *io_next)
{
    struct account_id id;
    struct account_row row;
    struct op_account *loaded;
    const enum err e = account_next(&ox->store, *io_next, &id, &row);
    if (e != OK) {
        *io_next = 0;
        return store_optional(e);
    }
    *io_next = id.v + 1;
    if (row.state != ACCOUNT_LIVE && row.state != ACCOUNT_RESTORABLE) {
        return OK;
    }
    struct account_id previous = {id.v - 1};
    ox->changed = true;
    TRY(ahead_accounts(&ox->store, 1, (struct ahead_skip){uids, ox->head.entry_ms}, &previous));
    return op_account_any(ox, id.v, &loaded); /* Loading the account notifies the full-text index. */
}

static enum err uids_skip_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpUidsSkip *req = request;
    Pb__OpUidsSkipResult answer = PB__OP_UIDS_SKIP_RESULT__INIT;
    (void)plan;
    answer.next_account = req->from_account;
    for (int i = 0; i < UIDS_SKIP_ACCOUNTS && answer.next_account != 0; i++) {
        TRY(uids_skip_account(ox, req->uids, &answer.next_account));
    }
    return pb_pack(&answer.base, result);
}

STORAGE_OP(uids_skip) = {
    .method = METHOD_UIDS_SKIP,
    .gate = OP_GATE_OPEN,
    .level = LEVEL_OWNERSHIP,
    .prepare = uids_skip_prepare,
    .commit = uids_skip_commit,
};

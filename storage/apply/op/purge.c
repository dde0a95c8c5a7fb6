/* OpPurge, proposed by the leader: one bounded step of housekeeping. account 0: for the shard itself. mailbox 0: for
 * the whole account (everything of a removed one, old dedupe records, duplicate records and receipts of a live one).
 * idle: the old dedupe records and duplicate records of many accounts. Nothing happens when nothing is due. */
#include "storage/apply/purge_steps.h"

#include "proto/base/minmax.h"
#include "storage/apply/account/purge_queue.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/copy/cross_receipt.h"
#include "storage/mailbox/dup_records.h"
#include "storage/mailbox/moving.h"

/* rows_max: of each kind. */
static enum err purge_expired(struct op_context *ox, struct op_account *a, uint32_t rows_max)
{
    uint64_t now_ms = ox->head.entry_ms;
    bool none;
    TRY(receipt_expire(ox, a->id, now_ms, &none));
    TRY(dup_records_expire(&ox->store, a->id, now_ms, u64_min(rows_max, PURGE_DUP_RECORDS_MAX)));
    a->dirty = a->dirty || dedupe_expiry_due(&a->row, now_ms, DEDUPE_MS_DEFAULT);
    return dedupe_expire(&ox->store, a->id, &a->row, now_ms, DEDUPE_MS_DEFAULT,
                         (uint32_t)u64_min(rows_max, PURGE_DEDUPE_MAX));
}

/* The accounts share the entry's rows evenly. One that has more stays due. */
static enum err purge_idle_accounts(struct op_context *ox, const Pb__OpPurge *req)
{
    size_t n = u64_min(req->n_idle, PURGE_IDLE_MAX);
    for (size_t i = 0; i < n; i++) {
        struct op_account *a;
        enum err e = op_account_any(ox, req->idle[i], &a);
        if (e == OK && purge_takes_idle(a->row.state)) {
            e = purge_expired(ox, a, (uint32_t)(PURGE_ROWS_MAX / n));
        }
        TRY(store_optional(e));
    }
    return OK;
}

static enum err purge_queued_mailbox(struct op_context *ox, struct op_account *a, uint64_t mailbox)
{
    struct purge_queued q;
    bool done;
    if (mailbox > UINT32_MAX) {
        return OK;
    }
    enum err e = purge_queue_get(&ox->store, a->id, (uint32_t)mailbox, &q);
    if (e != OK) {
        return store_optional(e);
    }
    return purge_mailbox(ox, a, (uint32_t)mailbox, &done);
}

/* The account is in the purge queue until its uploads are gone and its queued mail has been visited. Then it is an idle
 * account like others. */
static enum err purge_kept_account(struct op_context *ox, struct op_account *a)
{
    struct purge_queued q;
    enum err e = purge_queue_get(&ox->store, a->id, 0, &q);
    if (e == ERR_NOTFOUND) {
        return purge_expired(ox, a, PURGE_ROWS_MAX);
    }
    TRY(e);
    return purge_account(ox, a);
}

static enum err purge_old_arrival(struct op_context *ox, struct op_account *a)
{
    struct arrival_row arrival;
    if (ox->head.level < LEVEL_STALE_ARRIVAL) {
        return OK;
    }
    TRY(store_required(arrival_get(&ox->store, a->id, &arrival)));
    if (ox->head.entry_ms < arrival.started_ms + ARRIVAL_MS_MAX) {
        return OK;
    }
    ox->changed = true;
    return purge_cancel_arrival(ox, a);
}

static enum err purge_step(struct op_context *ox, const Pb__OpPurge *req)
{
    struct op_account *a;
    if (req->n_idle > 0 && ox->head.level >= LEVEL_PURGE_IDLE) {
        return purge_idle_accounts(ox, req);
    }
    if (req->account == 0) {
        return purge_shard(ox);
    }
    enum err e = op_account_any(ox, req->account, &a);
    if (e != OK) {
        return store_optional(e);
    }
    switch (a->row.state) {
    case ACCOUNT_REMOVED:
    case ACCOUNT_MOVED:
        if (req->mailbox != 0) {
            return purge_queued_mailbox(ox, a, req->mailbox);
        }
        return purge_account(ox, a);
    case ACCOUNT_CANCELLED:
        return purge_cancelled(ox, a);
    case ACCOUNT_ARRIVING:
        return purge_old_arrival(ox, a);
    case ACCOUNT_FENCED: /* what is being copied must not change */
    case ACCOUNT_ARRIVED:
        return OK;
    default:
        if (req->mailbox != 0) {
            return purge_queued_mailbox(ox, a, req->mailbox);
        }
        if (a->row.state == ACCOUNT_RESTORABLE) {
            return purge_kept_account(ox, a);
        }
        return purge_expired(ox, a, PURGE_ROWS_MAX);
    }
}

static enum err purge_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    (void)plan;
    (void)result;
    ox->unrecorded = true; /* no record is needed: a repeated step purges more */
    return purge_step(ox, request);
}

STORAGE_OP(purge) = {
    .method = METHOD_PURGE,
    .gate = OP_GATE_OPEN,
    .level = LEVEL_PURGE_IDLE,
    .level_field = 3,
    .commit = purge_commit,
};

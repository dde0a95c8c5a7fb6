#include "storage/apply/restoring_settle.h"

#include "proto/base/scope.h"
#include "storage/apply/account/purge_queue.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/handoff_due.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/mailbox/account_next.h"
#include "storage/mailbox/email.h"
#include "storage/mailbox/moving.h"
#include "storage/mailbox/restorable.h"
#include "storage/mailbox/rights.h"

/* --- accounts --- */

/* The source of a move purges the account only after the move's row has gone. */
static enum err account_describe(const struct store *s, struct shard_id shard, struct account_id a,
                                 const struct account_row *row, struct restoring_account *out)
{
    struct move_row move;
    enum err e = move_get(s, a, &move);
    TRY(store_optional(e));
    bool leaves = e == OK;
    bool sealed = leaves && move.state == MOVE_SEALED && row->state == ACCOUNT_MOVED;
    *out =
        (struct restoring_account){.account = a.v,
                                   .modseq = row->modseq,
                                   .shard = shard.v,
                                   .elsewhere = account_is_away(row->state) ? row->inbox : 0,
                                   .state = (uint16_t)row->state,
                                   .whole = sealed || !account_is_away(row->state),
                                   .moving = leaves || row->state == ACCOUNT_ARRIVING || row->state == ACCOUNT_ARRIVED,
                                   .next_mailbox = row->next_mailbox};
    return grantee_last(s, a, &out->last_grantee);
}

enum err restoring_account_get(const struct store *s, struct shard_id shard, struct account_id a,
                               struct restoring_account *out)
{
    struct account_row row;
    TRY(account_get(s, a, &row));
    return account_describe(s, shard, a, &row, out);
}

static enum err accounts_list(const struct store *s, struct shard_id shard, uint64_t from, struct buf *out)
{
    for (size_t i = 0; i < RESTORING_PAGE_ITEMS && from != 0;) {
        struct restoring_account item;
        struct account_row row;
        struct account_id a = {0};
        enum err e = account_next(s, from, &a, &row);
        if (e == ERR_CORRUPT && a.v >= from) { /* its row was damaged, and the backup lacks it */
            from = a.v + 1;
            continue;
        }
        if (e != OK) {
            return store_optional(e);
        }
        TRY(account_describe(s, shard, a, &row, &item));
        TRY(buf_append(out, &item, sizeof(item)));
        from = a.v + 1;
        i++;
    }
    return OK;
}

/* The seal has put the destination in the place of INBOX's id. */
static enum err account_keep(const struct store *s, struct account_id a, struct account_row *row)
{
    struct tree_entry inbox;
    if (row->state == ACCOUNT_MOVED) {
        TRY(store_required(tree_child(s, a, 0, slice_str("INBOX"), &inbox)));
        row->inbox = inbox.mailbox;
    }
    if (row->state == ACCOUNT_MOVED || row->state == ACCOUNT_FENCED || row->state == ACCOUNT_ARRIVED) {
        row->state = ACCOUNT_LIVE;
    }
    return OK;
}

static enum err account_give_up(const struct store *s, const struct restoring_account *found, uint32_t location,
                                uint64_t now_ms, struct account_row *row)
{
    const struct account_id a = {found->account};
    const struct purge_queued q = {.entry_ms = now_ms};
    if (row->state == ACCOUNT_REMOVED) {
        return OK;
    }
    row->inbox = location;
    if (row->state == ACCOUNT_RESTORABLE) {
        TRY(restorable_del(s, a));
    }
    if (row->state == ACCOUNT_ARRIVING || row->state == ACCOUNT_ARRIVED) {
        row->state = ACCOUNT_CANCELLED;
    } else if (found->whole) {
        row->state = ACCOUNT_MOVED;
    } else {
        return OK; /* it is being purged already, or was */
    }
    return purge_queue_put(s, a, 0, &q);
}

enum err restoring_account_settle(const struct store *s, struct shard_id shard,
                                  const struct restoring_location *location, uint64_t now_ms)
{
    const struct account_id a = {location->account};
    struct restoring_account found;
    struct account_row row;
    struct move_row move;
    enum err e = account_get(s, a, &row);
    if (e != OK || a.v == 0 || location->shard == 0 || location->shard > SHARDS_MAX) {
        return store_optional(e);
    }
    TRY(account_describe(s, shard, a, &row, &found));
    if (location->shard != shard.v) {
        TRY(account_give_up(s, &found, (uint32_t)location->shard, now_ms, &row));
    } else if (found.whole) {
        TRY(account_keep(s, a, &row));
    } else {
        return OK;
    }
    if (move_get(s, a, &move) != ERR_NOTFOUND) {
        TRY(move_del(s, a));
    }
    TRY(arrival_del(s, a));
    return account_put(s, a, &row);
}

static enum err accounts_settle(const struct store *s, struct shard_id shard, struct slice locations, uint64_t now_ms)
{
    struct restoring_location location;
    for (size_t at = 0; at < locations.n; at += sizeof(location)) {
        memcpy(&location, locations.p + at, sizeof(location));
        TRY(restoring_account_settle(s, shard, &location, now_ms));
    }
    return OK;
}

/* --- handoffs --- */

/* An older handoff is treated like a restored one in any case, and replicas of an older program would not mark it. */
static enum err handoff_mark(const struct store *s, const struct handoff_due *due)
{
    struct handoff_head head;
    struct slice op;
    struct key k;
    SCOPED_BUF(value, SIZE_MAX / 2);
    if (due->older) {
        return OK;
    }
    handoff_key(&k, s, due->index, due->slot);
    TRY(store_required(store_get_long(s, &k, &value)));
    TRY(handoff_decode(buf_slice(&value), &head, &op));
    head.flags |= HANDOFF_RESTORED;
    memcpy(value.base + value.off, &head, sizeof(head));
    return store_put_long(s, &k, buf_slice(&value));
}

static enum err handoffs_list(const struct store *s, struct shard_id shard, struct slice after, struct buf *out)
{
    struct restoring_handoff item = {.from = shard.v};
    SCOPED_BUF(op, SIZE_MAX / 2);
    if (after.n > 0) {
        memcpy(&item, after.p, sizeof(item));
    }
    for (size_t i = 0; i < RESTORING_PAGE_ITEMS; i++) {
        struct handoff_due due;
        buf_reset(&op);
        enum err e = handoff_due_next(s->t, s->prefix, item.index, item.slot, &due, &op);
        if (e != OK) {
            return store_optional(e);
        }
        TRY(handoff_mark(s, &due));
        item = (struct restoring_handoff){.index = due.index,
                                          .entry_ms = due.entry_ms,
                                          .slot = due.slot,
                                          .from = shard.v,
                                          .to = due.to.v,
                                          .notifies = due.method == METHOD_DELIVER};
        TRY(buf_append(out, &item, sizeof(item)));
    }
    return OK;
}

/* answer: as in a receipt. One that cannot be read counts as a refusal. */
static enum err answer_refuses(struct slice answer, bool *out)
{
    ProtobufCMessage *m = NULL;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    *out = true;
    if (answer.n < APPLY_RESULT_HEAD_BYTES || get_le32(answer.p) != OK) {
        return OK;
    }
    const struct slice packed = slice_sub(answer, APPLY_RESULT_HEAD_BYTES, answer.n);
    enum err e = pb_unpack(&pb__op_deliver_result__descriptor, packed, &arena, &m);
    if (e != OK) {
        return e == ERR_INVAL ? OK : e;
    }
    const Pb__OpDeliverResult *result = (const Pb__OpDeliverResult *)m;
    *out = false;
    for (size_t i = 0; i < result->n_recipients; i++) {
        *out = *out || result->recipients[i]->err != OK;
    }
    return OK;
}

/* A handoff whose end has notices to make is not listed. It stays, and its next try gets the same answer. */
static enum err delivered_list(const struct store *s, struct slice handoffs, struct buf *out)
{
    struct restoring_handoff h;
    SCOPED_BUF(answer, SIZE_MAX / 2);
    for (size_t at = 0; at < handoffs.n; at += sizeof(h)) {
        bool delivered;
        bool refuses = false;
        memcpy(&h, handoffs.p + at, sizeof(h));
        const struct handoff_due due = {.index = h.index, .slot = h.slot, .older = true};
        const Pb__HandoffAttempt attempt = handoff_due_attempt((struct shard_id){h.from}, &due);
        buf_reset(&answer);
        TRY(handoff_receipt_find(s, &attempt, &answer, &delivered));
        if (delivered && h.notifies != 0) {
            TRY(answer_refuses(buf_slice(&answer), &refuses));
        }
        if (delivered && !refuses) {
            TRY(buf_append(out, &h, sizeof(h)));
        }
    }
    return OK;
}

static enum err handoff_drop(const struct store *s, const struct restoring_handoff *h)
{
    struct handoff_head head;
    struct slice op;
    struct key k;
    SCOPED_BUF(value, SIZE_MAX / 2);
    handoff_key(&k, s, h->index, h->slot);
    enum err e = store_get_long(s, &k, &value);
    if (e != OK) {
        return store_optional(e);
    }
    TRY(handoff_decode(buf_slice(&value), &head, &op));
    TRY(store_del_long(s, &k));
    if ((head.flags & HANDOFF_RECEIPT) != 0) {
        TRY(handoff_last_end_raise(s, h->index));
    }
    return body_ref_drop(s, head.body_index, (uint16_t)head.body_ordinal, head.entry_ms);
}

static enum err handoffs_drop(const struct store *s, struct slice handoffs)
{
    struct restoring_handoff h;
    for (size_t at = 0; at < handoffs.n; at += sizeof(h)) {
        memcpy(&h, handoffs.p + at, sizeof(h));
        TRY(handoff_drop(s, &h));
    }
    return OK;
}

/* --- the steps --- */

bool restoring_settle_is_valid(const Pb__OpRestore *step)
{
    size_t item = sizeof(struct restoring_handoff);
    if (step->step == PB__OP_RESTORE__STEP__SETTLE) {
        item = sizeof(struct restoring_location);
    }
    return step->step >= PB__OP_RESTORE__STEP__ACCOUNTS && step->step <= PB__OP_RESTORE__STEP__HANDOFFS_DONE &&
           step->data.len % item == 0 && step->data.len / item <= RESTORING_PAGE_ITEMS;
}

enum err restoring_settle(const struct store *s, struct shard_id shard, const Pb__OpRestore *step, uint64_t now_ms,
                          struct buf *out)
{
    const struct slice data = pb_slice(step->data);
    switch ((int)step->step) {
    case PB__OP_RESTORE__STEP__ACCOUNTS:
        return accounts_list(s, shard, step->index, out);
    case PB__OP_RESTORE__STEP__SETTLE:
        return accounts_settle(s, shard, data, now_ms);
    case PB__OP_RESTORE__STEP__HANDOFFS:
        return handoffs_list(s, shard, data, out);
    case PB__OP_RESTORE__STEP__DELIVERED:
        return delivered_list(s, data, out);
    default:
        return handoffs_drop(s, data);
    }
}

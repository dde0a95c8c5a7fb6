/* OpQueueBegin, proposed by the leader: leases parcels to a relay. It leaves out those that are not due, are leased or
 * held, have had another attempt meanwhile, or whose account is moving. ERR_INVAL, ERR_LIMIT. */
#include "proto/mail/queue_lease.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/apply/queue/queue_removed.h"
#include "storage/apply/queue/source_turn.h"
#include "storage/queue/hold.h"

static enum err queue_begin_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpQueueBegin *req = request;
    (void)plan;
    ox->unrecorded = true; /* no record is needed: each attempt begins only once */
    if (req->holder == 0 || req->lease_ms == 0) {
        return ERR_INVAL;
    }
    if (req->n_refs > QUEUE_BATCH_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

/* A notice may go early, together with others of its message. */
static bool may_begin(const struct parcel_row *row, uint64_t now_ms)
{
    if (row->state == PARCEL_WAITING) {
        return row->due_ms <= now_ms || parcel_is_notice(row);
    }
    return row->state == PARCEL_READY;
}

/* The retry of a held account joins its ready parcels, which the scheduler passes with one seek. */
static enum err set_aside(struct queue_work *q, const struct parcel *p)
{
    struct parcel_row row = p->row;
    if (row.state == PARCEL_READY) {
        return OK;
    }
    row.state = PARCEL_READY;
    row.due_ms = 0;
    return queue_row_update(q, p, &row);
}

/* Mail gets a last attempt at its expiry, unless the sender wants it back by then (RFC 2852). */
static enum err return_if_overdue(struct queue_work *q, const struct parcel *found, bool *out_returned)
{
    struct queue_parcel p;
    if (q->now_ms < found->row.expires_ms) {
        return OK;
    }
    TRY(queue_parcel_open(q, found, &p));
    if ((p.mail.row.flags & QUEUE_FLAG_BY_RETURN) == 0) {
        return OK;
    }
    *out_returned = true;
    TRY(queue_parcel_age(&p));
    return queue_parcel_close(&p);
}

/* Takes care of a parcel that is due and yet must not leave. */
static enum err keep_back(struct queue_work *q, const struct parcel *p, bool *out_kept)
{
    struct hold hold;
    if (parcel_is_notice(&p->row)) {
        return queue_removed_notice(q, p, out_kept);
    }
    if (parcel_is_source_mail(&p->row)) { /* it is not the account's own mail, which a hold of sending stops */
        return source_turn_keep_back(q, p, out_kept);
    }
    TRY(hold_get(q->store, p->id.account, &hold));
    if (hold.on) {
        *out_kept = true;
        return set_aside(q, p);
    }
    TRY(queue_removed_list(q, p, out_kept));
    if (*out_kept) {
        return OK;
    }
    return return_if_overdue(q, p, out_kept);
}

static enum err lease_open(struct queue_work *q, const Pb__OpQueueBegin *req, const struct parcel *p)
{
    struct parcel_row row = p->row;
    row.state = PARCEL_LEASED;
    row.attempt++;
    row.holder = req->holder;
    row.lease_ms = queue_lease_length_ms(row.site, req->lease_ms);
    row.due_ms = q->now_ms + row.lease_ms;
    if (row.silent < UINT8_MAX) {
        row.silent++;
    }
    return queue_row_update(q, p, &row);
}

/* An error that is not the store's: the parcel is not taken. */
static enum err begin_one(struct queue_work *q, const Pb__OpQueueBegin *req, const Pb__QueueRef *ref)
{
    struct op_account *a;
    struct parcel p;
    bool kept = false;
    TRY(queue_account(q->ox, ref->account, &a));
    TRY(parcel_get(q->store, parcel_id_of(ref), &p));
    if (p.row.attempt != ref->attempt || !may_begin(&p.row, q->now_ms)) {
        return ERR_STALE;
    }
    TRY(keep_back(q, &p, &kept));
    if (kept) {
        return ERR_LOCKED;
    }
    return lease_open(q, req, &p);
}

static enum err queue_begin_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpQueueBegin *req = request;
    Pb__OpQueueBeginResult answer = PB__OP_QUEUE_BEGIN_RESULT__INIT;
    uint8_t taken[QUEUE_BATCH_MAX] = {0};
    struct queue_work q;
    struct hold stop;
    (void)plan;
    TRY(queue_work_begin(&q, ox));
    TRY(hold_get_switch(q.store, &stop));
    for (size_t i = 0; !stop.on && i < req->n_refs; i++) {
        enum err e = begin_one(&q, req, req->refs[i]);
        if (op_error_is_fatal(e)) {
            return e;
        }
        taken[i] = e == OK;
    }
    TRY(queue_work_end(&q));
    answer.taken = pb_bytes(slice_make(taken, req->n_refs));
    return pb_pack(&answer.base, result);
}

STORAGE_OP(queue_begin) = {
    .method = METHOD_QUEUE_BEGIN,
    .gate = OP_GATE_OPEN,
    .level = LEVEL_QUEUE,
    .prepare = queue_begin_prepare,
    .commit = queue_begin_commit,
};

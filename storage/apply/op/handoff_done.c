/* OpHandoffDone: another shard has delivered a handoff, or has refused recipients for good. Queues notices for those,
 * and removes the row and its reference to the body. A row that is gone is fine. `shard` is the handoff's slot
 * (apply/delivery/handoff.h). ERR_INVAL: the statuses are not those of this handoff. */
#include "proto/base/bytes.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/handoff_due.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/apply/delivery/sending.h"

struct handoff_done_plan {
    bool there;
    struct handoff_head head;
    Pb__OpDeliver *refused; /* the handoff, if recipients were refused */
};

static enum err read_refused(struct op_context *ox, const Pb__OpHandoffDone *req, struct slice op,
                             struct handoff_done_plan *p)
{
    ProtobufCMessage *m;
    if (req->n_statuses == 0 || ox->head.level < LEVEL_NOTICES || planted(PLANT_HANDOFF_UNTOLD)) {
        return OK;
    }
    if ((p->head.flags & HANDOFF_SEND) != 0 || req->n_statuses != p->head.recipients) {
        return ERR_INVAL;
    }
    TRY(pb_unpack_stored(&pb__op_deliver__descriptor, op, ox->arena, &m));
    p->refused = (Pb__OpDeliver *)m;
    if (p->refused->n_recipients != req->n_statuses) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

static struct shard_id target_of(const Pb__OpHandoffDone *req, const struct handoff_done_plan *p)
{
    return (struct shard_id){(p->head.flags & HANDOFF_ACTIVATED) != 0 ? req->shard & HANDOFF_SHARD_MAX : req->shard};
}

/* Whether it has waited for room, and found none. Such a try leaves no record. */
static bool wait_expired(const struct op_context *ox, const Pb__OpHandoffDone *req, const struct handoff_done_plan *p)
{
    for (size_t i = 0; i < req->n_statuses; i++) {
        if (req->statuses[i] != ERR_QUOTA) {
            return false;
        }
    }
    return target_of(req, p).v == ox->head.shard.v;
}

/* Whether a recorded answer says anything else than that all mailboxes are full. */
static enum err answer_differs(struct op_context *ox, struct slice answer, bool *out)
{
    ProtobufCMessage *m;
    if (answer.n < APPLY_RESULT_HEAD_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (get_le32(answer.p) != OK) {
        *out = get_le32(answer.p) != ERR_QUOTA;
        return OK;
    }
    struct slice packed = slice_sub(answer, APPLY_RESULT_HEAD_BYTES, answer.n);
    TRY(pb_unpack_stored(&pb__op_deliver_result__descriptor, packed, ox->arena, &m));
    const Pb__OpDeliverResult *result = (const Pb__OpDeliverResult *)m;
    for (size_t i = 0; i < result->n_recipients; i++) {
        *out = *out || result->recipients[i]->err != ERR_QUOTA;
    }
    return OK;
}

/* Records the refusal as the handoff's answer, so that a late try cannot deliver what is given up.
 * Sets *io_overtaken if such a try came first: its answer counts instead. */
static enum err refusal_record(struct op_context *ox, const Pb__OpHandoffDone *req, const struct handoff_done_plan *p,
                               bool *io_overtaken)
{
    const struct u128 id = handoff_request_id(ox->head.shard, req->index, req->shard);
    const struct handoff_due due = {.index = req->index, .slot = req->shard};
    const Pb__HandoffAttempt attempt = handoff_due_attempt(ox->head.shard, &due);
    struct op_account *owner;
    uint8_t refusal[APPLY_RESULT_HEAD_BYTES];
    bool found;
    SCOPED_BUF(answer, SIZE_MAX / 2);
    TRY(op_account_any(ox, 0, &owner));
    TRY(handoff_receipt_find(&ox->store, &attempt, &answer, &found));
    if (!found) {
        TRY(dedupe_find(&ox->store, owner->id, &owner->row, ox->head.entry_ms, DEDUPE_MS_DEFAULT, &id, &answer,
                        &found));
    }
    if (found) {
        return answer_differs(ox, buf_slice(&answer), io_overtaken);
    }
    put_le32(refusal, ERR_QUOTA);
    if (ox->head.level >= LEVEL_HANDOFF_RECEIPTS || (p->head.flags & HANDOFF_RECEIPT) != 0) {
        TRY(handoff_receipt_put(&ox->store, &attempt, slice_make(refusal, sizeof(refusal))));
    }
    owner->dirty = true;
    return dedupe_put(&ox->store, owner->id, &owner->row, ox->head.entry_ms, &id, slice_make(refusal, sizeof(refusal)));
}

static enum err notify_refused(struct op_context *ox, const Pb__OpHandoffDone *req, const struct handoff_done_plan *p)
{
    struct op_mail mail = {.body = {.ref = handoff_body(&p->head), .uses = 1}, /* the row's */
                           .packed = (uint16_t)p->refused->packed,
                           .record = pb_slice(p->refused->record),
                           .author = p->refused->author};
    return sending_give_up(ox, &mail, p->refused, req->statuses, target_of(req, p));
}

static enum err handoff_done_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpHandoffDone *req = request;
    struct key k;
    struct slice op;
    struct handoff_done_plan *p = plan;
    SCOPED_BUF(value, SIZE_MAX / 2);
    handoff_key(&k, &ox->store, req->index, req->shard);
    enum err e = store_get_long(&ox->store, &k, &value);
    if (e != OK) {
        return store_optional(e);
    }
    p->there = true;
    TRY(handoff_decode(buf_slice(&value), &p->head, &op));
    return read_refused(ox, req, op, p);
}

static enum err handoff_done_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpHandoffDone *req = request;
    const struct handoff_done_plan *p = plan;
    struct key k;
    (void)result;
    ox->unrecorded = true; /* no record is needed: the row never comes back */
    if (!p->there) {
        return OK;
    }
    bool overtaken = false;
    if (p->refused != NULL && wait_expired(ox, req, p)) {
        TRY(refusal_record(ox, req, p, &overtaken));
    }
    if (overtaken) {
        return OK; /* the row stays, and its next try gets that answer */
    }
    if (p->refused != NULL) {
        TRY(notify_refused(ox, req, p));
    }
    handoff_key(&k, &ox->store, req->index, req->shard);
    return handoff_row_delete(ox, &k, handoff_body(&p->head));
}

STORAGE_OP(handoff_done) = {
    .method = METHOD_HANDOFF_DONE,
    .plan_bytes = sizeof(struct handoff_done_plan),
    .prepare = handoff_done_prepare,
    .commit = handoff_done_commit,
};

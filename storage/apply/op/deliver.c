/* OpDeliver: delivers one message to recipients of this shard (apply/delivery/delivery.h), and leaves a handoff row for
 * each other shard. The body is stored once. If nobody gets it and nothing is handed off, the reply has the status of
 * the recipients, when that is the same for all, and the body is dropped. ERR_INVAL, ERR_LIMIT, ERR_NOTFOUND
 * (reservation), ERR_EXPIRED (a pending delivery). With `pending` it only stores a pending delivery
 * (apply/delivery/pending.h). */
#include "storage/apply/delivery/alias_members.h"
#include "storage/apply/delivery/delivery.h"
#include "storage/apply/delivery/delivery_grant.h"
#include "storage/apply/delivery/delivery_trace.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/apply/delivery/sending.h"

static enum err deliver_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDeliver *req = request;
    if (req->n_recipients + req->n_handoffs == 0) {
        return ERR_INVAL;
    }
    enum err e = delivery_prepare(ox, req, plan);
    if (e == ERR_NOTFOUND && handoff_attempt_of(&ox->head, &req->base) != NULL) {
        ox->unrecorded = true; /* the reservation has expired, and the next attempt makes another one */
        return ERR_UNAVAILABLE;
    }
    return e;
}

/* For a message that nobody got: the recipients' error, when it is the same for all. */
static enum err common_refusal(const Pb__OpDeliverResult *answer)
{
    for (size_t i = 1; i < answer->n_recipients; i++) {
        if (answer->recipients[i]->err != answer->recipients[0]->err) {
            return OK;
        }
    }
    if (answer->n_recipients == 0) {
        return OK;
    }
    return err_from_wire(answer->recipients[0]->err);
}

static enum err deliver_as_pending(struct op_context *ox, struct delivery *d, struct buf *result)
{
    Pb__OpDeliverResult answer = PB__OP_DELIVER_RESULT__INIT;
    for (size_t i = 0; i < d->req->n_handoffs; i++) {
        TRY(handoff_put_pending(ox, d->req, d->req->handoffs[i], &d->mail));
    }
    answer.pending_id = pending_id_make(ox->head.shard, ox->pos.index);
    return pb_pack(&answer.base, result);
}

/* Whether the client's reply cannot name the recipient. */
static bool shares_reply(const Pb__OpDeliver *req, size_t recipient)
{
    for (size_t i = 0; i < req->n_wait; i++) {
        if (req->wait[i] == recipient) {
            return true;
        }
    }
    return req->recipients[recipient]->failure != NULL;
}

/* Others have taken the message, so the client gets a 250. A handoff's refusals are told by OpHandoffDone. */
static enum err give_up_refused(struct op_context *ox, struct delivery *d)
{
    const Pb__OpDeliver *req = d->req;
    uint32_t statuses[OP_RECIPIENTS_MAX];
    bool any = false;
    if (ox->head.level < LEVEL_NOTICES || req->origin == NULL || req->handoff || !ox->changed) {
        return OK;
    }
    for (size_t i = 0; i < req->n_recipients; i++) {
        d->statuses[i]->given_up = d->statuses[i]->err != OK && shares_reply(req, i);
        statuses[i] = d->statuses[i]->given_up ? d->statuses[i]->err : OK;
        any = any || d->statuses[i]->given_up;
    }
    if (!any) {
        return OK;
    }
    return sending_give_up(ox, &d->mail, req, statuses, ox->head.shard);
}

static enum err deliver_now(struct op_context *ox, struct delivery *d, struct buf *result)
{
    const Pb__OpDeliver *req = d->req;
    Pb__OpDeliverResult answer = PB__OP_DELIVER_RESULT__INIT;
    TRY(delivery_store(ox, d));
    delivery_let_wait(ox, d);
    TRY(alias_members_mark(ox, d));
    TRY(delivery_plan_handoffs(ox, d, 0));
    for (size_t i = 0; i < d->n_handoffs; i++) {
        TRY(handoff_put(ox, req, d->handoffs[i], &d->mail));
    }
    TRY(delivery_activate_pending(ox, d, 0));
    TRY(delivery_trace(ox, d));
    TRY(give_up_refused(ox, d));
    TRY(delivery_end(ox, d));
    answer.recipients = d->statuses;
    answer.n_recipients = req->n_recipients;
    answer.handed_off = d->any_away || d->activated > 0;
    answer.taken_at = handoff_taken_at(ox, &req->base);
    if (!ox->changed) {
        enum err refusal = common_refusal(&answer);
        ox->unrecorded =
            req->handoff && refusal == ERR_QUOTA; /* the handoff comes again under this id until there is room */
        TRY(refusal);
    }
    return pb_pack(&answer.base, result);
}

static enum err deliver_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    if (delivery_is_pending(ox, request)) {
        return deliver_as_pending(ox, plan, result);
    }
    return deliver_now(ox, plan, result);
}

static uint8_t deliver_level(struct slice request)
{
    uint32_t field = op_highest_field(request);
    if (field >= 80) { /* journal */
        return LEVEL_JOURNAL;
    }
    if (field >= 16) { /* attempt */
        return LEVEL_HANDOFF_RECEIPTS;
    }
    if (field >= 11) { /* outcomes, pending */
        return LEVEL_SIEVE;
    }
    if (field >= 9) { /* packed, threading */
        return LEVEL_PACKED;
    }
    if (field >= 7) { /* wait, id */
        return LEVEL_COPIES_WAIT;
    }
    return LEVEL_FIRST;
}

STORAGE_OP(deliver) = {
    .method = METHOD_DELIVER,
    .grant_check = delivery_grant_deliver,
    .grows = true,
    .takes_body = true,
    .gate = OP_GATE_AWAY,
    .level_of = deliver_level,
    .plan_bytes = sizeof(struct delivery),
    .prepare = deliver_prepare,
    .commit = deliver_commit,
};

#include "storage/apply/delivery/handoff_change.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/apply/context/op_internal.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/handoff_due.h"
#include "storage/apply/delivery/handoff_receipt.h"
#include "storage/apply/delivery/sending.h"

/* An attempt adds its name and the frame's head. */
#define HANDOFF_OP_BYTES_MAX (RPC_FRAME_BYTES_MAX - 2048)
/* The leader may read a handoff before this entry is applied, and deliver it all the same. */
#define DUE_EARLY_MS 2000

struct change {
    struct queue_work *q;
    const Pb__OpQueueChange *req;
    char *reason;
    const char *script_owner; /* NULL: anybody */
    Pb__OpQueueChangeResult *answer;
};

/* One handoff, unpacked. */
struct row {
    struct arena *arena;
    struct key key;
    struct handoff_head head;
    ProtobufCMessage *op;
    Pb__OpSend *send;     /* NULL: it is an OpDeliver */
    Pb__OpDeliver copies; /* a view of either */
};

static enum err row_read(const struct store *s, struct row *io)
{
    struct slice op;
    SCOPED_BUF(value, SIZE_MAX / 2);
    TRY(store_required(store_get_long(s, &io->key, &value)));
    TRY(handoff_decode(buf_slice(&value), &io->head, &op));
    if ((io->head.flags & HANDOFF_SEND) == 0) {
        TRY(pb_unpack_stored(&pb__op_deliver__descriptor, op, io->arena, &io->op));
        io->copies = *(Pb__OpDeliver *)io->op;
        return OK;
    }
    TRY(pb_unpack_stored(&pb__op_send__descriptor, op, io->arena, &io->op));
    io->send = (Pb__OpSend *)io->op;
    io->copies = sending_local_delivery(io->send);
    return io->send->n_mails > 0 && io->send->mails[0]->message != NULL ? OK : ERR_HERE(ERR_CORRUPT);
}

static enum err row_write(struct op_context *ox, const struct row *r)
{
    ox->changed = true;
    TRY(store_del_long(&ox->store, &r->key)); /* it may need fewer pieces now */
    return handoff_write(&ox->store, &r->key, &r->head, r->op);
}

/* --- a scheduled message --- */

/* The other handoffs of a message are its recipients' pending deliveries, which are neither counted nor traced. */
static enum err scheduled_tell(const struct change *c, const struct row *r, Pb__TraceEvent__Kind kind)
{
    if (r->send == NULL) {
        return OK;
    }
    const char **addresses = arena_calloc(r->arena, r->copies.n_recipients + 1, sizeof(*addresses));
    struct queue_mail mail = {.q = c->q, .row.accepted_ms = r->send->accepted_ms};
    Pb__QueueMessage message = *r->send->mails[0]->message;
    struct trace event = {.kind = kind, .recipients = addresses, .reason = c->reason, .local = true};
    TRY_ALLOC(addresses);
    for (size_t i = 0; i < r->copies.n_recipients; i++) {
        addresses[event.n_recipients] = r->copies.recipients[i]->address;
        event.n_recipients += r->copies.recipients[i]->address[0] != '\0';
    }
    c->answer->recipients += (uint32_t)r->copies.n_recipients;
    for (size_t i = 0; i < r->send->n_mails; i++) {
        c->answer->recipients += sending_recipients(r->send->mails[i]);
    }
    message.message_id = r->send->message_id;
    message.author = r->send->author;
    mail.message = &message;
    return event.n_recipients > 0 ? queue_mail_trace(&mail, event) : OK;
}

static enum err scheduled_write(const struct change *c, struct row *r, uint32_t flags, const char *reason)
{
    r->head.flags = flags;
    if (r->send != NULL) {
        r->send->mails[0]->hold = (char *)(uintptr_t)reason;
    }
    return row_write(c->q->ox, r);
}

/* A handoff that is due may have been delivered, so it is left alone. */
static enum err scheduled_change(const struct change *c, struct row *r)
{
    const bool held = (r->head.flags & HANDOFF_HELD) != 0;
    const bool scheduled = (r->head.flags & HANDOFF_POSTPONED) != 0 && c->q->now_ms + DUE_EARLY_MS < r->head.entry_ms;
    if (c->req->how == PB__OP_QUEUE_CHANGE__HOW__HOLD && scheduled && !held) {
        TRY(scheduled_write(c, r, r->head.flags | HANDOFF_HELD, c->reason));
        return scheduled_tell(c, r, PB__TRACE_EVENT__KIND__HELD);
    }
    if (c->req->how == PB__OP_QUEUE_CHANGE__HOW__RELEASE && held) {
        r->head.entry_ms = u64_max(r->head.entry_ms, c->q->now_ms);
        if (r->send != NULL) {
            r->send->wait_until_ms = u64_max(r->send->wait_until_ms, r->head.entry_ms + HANDOFF_ROOM_WAIT_MS);
        }
        TRY(scheduled_write(c, r, r->head.flags & ~HANDOFF_HELD, ""));
        return scheduled_tell(c, r, PB__TRACE_EVENT__KIND__RELEASED);
    }
    if (c->req->how == PB__OP_QUEUE_CHANGE__HOW__DROP && (scheduled || held)) {
        TRY(handoff_row_delete(c->q->ox, &r->key, handoff_body(&r->head)));
        return scheduled_tell(c, r, PB__TRACE_EVENT__KIND__DROPPED);
    }
    return OK;
}

/* --- what a user's scripts send --- */

/* Adds the recipients that it has held to *io_held. */
static enum err recipient_hold_mails(const struct change *c, const struct row *r, Pb__Recipient *to, uint32_t *io_held)
{
    const Pb__Outcome *outcome;
    Pb__QueueMail *mails[OUTCOME_ALL_MAILS_MAX];
    const uint32_t before = *io_held;
    SCOPED_BUF(packed, SIZE_MAX / 2);
    TRY(outcome_unpack(r->arena, to, r->head.body_bytes, &outcome));
    const size_t n = outcome_mails_of(outcome, c->script_owner, mails);
    for (size_t i = 0; i < n; i++) {
        if (mails[i]->hold[0] == '\0') {
            mails[i]->hold = c->reason;
            *io_held += sending_recipients(mails[i]);
        }
    }
    if (*io_held == before) {
        return OK;
    }
    TRY(pb_pack(&outcome->base, &packed));
    to->outcome = (ProtobufCBinaryData){packed.len, arena_dup(r->arena, buf_slice(&packed).p, packed.len)};
    return to->outcome.data == NULL ? ERR_NOMEM : OK;
}

/* The handoff is delivered as before, and these mails then enter the queue as held parcels. held: the recipients that
 * the caller has held in the row. */
static enum err script_mails_hold(const struct change *c, const struct row *r, uint32_t held)
{
    for (size_t i = 0; i < r->copies.n_recipients; i++) {
        if (r->copies.outcomes && r->copies.recipients[i]->has_outcome) {
            TRY(recipient_hold_mails(c, r, r->copies.recipients[i], &held));
        }
    }
    if (held == 0) {
        return OK;
    }
    if (protobuf_c_message_get_packed_size(r->op) > HANDOFF_OP_BYTES_MAX) {
        c->answer->busy++;
        return OK;
    }
    c->answer->recipients += held;
    return row_write(c->q->ox, r);
}

/* --- the walk --- */

static enum err handoff_change(const struct change *c, uint64_t index, uint32_t slot)
{
    SCOPED_ARENA(arena, OP_ARENA_BYTES);
    struct row r = {.arena = &arena};
    handoff_key(&r.key, c->q->store, index, slot);
    TRY(row_read(c->q->store, &r));
    return c->req->script_owner[0] != '\0' ? script_mails_hold(c, &r, 0) : scheduled_change(c, &r);
}

static enum err outgoing_hold(const struct change *c, uint64_t index, uint32_t slot)
{
    SCOPED_ARENA(arena, OP_ARENA_BYTES);
    struct row r = {.arena = &arena};
    uint32_t held = 0;
    handoff_key(&r.key, c->q->store, index, slot);
    TRY(row_read(c->q->store, &r));
    for (size_t i = 1; r.send != NULL && i < r.send->n_mails; i++) {
        if (r.send->mails[i]->hold[0] == '\0') {
            r.send->mails[i]->hold = c->reason;
            held += sending_recipients(r.send->mails[i]);
        }
    }
    return script_mails_hold(c, &r, held);
}

static enum err recipients_mark(struct op_context *ox, uint64_t index, uint32_t slot)
{
    SCOPED_ARENA(arena, OP_ARENA_BYTES);
    struct row r = {.arena = &arena};
    handoff_key(&r.key, &ox->store, index, slot);
    TRY(row_read(&ox->store, &r));
    for (size_t i = 0; i < r.copies.n_recipients; i++) {
        r.copies.recipients[i]->inherited = true;
    }
    if (protobuf_c_message_get_packed_size(r.op) > HANDOFF_OP_BYTES_MAX) {
        return OK;
    }
    return row_write(ox, &r);
}

/* A handoff must fit into a frame. One with hundreds of mails may have room only for a short reason. */
enum err handoff_hold_outgoing(struct queue_work *q, uint64_t index, uint32_t slot, char *reason)
{
    char short_reason[] = "held";
    Pb__OpQueueChangeResult answer = PB__OP_QUEUE_CHANGE_RESULT__INIT;
    struct change c = {.q = q, .reason = reason, .answer = &answer};
    TRY(recipients_mark(q->ox, index, slot));
    TRY(outgoing_hold(&c, index, slot));
    if (answer.busy == 0) {
        return OK;
    }
    c.reason = short_reason;
    return outgoing_hold(&c, index, slot);
}

static enum err message_change(const struct change *c, uint64_t index)
{
    for (struct handoff_due at = {.index = index};;) {
        const enum err e = handoff_due_find(c->q->store, at.index, at.slot, &at);
        if (e != OK || at.index != index) {
            return store_optional(e);
        }
        TRY(handoff_change(c, at.index, at.slot));
    }
}

enum err handoffs_change(struct queue_work *q, const Pb__OpQueueChange *req, char *reason, Pb__OpQueueChangeResult *io)
{
    const struct change c = {.q = q, .req = req, .reason = reason, .script_owner = req->script_owner, .answer = io};
    for (size_t i = 0; i < req->n_handoffs; i++) {
        TRY(message_change(&c, req->handoffs[i]));
    }
    return OK;
}

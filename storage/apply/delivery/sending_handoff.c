#include "proto/base/minmax.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/sending.h"

static bool travels_to(const struct sending *s, size_t mail, uint32_t shard)
{
    return s->locations[mail].away == shard && s->req->mails[mail]->n_parcels > 0;
}

/* All but the body, the record and the mails. */
static Pb__OpSend request_for(const struct op_context *ox, const struct sending *s, const Pb__Handoff *h)
{
    Pb__OpSend op = PB__OP_SEND__INIT;
    op.recipients = h->recipients;
    op.n_recipients = h->n_recipients;
    op.reverse_path = s->req->reverse_path;
    op.id = s->req->id;
    op.message_id = s->delivery.mail.message_id;
    op.author = s->delivery.mail.author;
    op.client = sending_client(ox, s->req);
    op.handoff = true;
    op.outcomes = delivery_has_outcomes(ox, &s->local);
    if (s->release_ms != 0 && ox->head.level >= LEVEL_HANDOFF_LIST) {
        op.accepted_ms = ox->head.entry_ms;
        op.sender_account = s->req->mails[0]->account;
    }
    op.wait_until_ms = s->req->wait_until_ms;
    if (op.wait_until_ms == 0) {
        op.wait_until_ms = u64_max(ox->head.entry_ms, s->release_ms) + HANDOFF_ROOM_WAIT_MS;
    }
    return op;
}

/* The handoff's first mail has no parcels and belongs to account 0: with it the shard that delivers to a recipient also
 * makes the notice, in the same entry. */
static enum err put_send(struct op_context *ox, struct sending *s, const Pb__Handoff *h, Pb__QueueMail **mails)
{
    Pb__OpSend op = request_for(ox, s, h);
    Pb__QueueMail first = PB__QUEUE_MAIL__INIT;
    Pb__QueueMessage message = *s->req->mails[0]->message;
    message.prefix.len = 0;
    message.signing = NULL;
    message.list_origin = NULL;
    first.message = &message;
    op.mails = mails;
    op.mails[op.n_mails++] = &first;
    for (size_t i = 0; i < s->req->n_mails; i++) {
        if (travels_to(s, i, h->shard)) {
            op.mails[op.n_mails++] = s->req->mails[i];
        }
    }
    return handoff_put_send(ox, op, (struct shard_id){h->shard}, s->release_ms, &s->delivery.mail);
}

static enum err put_one(struct op_context *ox, struct sending *s, const Pb__Handoff *h)
{
    if (s->req->n_mails == 0) { /* a DSN: nobody is told what becomes of it */
        return handoff_put(ox, &s->local, h, &s->delivery.mail);
    }
    Pb__QueueMail **mails = arena_calloc(ox->arena, s->req->n_mails + 1, sizeof(*mails));
    TRY_ALLOC(mails);
    return put_send(ox, s, h, mails);
}

enum err sending_hand_off(struct op_context *ox, struct sending *s)
{
    struct delivery *d = &s->delivery;
    TRY(delivery_plan_handoffs(ox, d, s->req->n_mails));
    for (size_t i = 0; i < s->req->n_mails; i++) {
        Pb__Handoff *h;
        if (s->locations[i].away != 0 && s->req->mails[i]->n_parcels > 0) {
            TRY(delivery_handoff_to(ox, d, s->locations[i].away, &h));
        }
    }
    for (size_t i = 0; i < d->n_handoffs; i++) {
        TRY(put_one(ox, s, d->handoffs[i]));
    }
    s->answer.handed_off = d->n_handoffs > 0;
    return OK;
}

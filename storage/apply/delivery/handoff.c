#include "storage/apply/delivery/handoff.h"

#include "proto/base/scope.h"
#include "storage/apply/delivery/delivery.h"

void handoff_key(struct key *k, const struct store *s, uint64_t index, uint32_t slot)
{
    key_shard(k, s, SHARD_HANDOFFS);
    key_u64(k, index);
    key_u32(k, slot);
}

void handoff_pending_key(struct key *k, const struct store *s, uint64_t index, struct shard_id to)
{
    key_shard(k, s, SHARD_PENDING);
    key_u64(k, index);
    key_u32(k, to.v);
}

enum err handoff_decode(struct slice value, struct handoff_head *out, struct slice *out_op)
{
    if (value.n < sizeof(*out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out, value.p, sizeof(*out));
    if (out->body_ordinal > UINT16_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out_op = slice_sub(value, sizeof(*out), value.n);
    return OK;
}

struct body_ref handoff_body(const struct handoff_head *head)
{
    return (struct body_ref){.index = head->body_index,
                             .ordinal = (uint16_t)head->body_ordinal,
                             .blob = (head->flags & HANDOFF_BLOB) != 0,
                             .bytes = head->body_bytes};
}

bool handoff_row_body(struct slice key, struct slice value, struct body_ref *out)
{
    const size_t bytes = 15; /* table, index, slot, piece */
    struct handoff_head head;
    struct slice op;
    if (key.n != bytes || (key.p[0] != SHARD_HANDOFFS && key.p[0] != SHARD_PENDING) ||
        get_be16(key.p + bytes - 2) != 0 || handoff_decode(value, &head, &op) != OK) {
        return false;
    }
    *out = handoff_body(&head);
    return true;
}

enum err handoff_write(const struct store *s, const struct key *k, const struct handoff_head *head,
                       const ProtobufCMessage *op)
{
    SCOPED_BUF(value, SIZE_MAX / 2);
    TRY(buf_append(&value, head, sizeof(*head)));
    TRY(pb_pack(op, &value));
    return store_put_long(s, k, buf_slice(&value));
}

/* Adds the body to the head. */
static enum err handoff_store(struct op_context *ox, const struct key *k, struct handoff_head head,
                              const ProtobufCMessage *op, struct op_body *body)
{
    head.body_index = body->ref.index;
    head.body_ordinal = body->ref.ordinal;
    head.body_bytes = body->ref.bytes;
    if (body->ref.blob) {
        head.flags |= HANDOFF_BLOB;
    }
    if (ox->head.level >= LEVEL_HANDOFF_RECEIPTS) {
        head.flags |= HANDOFF_RECEIPT;
    }
    ox->changed = true;
    TRY(op_body_use(ox, body));
    return handoff_write(&ox->store, k, &head, op);
}

static enum err handoff_put_at(struct op_context *ox, const struct key *k, const Pb__OpDeliver *req,
                               const Pb__Handoff *h, struct op_mail *mail)
{
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    Pb__BodySource source = PB__BODY_SOURCE__INIT;
    struct handoff_head head = {.entry_ms = ox->head.entry_ms, .recipients = (uint32_t)h->n_recipients};
    uint32_t first = 0;
    source.size = mail->body.ref.bytes;
    op.body = &source;
    op.recipients = h->recipients;
    op.n_recipients = h->n_recipients;
    op.record = pb_bytes(mail->record);
    op.packed = mail->packed;
    op.threading = pb_bytes(mail->threading);
    op.reverse_path = req->reverse_path;
    op.author = mail->author;
    op.handoff = true;
    op.outcomes = delivery_has_outcomes(ox, req);
    if (ox->head.level >= LEVEL_NOTICES) {
        op.origin = req->origin;
    }
    if (ox->head.level >= LEVEL_TRACE) {
        op.message_id = req->message_id;
        op.traced = req->traced;
    }
    if (ox->head.level >= LEVEL_COPIES_WAIT) {
        op.id = req->id;
        op.wait = &first; /* having any element says that the copy waits here already */
        op.n_wait = h->shard == ox->head.shard.v && !delivery_is_pending(ox, req);
    }
    return handoff_store(ox, k, head, &op.base, &mail->body);
}

enum err handoff_put(struct op_context *ox, const Pb__OpDeliver *req, const Pb__Handoff *h, struct op_mail *mail)
{
    struct key k;
    handoff_key(&k, &ox->store, ox->pos.index, h->shard);
    ox->handed_off = ox->handed_off || h->shard != ox->head.shard.v;
    return handoff_put_at(ox, &k, req, h, mail);
}

enum err handoff_put_pending(struct op_context *ox, const Pb__OpDeliver *req, const Pb__Handoff *h,
                             struct op_mail *mail)
{
    struct key k;
    handoff_pending_key(&k, &ox->store, ox->pos.index, (struct shard_id){h->shard});
    return handoff_put_at(ox, &k, req, h, mail);
}

enum err handoff_put_send(struct op_context *ox, Pb__OpSend op, struct shard_id to, uint64_t release_ms,
                          struct op_mail *mail)
{
    Pb__BodySource source = PB__BODY_SOURCE__INIT;
    struct handoff_head head = {
        .entry_ms = ox->head.entry_ms, .recipients = (uint32_t)op.n_recipients, .flags = HANDOFF_SEND};
    uint32_t first = 0;
    source.size = mail->body.ref.bytes;
    op.body = &source;
    op.record = pb_bytes(mail->record);
    op.packed = mail->packed;
    op.threading = pb_bytes(mail->threading);
    if (release_ms != 0) {
        head.entry_ms = release_ms;
        head.flags |= HANDOFF_POSTPONED;
    } else if (to.v == ox->head.shard.v) {
        op.wait = &first;
        op.n_wait = 1;
    }
    struct key k;
    handoff_key(&k, &ox->store, ox->pos.index, to.v);
    ox->handed_off = ox->handed_off || to.v != ox->head.shard.v;
    return handoff_store(ox, &k, head, &op.base, &mail->body);
}

/* OpHandoffDone: another shard has delivered a handoff, or has refused recipients for good. Tells of those, and removes
 * the row and its reference to the body. A row that is gone is fine. `shard` is the handoff's slot (apply/handoff.h).
 * ERR_INVAL: the statuses are not those of this handoff. */
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "storage/apply/handoff.h"
#include "storage/apply/sending.h"

struct plan {
    bool there;
    struct handoff_head head;
    Pb__OpDeliver *refused; /* the handoff, if recipients were refused */
};

static enum err read_refused(struct op_context *ox, const Pb__OpHandoffDone *req, struct slice op, struct plan *p)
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
        return ERR_CORRUPT;
    }
    return OK;
}

static enum err tell_refused(struct op_context *ox, const Pb__OpHandoffDone *req, const struct plan *p)
{
    struct shard_id to = {(p->head.flags & HANDOFF_WOKEN) != 0 ? req->shard & HANDOFF_SHARD_MAX : req->shard};
    struct op_mail mail = {.body = {.ref = handoff_body(&p->head), .uses = 1}, /* the row's */
                           .packed = (uint16_t)p->refused->packed,
                           .record = pb_slice(p->refused->record)};
    return sending_give_up(ox, &mail, p->refused, req->statuses, to);
}

static enum err handoff_done_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpHandoffDone *req = request;
    struct key k;
    struct slice op;
    struct plan *p = plan;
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
    const struct plan *p = plan;
    struct key k;
    (void)result;
    ox->unrecorded = true; /* no record is needed: the row never comes back */
    if (!p->there) {
        return OK;
    }
    if (p->refused != NULL) {
        TRY(tell_refused(ox, req, p));
    }
    handoff_key(&k, &ox->store, req->index, req->shard);
    TRY(store_del_long(&ox->store, &k));
    return body_ref_drop(&ox->store, p->head.body_index, (uint16_t)p->head.body_ordinal, ox->head.entry_ms);
}

STORAGE_OP(handoff_done) = {
    .method = METHOD_HANDOFF_DONE,
    .plan_bytes = sizeof(struct plan),
    .prepare = handoff_done_prepare,
    .commit = handoff_done_commit,
};

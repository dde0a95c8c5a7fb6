/* OpCrossCopyFinish: takes the target's decision at the source of a cross copy (cross_copy.h). Of a MOVE it expunges
 * what the target has, whatever has become of the rights: else the messages would be in both places. The row goes with
 * a refusal, or with a second request, after the receipt. A step that was taken is fine. ERR_INVAL, ERR_LIMIT. */
#include "proto/base/plant.h"
#include "storage/apply/copy/cross_cause.h"

struct cross_copy_finish_plan {
    struct cross_key name;
    Pb__CrossCopy *row; /* NULL: there is nothing to do */
    struct op_mailbox *from;
    struct op_rows rows; /* to be expunged */
};

/* Otherwise it says that the receipt is released. */
static bool is_decision(const Pb__OpCrossCopyEndResult *r)
{
    return r != NULL && (r->refusal != OK || r->copied != NULL);
}

/* Also in a removed account that is kept, which may be brought back. */
static enum err plan_expunge(struct op_context *ox, ProtobufCBinaryData moved, struct cross_copy_finish_plan *p)
{
    struct op_account *a;
    struct uidset *uids;
    TRY(store_required(op_account_any(ox, p->name.account.v, &a)));
    if (a->row.state == ACCOUNT_REMOVED) {
        return OK;
    }
    enum err e = op_mailbox(ox, a, p->row->start->mailbox, &p->from);
    if (e != OK) {
        return store_optional(e);
    }
    TRY(op_uids(ox, moved, &uids));
    return op_rows_collect(ox, p->from, uids, &p->rows);
}

static enum err cross_copy_finish_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpCrossCopyFinish *req = request;
    const Pb__OpCrossCopyEndResult *decision = req->decision;
    struct cross_copy_finish_plan *p = plan;
    Pb__CrossCopy *row;
    ox->unrecorded = true;
    TRY(cross_key_of(req->account, req->id, &p->name));
    if (req->account != ox->head.account.v ||
        (decision != NULL && decision->refusal != OK && decision->copied != NULL)) {
        return ERR_INVAL;
    }
    enum err e = cross_copy_get(&ox->store, &p->name, ox->arena, &row);
    if (e != OK || row->finished == is_decision(decision)) {
        return store_optional(e);
    }
    p->row = row;
    if (row->finished || !row->start->move) {
        return OK;
    }
    if (decision->copied != NULL) {
        return plan_expunge(ox, decision->copied->source_uids, p);
    }
    return planted(PLANT_CROSS_HEEDLESS) ? plan_expunge(ox, row->start->uids, p) : OK;
}

static enum err cross_copy_finish_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpCrossCopyEndResult *decision = ((const Pb__OpCrossCopyFinish *)request)->decision;
    struct cross_copy_finish_plan *p = plan;
    if (p->row == NULL) {
        return OK;
    }
    if (decision != NULL) {
        TRY(cross_cause_put(ox, decision->at));
    }
    if (!is_decision(decision)) {
        return cross_copy_del(ox, &p->name);
    }
    ox->unrecorded = false;
    if (p->rows.n > 0) {
        /* The owner can undelete what a guest has taken away. The owner's own MOVE is no deletion. */
        const bool keep = ox->head.keep && p->row->actor.len > 0;
        TRY(op_rows_expunge(ox, p->from, &p->rows, keep ? OP_DISPOSAL_KEEP : OP_DISPOSAL_DROP));
    }
    TRY(pb_pack(&decision->base, result));
    if (decision->copied == NULL) {
        return cross_copy_del(ox, &p->name);
    }
    p->row->finished = true;
    return cross_copy_put(ox, &p->name, p->row);
}

STORAGE_OP(cross_copy_finish) = {
    .method = METHOD_CROSS_COPY_FINISH,
    .level = LEVEL_CROSS_COPY,
    .plan_bytes = sizeof(struct cross_copy_finish_plan),
    .prepare = cross_copy_finish_prepare,
    .commit = cross_copy_finish_commit,
};

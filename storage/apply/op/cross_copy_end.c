/* OpCrossCopyEnd: decides a cross copy at its target, or releases its receipt (cross_receipt.h). A commit does what
 * OpCopy does, with the receipt's emails in place of a source. ERR_INVAL, ERR_NOTFOUND (account). */
#include "proto/base/plant.h"
#include "storage/apply/context/quota.h"
#include "storage/apply/copy/copy_staging.h"
#include "storage/apply/copy/cross_cause.h"
#include "storage/apply/copy/cross_receipt.h"

struct cross_copy_end_plan {
    struct receipt_work work;
    struct op_copying copying;
    struct copy_step step;
    struct op_mailbox *staging; /* NULL unless the step is staged. */
};

static enum err message_flags(const Pb__CrossCopyMessage *m, size_t n_keywords, struct flagset *out)
{
    flagset_init(out, m->flags);
    if (m->keywords.len > KEYWORDS_MAX / 8) {
        return ERR_INVAL;
    }
    for (size_t k = 0; k < 8 * m->keywords.len; k++) {
        if ((m->keywords.data[k / 8] >> k % 8 & 1) == 0) {
            continue;
        }
        if (k >= n_keywords) {
            return ERR_INVAL;
        }
        flagset_add_keyword(out, (uint16_t)k);
    }
    return OK;
}

static enum err message_row_make(struct op_context *ox, const struct cross_key *name, const Pb__CrossCopyMessage *m,
                                 struct message_row *out)
{
    struct email_row email;
    struct key k;
    *out = (struct message_row){.internal_s = m->internal_s, .line_end_bytes = m->line_end_bytes};
    receipt_email_key(&k, &ox->store, name, m->uid);
    enum err e = store_get_row(&ox->store, &k, &out->email, sizeof(out->email));
    if (e == ERR_NOTFOUND) { /* the target was restored from a backup meanwhile */
        return ERR_UNAVAILABLE;
    }
    TRY(e);
    TRY(email_get(&ox->store, name->account, out->email, &email));
    out->size = email_bytes(&email);
    return OK;
}

static enum err rows_make(struct op_context *ox, const Pb__OpCrossCopyEnd *req, const struct cross_key *name,
                          struct op_rows *out)
{
    if (req->n_messages > OP_UIDS_MAX) {
        return ERR_LIMIT;
    }
    out->list = arena_calloc(ox->arena, req->n_messages + 1, sizeof(*out->list));
    TRY_ALLOC(out->list);
    for (uint32_t before = 0; out->n < req->n_messages; before = out->list[out->n++].uid) {
        const Pb__CrossCopyMessage *m = req->messages[out->n];
        struct op_row *r = &out->list[out->n];
        if (m->uid <= before || m->line_end_bytes > 2) {
            return ERR_INVAL;
        }
        r->uid = m->uid;
        TRY(message_flags(m, req->n_keywords, &r->flags));
        TRY(message_row_make(ox, name, m, &r->row));
    }
    return OK;
}

static enum err commit_check(struct op_context *ox, const Pb__OpCrossCopyEnd *req, struct cross_copy_end_plan *p)
{
    const Pb__CrossCopyReceipt *row = p->work.row;
    const struct keyword_table table = {.names = req->keywords, .n = req->n_keywords};
    struct op_copying *c = &p->copying;
    c->moving = true; /* the receipt's references to the emails become the messages' */
    TRY(receipt_destination(ox, &p->work, &c->to, &c->rights));
    if (row->uidnext != 0 && row->uidnext != c->to->row.uidnext) {
        return ERR_STALE;
    }
    TRY(rows_make(ox, req, &p->work.name, &c->rows));
    if (c->rows.n > 0) {
        TRY(quota_check_copy(ox, c->to, c->rows.n, op_rows_bytes(&c->rows)));
    }
    TRY(op_copying_plan_rows(ox, &table, c));
    TRY(copy_step_load(ox, p->work.name.account, row->copy_id, &p->step));
    if (row->continues && !p->step.recorded) {
        return ERR_STALE;
    }
    if (row->staged) {
        return copy_staging_plan(ox, &p->step, &table, c, &p->staging);
    }
    return copy_step_check(&p->step, c->to);
}

static enum err cross_copy_end_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpCrossCopyEnd *req = request;
    struct cross_copy_end_plan *p = plan;
    TRY(receipt_work_begin(ox, req->account, req->id, &p->work));
    if (!receipt_is_undecided(&p->work)) {
        return OK;
    }
    if (req->how == PB__OP_CROSS_COPY_END__HOW__COMMIT) {
        return receipt_checked(&p->work, commit_check(ox, req, p));
    }
    p->work.refusal = req->refusal == OK ? ERR_UNAVAILABLE : err_from_wire(req->refusal);
    return OK;
}

/* The emails that are left belong to messages that were expunged from the source after they had been added. */
static enum err messages_store(struct op_context *ox, struct cross_copy_end_plan *p, uint32_t *out_first)
{
    const struct op_rows *rows = &p->copying.rows;
    for (size_t i = 0; i < rows->n; i++) {
        struct key k;
        receipt_email_key(&k, &ox->store, &p->work.name, rows->list[i].uid);
        TRY(store_del_must(&ox->store, &k));
    }
    TRY(receipt_drop_emails(ox, &p->work.name));
    if (p->staging != NULL) {
        return copy_staging_add(ox, &p->step, &p->copying, p->staging);
    }
    if (rows->n > 0) {
        TRY(op_copying_commit(ox, &p->copying, out_first));
    }
    return copy_step_commit(ox, &p->step, p->copying.to, *out_first, (uint32_t)rows->n, p->work.row->last);
}

static Pb__EntryPosition entry_position(const struct op_context *ox)
{
    Pb__EntryPosition at = PB__ENTRY_POSITION__INIT;
    at.shard = ox->head.shard.v;
    at.index = ox->pos.index;
    return at;
}

static enum err commit_and_answer(struct op_context *ox, struct cross_copy_end_plan *p, struct buf *result)
{
    Pb__OpCrossCopyEndResult decision = PB__OP_CROSS_COPY_END_RESULT__INIT;
    Pb__OpCopyResult copied = PB__OP_COPY_RESULT__INIT;
    Pb__EntryPosition at = entry_position(ox);
    Pb__CrossCopyReceipt row = *p->work.row;
    uint32_t first = 0;
    TRY(messages_store(ox, p, &first));
    TRY(op_copying_answer(ox, &p->copying, first, &copied));
    decision.copied = &copied;
    decision.at = &at;
    row.decision = &decision;
    TRY(receipt_put(ox, &p->work.name, &row));
    if (planted(PLANT_CROSS_NO_RECEIPT)) {
        TRY(receipt_del(ox, &p->work.name));
    }
    return pb_pack(&decision.base, result);
}

/* A backup in which the source has forgotten the cross copy needs this entry, or the receipt would stay for ever. */
static enum err release_and_answer(struct op_context *ox, const struct cross_copy_end_plan *p, struct buf *result)
{
    Pb__OpCrossCopyEndResult released = PB__OP_CROSS_COPY_END_RESULT__INIT;
    Pb__EntryPosition at = entry_position(ox);
    released.at = &at;
    if (p->work.row != NULL) {
        TRY(receipt_del(ox, &p->work.name));
    }
    return pb_pack(&released.base, result);
}

static enum err cross_copy_end_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpCrossCopyEnd *req = request;
    struct cross_copy_end_plan *p = plan;
    if (p->work.row != NULL) {
        TRY(cross_cause_put(ox, req->after));
    }
    if (receipt_is_undecided(&p->work)) {
        return commit_and_answer(ox, p, result);
    }
    if (req->how != PB__OP_CROSS_COPY_END__HOW__RELEASE) {
        return receipt_work_end(ox, &p->work, result);
    }
    return release_and_answer(ox, p, result);
}

STORAGE_OP(cross_copy_end) = {
    .method = METHOD_CROSS_COPY_END, /* does not grow: the emails are there, and the source waits for a decision */
    .level = LEVEL_CROSS_COPY,
    .plan_bytes = sizeof(struct cross_copy_end_plan),
    .prepare = cross_copy_end_prepare,
    .commit = cross_copy_end_commit,
};

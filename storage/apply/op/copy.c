/* OpCopy. Without copy_id the copy is one atomic step. With copy_id it is a step of a larger copy (copy_record.h):
 * `last` completes that, `undo` removes what was copied so far, up to 1,000 messages an entry (dest_uids names them;
 * OpPurge removes the rest). ERR_NOTFOUND (destination), ERR_STALE (source; or the copy is being undone), ERR_QUOTA,
 * ERR_LIMIT, ERR_INVAL. */
#include "storage/apply/copy_record.h"
#include "storage/apply/copying.h"

struct plan {
    struct op_account *account;
    struct op_copying copying;
    struct copy_record record;
    bool recorded; /* the record is in the store */
};

static enum err load_record(struct op_context *ox, const Pb__OpCopy *req, struct plan *p)
{
    if (req->copy_id.len == 0) {
        if (req->undo) {
            return ERR_INVAL;
        }
        return OK;
    }
    if (req->copy_id.len != 16) {
        return ERR_INVAL;
    }
    enum err e = copy_record_get(&ox->store, p->account->id, req->copy_id.data, &p->record);
    p->recorded = e == OK;
    return store_optional(e);
}

static enum err check_step(struct op_context *ox, const Pb__OpCopy *req, struct plan *p)
{
    TRY(op_copying_plan(ox, p->account, req->mailbox, req->uids, req->to, &p->copying));
    if (req->copy_id.len == 0) {
        return OK;
    }
    if (p->recorded && (p->record.undoing || p->record.mailbox != p->copying.to->id)) {
        return ERR_STALE;
    }
    return copy_record_room(&p->record, p->copying.to->row.uidnext);
}

static enum err copy_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpCopy *req = request;
    struct plan *p = plan;
    TRY(op_own_account(ox, req->account, &p->account));
    TRY(load_record(ox, req, p));
    if (req->undo) {
        return OK;
    }
    return check_step(ox, req, p);
}

static enum err copy_undo(struct op_context *ox, const Pb__OpCopy *req, struct plan *p, struct buf *result)
{
    Pb__OpCopyResult answer = PB__OP_COPY_RESULT__INIT;
    struct uidset *removed = op_set(ox);
    if (p->recorded) {
        TRY(copy_undo_step(ox, p->account, req->copy_id.data, &p->record, removed));
    }
    TRY(op_pack_uids(ox, removed, &answer.dest_uids));
    answer.to_mailbox = p->record.mailbox;
    answer.modseq = p->account->modseq;
    return pb_pack(&answer.base, result);
}

static enum err keep_record(struct op_context *ox, const Pb__OpCopy *req, struct plan *p, uint32_t first)
{
    if (req->copy_id.len == 0) {
        return OK;
    }
    ox->changed = ox->changed || p->recorded || !req->last;
    if (req->last) {
        if (p->recorded) {
            return copy_record_del(&ox->store, p->account->id, req->copy_id.data);
        }
        return OK;
    }
    if (p->copying.rows.n > 0) {
        copy_record_add(&p->record, first, first + (uint32_t)p->copying.rows.n - 1);
    }
    p->record.mailbox = p->copying.to->id;
    p->record.entry_ms = ox->head.entry_ms;
    return copy_record_put(&ox->store, p->account->id, req->copy_id.data, &p->record);
}

static enum err copy_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpCopy *req = request;
    struct plan *p = plan;
    uint32_t first = 0;
    if (req->undo) {
        return copy_undo(ox, req, p, result);
    }
    if (p->copying.rows.n > 0) {
        TRY(op_copying_commit(ox, &p->copying, &first));
    }
    TRY(keep_record(ox, req, p, first));
    return op_copying_result(ox, &p->copying, first, result);
}

STORAGE_OP(copy) = {
    .method = METHOD_COPY,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ, .missing = ERR_STALE},
                         {.name = "to", .all = RIGHT_INSERT}},
               .unless = "undo"}, /* only the session that began the copy knows its id */
    .grows = true,
    .plan_bytes = sizeof(struct plan),
    .prepare = copy_prepare,
    .commit = copy_commit,
};

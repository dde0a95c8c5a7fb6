/* OpCrossCopyStart: writes the source's row of a cross copy (cross_copy.h), from which its leader goes on. ERR_STALE
 * (source), ERR_PERM, ERR_EXISTS, ERR_INVAL, ERR_LIMIT, ERR_UNAVAILABLE (a message is claimed, or too many are under
 * way). */
#include "storage/apply/account/remote_op.h"
#include "storage/apply/copy/cross_copy.h"

struct cross_copy_start_plan {
    struct cross_key name;
    struct op_rows rows;
};

static enum err source_find(struct op_context *ox, const Pb__OpCrossCopyStart *req, struct op_mailbox **out)
{
    const uint32_t needed = cross_copy_source_rights(req);
    struct op_account *a;
    TRY(op_own_account(ox, req->account, &a));
    TRY(remote_op_guard_mail(ox, a));
    if ((op_rights(ox, 0) & needed) != needed) {
        return ERR_PERM;
    }
    enum err e = op_mailbox(ox, a, req->mailbox, out);
    if (e == ERR_NOTFOUND) {
        return ERR_STALE;
    }
    return e;
}

static enum err cross_copy_start_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpCrossCopyStart *req = request;
    struct cross_copy_start_plan *p = plan;
    struct op_mailbox *from;
    struct uidset *uids;
    TRY(cross_key_of(req->account, req->id, &p->name));
    if (req->to_account == 0 || req->to_account == req->account || req->to_shard > SHARDS_MAX) {
        return ERR_INVAL;
    }
    TRY(source_find(ox, req, &from));
    TRY(op_uids(ox, req->uids, &uids));
    TRY(op_rows_collect(ox, from, uids, &p->rows));
    TRY(cross_key_check_new(ox, ACCOUNT_CROSS_COPIES, &p->name));
    if (req->move) {
        return cross_copy_check_claims(ox, from, &p->rows);
    }
    return OK;
}

static enum err cross_copy_start_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const struct cross_copy_start_plan *p = plan;
    Pb__OpCrossCopyStart start = *(const Pb__OpCrossCopyStart *)request;
    Pb__CrossCopy row = PB__CROSS_COPY__INIT;
    struct uidset *uids;
    (void)result;
    TRY(op_rows_uids(ox, &p->rows, &uids));
    TRY(op_pack_uids(ox, uids, &start.uids));
    start.base.n_unknown_fields = 0; /* the actor is one */
    row.start = &start;
    TRY(cross_copy_actor(ox, &row.actor));
    row.started_ms = ox->head.entry_ms;
    return cross_copy_put(ox, &p->name, &row);
}

STORAGE_OP(cross_copy_start) = {
    .method = METHOD_CROSS_COPY_START, /* does not grow: a MOVE frees space */
    .level = LEVEL_CROSS_COPY,
    .access = {.needs = {{.id = "mailbox", .all = RIGHT_READ, .missing = ERR_STALE}}},
    .plan_bytes = sizeof(struct cross_copy_start_plan),
    .prepare = cross_copy_start_prepare,
    .commit = cross_copy_start_commit,
};

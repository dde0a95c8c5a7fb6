/* OpAuditAdd: the directory takes the audit lines of account shards. ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/context/op.h"
#include "storage/audit/audit_rows.h"
#include "storage/outbox/outbox.h"

static enum err audit_add_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpAuditAdd *req = request;
    (void)plan;
    ox->unrecorded = true; /* a line that comes again is skipped */
    if (ox->head.shard.v != 0) {
        return ERR_INVAL;
    }
    if (req->n_lines > OUTBOX_BATCH_ROWS_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_lines; i++) {
        if (!audit_line_is_valid(req->lines[i])) {
            return ERR_INVAL;
        }
    }
    return OK;
}

static enum err audit_add_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpAuditAdd *req = request;
    (void)plan;
    (void)result;
    for (size_t i = 0; i < req->n_lines; i++) {
        TRY(audit_rows_add(&ox->store, req->lines[i], req->keep_bytes));
    }
    return OK;
}

STORAGE_OP(audit_add) = {
    .method = METHOD_AUDIT_ADD,
    .level = LEVEL_AUDIT,
    .prepare = audit_add_prepare,
    .commit = audit_add_commit,
};

/* OpAuditDrop, proposed by the leader: one bounded step that drops old audit lines. */
#include "storage/apply/context/op.h"
#include "storage/audit/audit_outbox.h"

static enum err audit_drop_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpAuditDrop *req = request;
    (void)plan;
    (void)result;
    ox->unrecorded = true; /* a repeated step drops only what is due as well */
    TRY(audit_rows_drop(&ox->store, req->before_ms));
    return audit_outbox_drop(&ox->store, req->before_position);
}

STORAGE_OP(audit_drop) = {
    .method = METHOD_AUDIT_DROP,
    .level = LEVEL_AUDIT,
    .commit = audit_drop_commit,
};

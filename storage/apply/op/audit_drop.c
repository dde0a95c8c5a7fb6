/* OpAuditDrop, proposed by the leader: one bounded step that drops old rows of one kind, from an outbox or from the
 * directory. ERR_INVAL. */
#include "proto/schema/audit.pb-c.h"
#include "storage/apply/context/op.h"
#include "storage/outbox/outbox.h"

#define KIND_FIELD 3

static enum err audit_drop_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpAuditDrop *req = request;
    const uint32_t kind = ox->head.level >= LEVEL_OUTBOX_KINDS ? req->kind : OUTBOX_AUDIT;
    (void)plan;
    (void)result;
    ox->unrecorded = true; /* a repeated step drops only what is due as well */
    if (kind >= OUTBOX_KINDS || (kind == OUTBOX_INVITATIONS && ox->head.level < LEVEL_INVITATIONS)) {
        return ERR_INVAL;
    }
    if (outbox_defs[kind].drop != NULL) {
        TRY(outbox_defs[kind].drop(&ox->store, req->before_ms));
    }
    return outbox_drop(&ox->store, (enum outbox_kind)kind, req->before_position);
}

static uint8_t audit_drop_level(struct slice request)
{
    return op_highest_field(request) >= KIND_FIELD ? LEVEL_OUTBOX_KINDS : LEVEL_AUDIT;
}

STORAGE_OP(audit_drop) = {
    .method = METHOD_AUDIT_DROP,
    .level_of = audit_drop_level,
    .commit = audit_drop_commit,
};

/* OpGuardRemember: adds client records (storage/abuse). ERR_LIMIT: too many. ERR_INVAL: no such kind, or lists of
 * different lengths. */
#include "proto/schema/abuse.pb-c.h"
#include "storage/abuse/abuse_rows.h"
#include "storage/apply/context/op.h"

static enum err guard_remember_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpGuardRemember *req = request;
    struct stored_client_record *records = plan;
    (void)ox;
    if (req->n_keys > ABUSE_BATCH_MAX) {
        return ERR_LIMIT;
    }
    if (req->kind >= CLIENT_RECORD_KINDS || req->n_withdrawn != req->n_keys) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < req->n_keys; i++) {
        records[i] = (struct stored_client_record){.key = req->keys[i], .withdrawn = req->withdrawn[i] != 0};
    }
    return OK;
}

static enum err guard_remember_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpGuardRemember *req = request;
    (void)result;
    ox->changed = true;
    return abuse_rows_add(&ox->store, (enum client_record_kind)req->kind, plan, req->n_keys, ox->head.entry_ms);
}

STORAGE_OP(guard_remember) = {
    .method = METHOD_GUARD_REMEMBER,
    .level = LEVEL_ABUSE,
    .grows = true,
    .plan_bytes = ABUSE_BATCH_MAX * sizeof(struct stored_client_record),
    .prepare = guard_remember_prepare,
    .commit = guard_remember_commit,
};

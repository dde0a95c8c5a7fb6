/* OpGuardRemember: notes about clients. ERR_LIMIT: too many. ERR_INVAL: no such kind, or lists of different lengths. */
#include "proto/schema/guard.pb-c.h"
#include "storage/apply/op.h"
#include "storage/guard/guard_rows.h"

static enum err guard_remember_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpGuardRemember *req = request;
    struct guard_note *notes = plan;
    (void)ox;
    if (req->n_keys > GUARD_BATCH_MAX) {
        return ERR_LIMIT;
    }
    if (req->kind >= GUARD_NOTE_KINDS || req->n_withdrawn != req->n_keys) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < req->n_keys; i++) {
        notes[i] = (struct guard_note){.key = req->keys[i], .withdrawn = req->withdrawn[i] != 0};
    }
    return OK;
}

static enum err guard_remember_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpGuardRemember *req = request;
    (void)result;
    ox->changed = true;
    return guard_rows_add(&ox->store, (enum guard_note_kind)req->kind, plan, req->n_keys, ox->head.entry_ms);
}

STORAGE_OP(guard_remember) = {
    .method = METHOD_GUARD_REMEMBER,
    .level = LEVEL_GUARD,
    .grows = true,
    .plan_bytes = GUARD_BATCH_MAX * sizeof(struct guard_note),
    .prepare = guard_remember_prepare,
    .commit = guard_remember_commit,
};

/* OpInvitationFail: the directory records the invitations that shards could not deliver. ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/context/op.h"
#include "storage/directory/invitations.h"
#include "storage/outbox/outbox.h"

static enum err invitation_fail_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpInvitationFail *req = request;
    (void)plan;
    ox->unrecorded = true; /* A repeated report changes nothing. */
    if (req->n_failures > OUTBOX_BATCH_ROWS_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_failures; i++) {
        if (!dir_invitation_failure_is_valid(req->failures[i])) {
            return ERR_INVAL;
        }
    }
    return ox->head.shard.v == 0 ? OK : ERR_INVAL;
}

static enum err invitation_fail_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpInvitationFail *req = request;
    (void)plan;
    (void)result;
    for (size_t i = 0; i < req->n_failures; i++) {
        TRY(dir_invitation_fail(&ox->store, req->failures[i], ox->pos.index));
    }
    return OK;
}

STORAGE_OP(invitation_fail) = {
    .method = METHOD_INVITATION_FAIL,
    .level = LEVEL_INVITATIONS,
    .prepare = invitation_fail_prepare,
    .commit = invitation_fail_commit,
};

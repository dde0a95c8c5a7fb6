/* OpStageChunk never becomes an operation's entry: after this check the leader proposes the chunk as an entry of
 * replication's own (deploy/docs/adr/0004), which asks again when it is applied (stage_charge). ERR_NOTFOUND
 * (reservation), ERR_PERM, ERR_INVAL (order, size), ERR_LIMIT. */
#include "replication/log/body.h"
#include "storage/apply/context/op.h"
#include "storage/apply/context/staging.h"

static enum err stage_chunk_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpStageChunk *req = request;
    (void)plan;
    if (!ox->precheck) {
        return ERR_UNSUPPORTED;
    }
    return stage_check_chunk(ox, req->account, req->staged_index, req->offset,
                             repl_piece_span(ox->body_bytes, req->raw_bytes));
}

static enum err stage_chunk_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    (void)ox;
    (void)request;
    (void)plan;
    (void)result;
    return ERR_UNSUPPORTED;
}

STORAGE_OP(stage_chunk) = {
    .method = METHOD_STAGE_CHUNK,
    .access = {.filters = true},
    .grows = true,
    .takes_body = true,
    .level = LEVEL_PACKED,
    .level_field = 4,     /* raw_bytes */
    .gate = OP_GATE_OPEN, /* a reservation stays open wherever the account lives */
    .prepare = stage_chunk_prepare,
    .commit = stage_chunk_commit,
};

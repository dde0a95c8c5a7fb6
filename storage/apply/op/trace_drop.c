/* OpTraceDrop, proposed by the leader: one bounded step that shortens the shard's history. */
#include "storage/apply/context/op.h"
#include "storage/queue/trace_period.h"

static enum err trace_drop_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpTraceDrop *req = request;
    uint64_t dropped_ms;
    (void)plan;
    (void)result;
    ox->unrecorded = true; /* a repeated step drops only what is due as well */
    TRY(trace_drop(&ox->store, req->before_ms, req->keep_bytes, &dropped_ms));
    if (ox->head.level < LEVEL_TRACE_USERS) {
        return OK;
    }
    return trace_period_shorten(&ox->store, dropped_ms);
}

STORAGE_OP(trace_drop) = {
    .method = METHOD_TRACE_DROP,
    .level = LEVEL_QUEUE,
    .commit = trace_drop_commit,
};

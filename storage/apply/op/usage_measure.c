/* OpUsageMeasure: notes tenants' sizes in today's usage records. ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/context/op.h"
#include "storage/directory/usage_records.h"

static enum err usage_measure_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpUsageMeasure *req = request;
    (void)plan;
    ox->unrecorded = true; /* a record keeps the greater value */
    if (ox->head.shard.v != 0) {
        return ERR_INVAL;
    }
    return req->n_sizes > USAGE_SIZES_MAX ? ERR_LIMIT : OK;
}

static enum err usage_measure_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpUsageMeasure *req = request;
    (void)plan;
    (void)result;
    for (size_t i = 0; i < req->n_sizes; i++) {
        TRY(dir_usage_note_size(&ox->store, req->sizes[i], ox->head.entry_ms));
    }
    return OK;
}

STORAGE_OP(usage_measure) = {
    .method = METHOD_USAGE_MEASURE,
    .level = LEVEL_USAGE_RECORDS,
    .prepare = usage_measure_prepare,
    .commit = usage_measure_commit,
};

/* OpTlsCount: adds sessions to their rows, and makes room by dropping old rows. ERR_LIMIT: too many counts. ERR_INVAL:
 * a bad text, or a day after tomorrow, whose row would not age. */
#include "proto/rpc/tls_report.h"
#include "storage/apply/op.h"
#include "storage/directory/tls_counts.h"

static uint32_t entry_day(const struct op_context *ox)
{
    return (uint32_t)(ox->head.entry_ms / TLS_REPORT_DAY_MS);
}

static enum err tls_count_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpTlsCount *req = request;
    (void)plan;
    if (req->n_counts > TLS_REPORT_BATCH_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_counts; i++) {
        if (!dir_tls_count_valid(req->counts[i]) || req->counts[i]->day > entry_day(ox) + 1) {
            return ERR_INVAL;
        }
    }
    return OK;
}

static enum err tls_count_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpTlsCount *req = request;
    (void)plan;
    (void)result;
    ox->changed = true;
    for (size_t i = 0; i < req->n_counts; i++) {
        TRY(dir_tls_count_add(&ox->store, ox->arena, req->counts[i]));
    }
    return dir_tls_counts_trim(&ox->store, entry_day(ox), 2 * TLS_REPORT_BATCH_MAX);
}

STORAGE_OP(tls_count) = {
    .method = METHOD_TLS_COUNT,
    .level = LEVEL_QUEUE,
    .grows = true,
    .prepare = tls_count_prepare,
    .commit = tls_count_commit,
};

/* OpTlsCount: adds sessions to their rows, and makes room by dropping old rows. From LEVEL_REPORTS on it records that
 * their domains are owed a report. ERR_LIMIT: too many counts. ERR_INVAL: a bad text, or a day after tomorrow, whose
 * row would not age. */
#include "proto/mail/report.h"
#include "storage/apply/context/op.h"
#include "storage/directory/reports.h"
#include "storage/directory/tls_counts.h"

static enum err tls_count_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpTlsCount *req = request;
    (void)plan;
    if (req->n_counts > REPORT_BATCH_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_counts; i++) {
        if (!dir_tls_count_valid(req->counts[i]) || req->counts[i]->day > report_day(ox->head.entry_ms) + 1) {
            return ERR_INVAL;
        }
        if (ox->head.level >= LEVEL_REPORTS && !dir_tls_count_details_valid(req->counts[i])) {
            return ERR_INVAL;
        }
    }
    return OK;
}

static enum err count_add(struct op_context *ox, Pb__TlsCount count)
{
    if (ox->head.level < LEVEL_REPORTS) {
        count.policy_text = count.sending_ip = count.receiving_ip = "";
    } else if (report_day_is_open(count.day, ox->head.entry_ms)) {
        TRY(dir_report_add_sessions(&ox->store, ox->arena, count.day, count.domain, count.sessions));
    }
    return dir_tls_count_add(&ox->store, ox->arena, &count);
}

static enum err tls_count_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpTlsCount *req = request;
    (void)plan;
    (void)result;
    ox->changed = true;
    for (size_t i = 0; i < req->n_counts; i++) {
        TRY(count_add(ox, *req->counts[i]));
    }
    if (ox->head.level >= LEVEL_REPORTS) {
        TRY(dir_reports_trim(&ox->store, ox->arena, report_day(ox->head.entry_ms)));
    }
    return dir_tls_counts_trim(&ox->store, report_day(ox->head.entry_ms), 2 * REPORT_BATCH_MAX);
}

STORAGE_OP(tls_count) = {
    .method = METHOD_TLS_COUNT,
    .level = LEVEL_QUEUE,
    .grows = true,
    .prepare = tls_count_prepare,
    .commit = tls_count_commit,
};

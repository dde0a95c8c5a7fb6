/* OpDmarcCount: adds messages to the reports of their domains, and drops reports that were never sent. A count for a
 * day whose reports may be on their way goes to today's. ERR_LIMIT: too many counts. ERR_INVAL: a bad count, or a day
 * after tomorrow, whose rows would not age. */
#include "proto/mail/report.h"
#include "storage/apply/context/op.h"
#include "storage/directory/reports.h"

static enum err dmarc_count_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpDmarcCount *req = request;
    (void)plan;
    if (req->n_counts > REPORT_BATCH_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_counts; i++) {
        if (!dir_dmarc_count_valid(req->counts[i]) || req->counts[i]->day > report_day(ox->head.entry_ms) + 1) {
            return ERR_INVAL;
        }
    }
    return OK;
}

static enum err dmarc_count_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpDmarcCount *req = request;
    uint32_t today = report_day(ox->head.entry_ms);
    (void)plan;
    (void)result;
    ox->changed = true;
    for (size_t i = 0; i < req->n_counts; i++) {
        Pb__DmarcCount count = *req->counts[i];
        if (!report_day_is_open(count.day, ox->head.entry_ms)) {
            count.day = today;
        }
        TRY(dir_report_add_messages(&ox->store, ox->arena, &count));
    }
    return dir_reports_trim(&ox->store, ox->arena, today);
}

STORAGE_OP(dmarc_count) = {
    .method = METHOD_DMARC_COUNT,
    .level = LEVEL_REPORTS,
    .grows = true,
    .prepare = dmarc_count_prepare,
    .commit = dmarc_count_commit,
};

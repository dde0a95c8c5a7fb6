/* OpReportDone: removes a report that is in the queue now, or that nobody wants. ERR_INVAL: it names no report, or one
 * whose day still takes counts. */
#include "proto/mail/report.h"
#include "storage/apply/context/op.h"
#include "storage/directory/reports.h"

static enum err report_done_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpReportDone *req = request;
    (void)plan;
    if (!dir_report_valid(req->report) || report_day_is_open(req->report->day, ox->head.entry_ms)) {
        return ERR_INVAL;
    }
    return OK;
}

static enum err report_done_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpReportDone *req = request;
    (void)plan;
    (void)result;
    ox->changed = true;
    ox->unrecorded = true; /* the report cannot come back */
    return dir_report_del(&ox->store, req->report);
}

STORAGE_OP(report_done) = {
    .method = METHOD_REPORT_DONE,
    .level = LEVEL_REPORTS,
    .prepare = report_done_prepare,
    .commit = report_done_commit,
};

/* ReadProcessReport: a frontend, a relay or the API says that it runs. Errors as of process_table_put. */
#include "storage/method/process_table.h"
#include "storage/method/read.h"

static enum err process_report_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                   struct buf *attach)
{
    const Pb__ReadProcessReport *req = (const Pb__ReadProcessReport *)(const void *)request;
    (void)meta;
    (void)attach;
    if (rc->processes == NULL) {
        return ERR_UNSUPPORTED;
    }
    if (req->process == NULL) {
        return ERR_INVAL;
    }
    return process_table_put(rc->processes, req->process, rc->now_ms);
}

/* A restricted caller may report only its own role, so that it can neither hide nor fake an outage of other services.
 */
static enum err process_report_grant(struct grant_context *g, const void *request)
{
    const Pb__ReadProcessReport *req = request;
    const Pb__Process__Role own = g->caller == RESTRICTED_MX ? PB__PROCESS__ROLE__MX : PB__PROCESS__ROLE__RELAY;
    return grant_if(req->process == NULL || req->process->role == own);
}

STORAGE_METHOD(process_report) = {
    .method = METHOD_PROCESS_REPORT,
    .grant_check = process_report_grant,
    .local = true,
    .run = process_report_run,
};

/* ReadUsageRecords: a page of the tenants' daily records. */
#include "storage/directory/usage_records.h"
#include "storage/method/read.h"

static enum err usage_records_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                  struct buf *attach)
{
    const struct store s = method_store(rc);
    Pb__ReadUsageRecordsResult answer;
    (void)attach;
    TRY(dir_usage_read(&s, (const Pb__ReadUsageRecords *)request, rc->arena, &answer));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(usage_records) = {
    .method = METHOD_USAGE_RECORDS,
    .run = usage_records_run,
};

/* ReadHistory: this node's mail and latency in each minute of the last hour. */
#include "storage/method/activity.h"
#include "storage/method/read.h"

static enum err history_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                            struct buf *attach)
{
    Pb__ReadHistoryResult answer = PB__READ_HISTORY_RESULT__INIT;
    (void)request;
    (void)attach;
    if (rc->activity == NULL) {
        return ERR_UNSUPPORTED;
    }
    TRY(activity_report(rc->activity, rc->wall_ms, rc->arena, &answer));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(history) = {
    .method = METHOD_HISTORY,
    .local = true,
    .run = history_run,
};

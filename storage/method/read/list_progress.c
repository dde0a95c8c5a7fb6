/* ReadListProgress: the members that a queued message for large lists has served so far. */
#include "storage/method/read.h"
#include "storage/queue/list_steps.h"
#include "storage/queue/parcel.h"

static enum err list_progress_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                  struct buf *attach)
{
    const Pb__ReadListProgress *req = (const Pb__ReadListProgress *)request;
    const struct store s = method_store(rc);
    struct list_step_id id = {{req->account}, req->email, req->step};
    struct queued_row message;
    Pb__ReadListProgressResult answer = PB__READ_LIST_PROGRESS_RESULT__INIT;
    TRY(queue_account_check(&s, id.account));
    TRY(queued_get_row(&s, id.account, id.email, &message));
    for (; !answer.more; id.number++) {
        struct slice members;
        const enum err e = list_step_get(&s, id, &members);
        if (e == ERR_NOTFOUND) {
            break;
        }
        TRY(e);
        TRY(buf_append_slice(attach, members));
        answer.more = attach->len >= BODY_REPLY_MAX;
    }
    answer.next_step = id.number;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(list_progress) = {
    .method = METHOD_LIST_PROGRESS,
    .run = list_progress_run,
};

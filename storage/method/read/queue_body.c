/* ReadQueueBody: a range of a queued message's bytes. ERR_NOTFOUND when it has left the queue. Only the leader answers:
 * to a replica that lags, a new message would seem to be gone. */
#include "storage/mailbox/email.h"
#include "storage/method/read.h"
#include "storage/queue/parcel.h"
#include "storage/queue/queued.h"

static enum err queue_body_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                               struct buf *attach)
{
    const Pb__ReadQueueBody *req = (const Pb__ReadQueueBody *)request;
    const struct store s = method_store(rc);
    const struct account_id a = {req->account};
    struct queued_row message;
    struct email_row email;
    Pb__ReadQueueBodyResult answer = PB__READ_QUEUE_BODY_RESULT__INIT;
    TRY(queue_account_check(&s, a));
    TRY(queued_get_row(&s, a, req->email, &message));
    TRY(email_get(&s, a, req->email, &email));
    TRY(method_body_range(&s, &email, req->offset, req->length, attach));
    answer.size = email.body_bytes;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(queue_body) = {
    .method = METHOD_QUEUE_BODY,
    .run = queue_body_run,
};

/* ReadSubscribed: which of some names the account has subscribed to. ERR_NOTFOUND. */
#include "proto/schema/folder_changes.pb-c.h"
#include "storage/mailbox/subscription.h"
#include "storage/method/read.h"

static enum err subscribed_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                               struct buf *attach)
{
    const Pb__ReadSubscribed *req = (const Pb__ReadSubscribed *)request;
    struct store s = method_store(rc);
    struct account_id a = {req->account};
    struct account_row row;
    Pb__ReadSubscribedResult answer = PB__READ_SUBSCRIBED_RESULT__INIT;
    (void)attach;
    TRY(account_get_live(&s, a, &row));
    answer.subscribed.len = req->n_names;
    answer.subscribed.data = arena_alloc(rc->arena, req->n_names + 1);
    TRY_ALLOC(answer.subscribed.data);
    for (size_t i = 0; i < req->n_names; i++) {
        bool has = false;
        TRY(subscription_has(&s, a, slice_str(req->names[i]), &has));
        answer.subscribed.data[i] = has;
    }
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(subscribed) = {
    .method = METHOD_SUBSCRIBED,
    .run = subscribed_run,
};

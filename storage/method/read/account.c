/* ReadAccount: what a login and a quota check need. ERR_NOTFOUND. */
#include "storage/method/account_answer.h"

static enum err account_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                            struct buf *attach)
{
    const Pb__ReadAccount *req = (const Pb__ReadAccount *)request;
    Pb__ReadAccountResult answer;
    (void)attach;
    TRY(account_answer(rc, (struct account_id){req->account}, req->have_version, &answer));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(account) = {
    .method = METHOD_ACCOUNT,
    .run = account_run,
};

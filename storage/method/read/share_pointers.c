/* ReadSharePointers: the owners who may share something with a guest. ERR_NOTFOUND. */
#include "storage/mailbox/share_pointer.h"
#include "storage/method/read.h"

static enum err share_pointers_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                   struct buf *attach)
{
    const Pb__ReadSharePointers *req = (const Pb__ReadSharePointers *)request;
    const struct store s = method_store(rc);
    const struct account_id guest = {req->account};
    struct account_row row;
    struct share_pointers found;
    Pb__ReadSharePointersResult answer = PB__READ_SHARE_POINTERS_RESULT__INIT;
    (void)attach;
    TRY(account_get_live(&s, guest, &row));
    TRY(share_pointers_get(&s, guest, rc->arena, &found));
    answer.owners = found.list;
    answer.n_owners = found.n;
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(share_pointers) = {
    .method = METHOD_SHARE_POINTERS,
    .run = share_pointers_run,
};

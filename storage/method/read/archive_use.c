/* ReadArchiveUse: whether an account has a pack, or which shard knows that. ERR_INVAL, ERR_LOCKED. */
#include "storage/mailbox/archive_location.h"
#include "storage/method/read.h"

/* ERR_NOTFOUND: the answer is complete as it is. */
static enum err use_find(const struct store *s, const struct archive_name *name, Pb__ReadArchiveUseResult *io)
{
    struct account_row row;
    struct archive_pack pack;
    TRY(account_get(s, name->account, &row));
    if (row.state == ACCOUNT_ARRIVED) {
        return ERR_LOCKED;
    }
    if (account_is_away(row.state)) {
        io->elsewhere = row.inbox;
        return OK;
    }
    io->here = row.state != ACCOUNT_REMOVED;
    TRY(archive_pack_get(s, ARCHIVE_PACKS, name, &pack));
    io->here = true;
    io->used = true;
    return OK;
}

static enum err archive_use_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                struct buf *attach)
{
    const Pb__ReadArchiveUse *req = (const void *)request;
    const struct store s = method_store(rc);
    Pb__ReadArchiveUseResult answer = PB__READ_ARCHIVE_USE_RESULT__INIT;
    struct archive_name name;
    (void)attach;
    TRY(archive_name_make(req->account, pb_slice(req->pack), &name));
    TRY(store_optional(use_find(&s, &name, &answer)));
    return pb_pack(&answer.base, meta);
}

STORAGE_METHOD(archive_use) = {
    .method = METHOD_ARCHIVE_USE,
    .run = archive_use_run,
};

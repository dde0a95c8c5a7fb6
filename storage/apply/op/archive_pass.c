/* OpArchivePass: saves the progress of the shard's periodic pass. A late duplicate only makes it repeat some visits. */
#include "storage/apply/context/op.h"
#include "storage/mailbox/archive_location.h"

static enum err archive_pass_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpArchivePass *req = request;
    (void)plan;
    (void)result;
    ox->changed = true;
    ox->unrecorded = true;
    return archive_pass_put(&ox->store, &(struct archive_pass){req->number, req->began_ms, req->next_account});
}

STORAGE_OP(archive_pass) = {
    .method = METHOD_ARCHIVE_PASS,
    .level = LEVEL_ARCHIVE,
    .commit = archive_pass_commit,
};

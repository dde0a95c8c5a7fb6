/* OpArchiveRecall: marks an account whose mail is to lie on the nodes, or takes the mark away. ERR_NOTFOUND. */
#include "storage/apply/context/op.h"
#include "storage/mailbox/archive_location.h"

static enum err archive_recall_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpArchiveRecall *req = request;
    struct op_account *a;
    (void)plan;
    (void)result;
    TRY(op_own_account(ox, req->account, &a));
    ox->changed = true;
    return archive_recalled_put(&ox->store, a->id, req->recalled);
}

STORAGE_OP(archive_recall) = {
    .method = METHOD_ARCHIVE_RECALL,
    .level = LEVEL_ARCHIVE,
    .commit = archive_recall_commit,
};

/* OpMailCountsAdd: the directory adds the shards' counts of mail to the usage records. ERR_INVAL, ERR_LIMIT. */
#include "storage/apply/context/op.h"
#include "storage/directory/usage_records.h"
#include "storage/mailbox/mail_counts.h"
#include "storage/outbox/outbox.h"

static enum err mail_counts_add_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpMailCountsAdd *req = request;
    (void)plan;
    ox->unrecorded = true; /* a count that comes again is skipped */
    if (req->n_rows > OUTBOX_BATCH_ROWS_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_rows; i++) {
        if (!mail_counts_are_valid(req->rows[i])) {
            return ERR_INVAL;
        }
    }
    return ox->head.shard.v == 0 ? OK : ERR_INVAL;
}

static enum err mail_counts_add_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpMailCountsAdd *req = request;
    (void)plan;
    (void)result;
    for (size_t i = 0; i < req->n_rows; i++) {
        const Pb__MailCounts *row = req->rows[i];
        for (size_t k = 0; k < row->n_counts; k++) {
            TRY(dir_usage_add_mail(&ox->store, row->shard, row->counts[k], ox->head.entry_ms));
        }
    }
    return OK;
}

STORAGE_OP(mail_counts_add) = {
    .method = METHOD_MAIL_COUNTS_ADD,
    .level = LEVEL_USAGE_RECORDS,
    .prepare = mail_counts_add_prepare,
    .commit = mail_counts_add_commit,
};

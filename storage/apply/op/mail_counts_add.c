/* OpMailCountsAdd: the directory adds the shards' counts of mail to the usage records. ERR_INVAL. */
#include "storage/apply/context/op.h"
#include "storage/directory/usage_records.h"
#include "storage/mailbox/mail_counts.h"

static bool row_is_valid(const Pb__MailCounts *row)
{
    for (size_t i = 0; i < row->n_counts; i++) {
        if (strlen(row->counts[i]->domain) > MAIL_COUNT_DOMAIN_BYTES_MAX) {
            return false;
        }
    }
    return row->shard <= SHARDS_MAX;
}

static enum err mail_counts_add_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpMailCountsAdd *req = request;
    (void)plan;
    ox->unrecorded = true; /* a count that comes again is skipped */
    for (size_t i = 0; i < req->n_rows; i++) {
        if (!row_is_valid(req->rows[i])) {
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

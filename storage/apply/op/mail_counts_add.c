/* OpMailCountsAdd: the directory adds the shards' counts of mail to the usage records. ERR_INVAL, ERR_LIMIT. */
#include "proto/base/scope.h"
#include "storage/apply/context/op_internal.h"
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
        TRY(dir_usage_add_mail(&ox->store, req->rows[i], ox->head.entry_ms));
    }
    return OK;
}

static uint8_t mail_counts_add_level(struct slice request)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, OP_ARENA_BYTES);
    if (pb_unpack(&pb__op_mail_counts_add__descriptor, request, &arena, &m) != OK) {
        return LEVEL_USAGE_RECORDS; /* apply refuses it */
    }
    const Pb__OpMailCountsAdd *req = (const void *)m;
    for (size_t i = 0; i < req->n_rows; i++) {
        for (size_t k = 0; k < req->rows[i]->n_counts; k++) {
            if (req->rows[i]->counts[k]->earlier.len > 0) {
                return LEVEL_LONG_ROUNDS;
            }
        }
    }
    return LEVEL_USAGE_RECORDS;
}

STORAGE_OP(mail_counts_add) = {
    .method = METHOD_MAIL_COUNTS_ADD,
    .level_of = mail_counts_add_level,
    .prepare = mail_counts_add_prepare,
    .commit = mail_counts_add_commit,
};

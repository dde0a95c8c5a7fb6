/* OpMailCountsClose, proposed by the leader: ends the round of counting, and moves counts of mail into the outbox. */
#include "storage/apply/context/op.h"
#include "storage/mailbox/mail_counts.h"
#include "storage/outbox/outbox.h"

/* ERR_NOTFOUND: no count is left. */
static enum err outbox_row_add(struct op_context *ox)
{
    Pb__MailCount counts[MAIL_COUNTS_ROW_MAX];
    Pb__MailCount *list[MAIL_COUNTS_ROW_MAX];
    Pb__MailCounts row = PB__MAIL_COUNTS__INIT;
    enum err e = OK;
    row.shard = ox->head.shard.v;
    row.counts = list;
    for (size_t i = 0; i < MAIL_COUNTS_ROW_MAX && e == OK; i++) {
        list[i] = &counts[i];
        e = mail_counts_take(&ox->store, ox->arena, list[i]);
        row.n_counts += e == OK;
    }
    TRY(store_optional(e));
    if (row.n_counts > 0) {
        TRY(outbox_add(&ox->store, OUTBOX_MAIL_COUNTS, &row.base, ox->head.entry_ms));
    }
    return e;
}

static enum err mail_counts_close_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    uint64_t waiting;
    (void)request;
    (void)plan;
    (void)result;
    ox->unrecorded = true; /* a repeat only moves later counts */
    TRY(mail_counts_waiting(&ox->store, &waiting));
    if (waiting == 0) {
        return OK;
    }
    enum err e = OK;
    for (size_t moved = 0; moved < MAIL_COUNTS_CLOSE_MAX && e == OK; moved += MAIL_COUNTS_ROW_MAX) {
        e = outbox_row_add(ox);
    }
    TRY(store_optional(e));
    return mail_counts_round_end(&ox->store, ox->head.entry_ms);
}

STORAGE_OP(mail_counts_close) = {
    .method = METHOD_MAIL_COUNTS_CLOSE,
    .level = LEVEL_USAGE_RECORDS,
    .commit = mail_counts_close_commit,
};

/* OpMailCountsClose, proposed by the leader: ends the round of counting, and moves counts of mail into the outbox. */
#include "proto/base/minmax.h"
#include "storage/apply/context/op.h"
#include "storage/mailbox/mail_counts.h"
#include "storage/outbox/outbox.h"

#define NEXT_MS_FIELD 1
#define COUNT_HEAD_BYTES 56 /* all of a packed count but its domain and its earlier periods */

/* ERR_NOTFOUND: no count is left. An empty row has room for the largest count, and for ten that have one period. */
static enum err outbox_row_add(struct op_context *ox, size_t *io_moved)
{
    Pb__MailCount counts[MAIL_COUNTS_ROW_MAX];
    Pb__MailCount *list[MAIL_COUNTS_ROW_MAX];
    Pb__MailCounts row = PB__MAIL_COUNTS__INIT;
    enum err e = OK;
    row.shard = ox->head.shard.v;
    row.counts = list;
    for (size_t i = 0; i < MAIL_COUNTS_ROW_MAX && *io_moved + i < MAIL_COUNTS_CLOSE_MAX && e == OK; i++) {
        const size_t room = u64_minus(KV_CHUNK_BYTES, pb__mail_counts__get_packed_size(&row) + COUNT_HEAD_BYTES);
        list[i] = &counts[i];
        e = mail_counts_take(&ox->store, ox->arena, room, list[i]);
        row.n_counts += e == OK;
    }
    if (e == ERR_LIMIT && row.n_counts > 0) {
        e = OK;
    }
    TRY(store_optional(e));
    if (row.n_counts > 0) {
        TRY(outbox_add(&ox->store, OUTBOX_MAIL_COUNTS, &row.base, ox->head.entry_ms));
    }
    *io_moved += row.n_counts;
    return e;
}

static enum err mail_counts_close_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpMailCountsClose *req = request;
    uint64_t waiting;
    (void)plan;
    (void)result;
    ox->unrecorded = true; /* a repeat only moves later counts */
    TRY(mail_counts_waiting(&ox->store, &waiting));
    if (waiting == 0) {
        return OK;
    }
    enum err e = OK;
    for (size_t moved = 0; moved < MAIL_COUNTS_CLOSE_MAX && e == OK;) {
        e = outbox_row_add(ox, &moved);
    }
    TRY(store_optional(e));
    if (ox->head.level < LEVEL_LONG_ROUNDS) {
        return mail_counts_round_end(&ox->store, ox->head.entry_ms, 0);
    }
    return mail_counts_round_end(&ox->store, ox->head.entry_ms, req->next_ms);
}

static uint8_t mail_counts_close_level(struct slice request)
{
    if (op_highest_field(request) == NEXT_MS_FIELD) {
        return LEVEL_LONG_ROUNDS;
    }
    return LEVEL_USAGE_RECORDS;
}

STORAGE_OP(mail_counts_close) = {
    .method = METHOD_MAIL_COUNTS_CLOSE,
    .level_of = mail_counts_close_level,
    .commit = mail_counts_close_commit,
};

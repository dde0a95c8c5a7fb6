/* ReadMarks: the duplicate records of an account that have these keys. ERR_NOTFOUND (account), ERR_INVAL (a key of
 * another size), ERR_LIMIT (too many keys). */
#include "storage/mailbox/dup_records.h"
#include "storage/method/read.h"

static enum err marks_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                          struct buf *attach)
{
    const Pb__ReadMarks *req = (const Pb__ReadMarks *)request;
    Pb__ReadMarksResult result = PB__READ_MARKS_RESULT__INIT;
    uint32_t counts[OUTCOME_DUP_RECORDS_MAX];
    struct store s = method_store(rc);
    struct account_id a = {req->account};
    struct account_row account;
    (void)attach;
    if (req->n_keys > OUTCOME_DUP_RECORDS_MAX) {
        return ERR_LIMIT;
    }
    TRY(account_get_live(&s, a, &account));
    for (size_t i = 0; i < req->n_keys; i++) {
        struct dup_record_row dup_record;
        if (req->keys[i].len != OUTCOME_KEY_BYTES) {
            return ERR_INVAL;
        }
        TRY(dup_record_get(&s, a, req->keys[i].data, rc->wall_ms, &dup_record));
        counts[i] = dup_record.count;
    }
    result.counts = counts;
    result.n_counts = req->n_keys;
    return pb_pack(&result.base, meta);
}

STORAGE_METHOD(marks) = {
    .method = METHOD_MARKS,
    .run = marks_run,
};

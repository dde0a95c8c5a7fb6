/* ReadCrossCopy: how far a cross copy is (storage/apply/copy/cross_copy.h). ERR_NOTFOUND (account), ERR_INVAL. */
#include "proto/base/scope.h"
#include "storage/apply/context/dedupe.h"
#include "storage/apply/context/entry.h"
#include "storage/apply/copy/cross_receipt.h"
#include "storage/method/read.h"

/* The decision outlasts the source's row in the dedupe record of OpCrossCopyFinish. */
static enum err decision_find(struct read_context *rc, const struct store *s, const struct cross_key *name,
                              Pb__OpCrossCopyEndResult **out)
{
    struct account_row account;
    ProtobufCMessage *m;
    bool found;
    SCOPED_BUF(record, SIZE_MAX / 2);
    TRY(account_get_live(s, name->account, &account));
    TRY(dedupe_find(s, name->account, &account, rc->wall_ms, DEDUPE_MS_DEFAULT, &name->id, &record, &found));
    if (!found || record.len <= APPLY_RESULT_HEAD_BYTES) {
        return OK;
    }
    buf_consume(&record, APPLY_RESULT_HEAD_BYTES);
    TRY(pb_unpack(&pb__op_cross_copy_end_result__descriptor, buf_slice(&record), rc->arena, &m));
    *out = (Pb__OpCrossCopyEndResult *)m;
    return OK;
}

static enum err cross_copy_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                               struct buf *attach)
{
    const Pb__ReadCrossCopy *req = (const Pb__ReadCrossCopy *)request;
    Pb__ReadCrossCopyResult result = PB__READ_CROSS_COPY_RESULT__INIT;
    Pb__CrossCopyReceipt *receipt = NULL;
    const struct store s = method_store(rc);
    struct cross_key name;
    (void)attach;
    TRY(cross_key_of(req->account, req->id, &name));
    TRY(decision_find(rc, &s, &name, &result.decision));
    TRY(store_optional(receipt_get(&s, &name, rc->arena, &receipt)));
    if (receipt != NULL) {
        result.emails = receipt->emails;
    }
    return pb_pack(&result.base, meta);
}

STORAGE_METHOD(cross_copy) = {
    .method = METHOD_CROSS_COPY,
    .run = cross_copy_run,
};

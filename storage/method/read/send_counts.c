/* ReadSendCounts: how much of its limits an account, a domain or the cluster has used. ERR_NOTFOUND (account),
 * ERR_INVAL (domain). */
#include "proto/schema/queue_admin.pb-c.h"
#include "storage/directory/send_totals.h"
#include "storage/method/read.h"
#include "storage/queue/hold.h"
#include "storage/queue/send_counter.h"
#include "storage/queue/spam_counter.h"

static enum err send_counts_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                struct buf *attach)
{
    const Pb__ReadSendCounts *req = (const Pb__ReadSendCounts *)request;
    Pb__ReadSendCountsResult result = PB__READ_SEND_COUNTS_RESULT__INIT;
    struct store s = method_store(rc);
    struct account_id a = {req->account};
    struct hold hold = {.on = false};
    struct send_counter counter;
    struct key k;
    (void)attach;
    if (a.v == 0) {
        TRY(dir_send_total_key(&k, &s, slice_str(req->domain)));
    } else {
        struct account_row row;
        TRY(account_get_live(&s, a, &row));
        TRY(hold_get(&s, a, &hold));
        key_account(&k, &s, a, ACCOUNT_SEND_COUNTS);
    }
    TRY(send_counter_get(&s, &k, req->now_ms, &counter));
    Pb__QueueLimits used = send_counter_used(&counter);
    if (a.v != 0) {
        TRY(spam_counter_get(&s, a, req->now_ms, &used.spam_hour));
    }
    result.used = &used;
    result.held = hold.reason;
    result.held_phrase = pb_bytes(phrase_bytes(hold_phrase(&hold)));
    return pb_pack(&result.base, meta);
}

STORAGE_METHOD(send_counts) = {
    .method = METHOD_SEND_COUNTS,
    .run = send_counts_run,
};

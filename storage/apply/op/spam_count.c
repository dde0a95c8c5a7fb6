/* OpSpamCount: counts a user's message that a filter has classified as spam, and holds the account at its limit. A
 * refused or held message is in no other counter. ERR_NOTFOUND, ERR_INVAL. */
#include "storage/apply/queue/queue_limits.h"
#include "storage/mailbox/secret.h"
#include "storage/queue/hold.h"
#include "storage/queue/spam_counter.h"

#define SPAM_ID_BYTES_MAX 64
#define REFUSED_HASH_FIELD 4

struct spam_count_plan {
    struct op_account *account;
    struct hold hold;
};

static enum err spam_count_prepare(struct op_context *ox, const void *request, void *plan)
{
    const Pb__OpSpamCount *req = request;
    struct spam_count_plan *p = plan;
    if (strlen(req->id) > SPAM_ID_BYTES_MAX || strpbrk(req->id, "\r\n") != NULL) {
        return ERR_INVAL;
    }
    TRY(op_own_account(ox, req->account, &p->account));
    return hold_get(&ox->store, p->account->id, &p->hold);
}

/* All replicas store the phrase of the reason, so it can change only with a new cluster level. */
static enum err spam_hold_account(struct op_context *ox, const Pb__OpSpamCount *req, char **out_held)
{
    const struct account_id account = {req->account};
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    struct secret secret;
    struct queue_work q;
    TRY(store_required(secret_get(&ox->store, account, &secret)));
    struct phrase_buf made;
    const struct phrase *reason = phrase_format(
        &made, CODED("limit.spam_hour most", "the limit of %u spam messages in an hour was reached"), req->spam_hour);
    message.id = req->id;
    message.originator = message.reverse_path = arena_slice_str(ox->arena, secret.name);

    TRY_ALLOC(message.originator);
    TRY(queue_work_begin(&q, ox));
    const struct queue_mail mail = {.q = &q, .account = account, .message = &message};
    TRY(queue_limits_hold(&mail, reason, out_held));
    return queue_work_end(&q);
}

static enum err spam_count_commit(struct op_context *ox, const void *request, void *plan, struct buf *result)
{
    const Pb__OpSpamCount *req = request;
    const struct spam_count_plan *p = plan;
    Pb__OpSpamCountResult answer = PB__OP_SPAM_COUNT_RESULT__INIT;
    uint32_t count;
    if (p->hold.on) {
        return pb_pack(&answer.base, result);
    }
    ox->changed = true;
    const enum err e = spam_counter_add(&ox->store, p->account->id, ox->head.entry_ms, req->refused_hash, &count);
    if (e == ERR_EXISTS) {
        return pb_pack(&answer.base, result);
    }
    TRY(e);
    if (req->spam_hour != 0 && count >= req->spam_hour) {
        TRY(spam_hold_account(ox, req, &answer.held));
    }
    return pb_pack(&answer.base, result);
}

static uint8_t spam_count_level(struct slice request)
{
    if (op_highest_field(request) >= REFUSED_HASH_FIELD) {
        return LEVEL_SPAM_RETRIES;
    }
    return LEVEL_OUTGOING_SPAM;
}

STORAGE_OP(spam_count) = {
    .method = METHOD_SPAM_COUNT,
    .level_of = spam_count_level,
    .plan_bytes = sizeof(struct spam_count_plan),
    .prepare = spam_count_prepare,
    .commit = spam_count_commit,
};

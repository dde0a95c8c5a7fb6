#include "storage/apply/queue/warning.h"

#include "storage/apply/context/quota.h"
#include "storage/apply/context/webhook_event.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/mailbox/dup_records.h"
#include "storage/mailbox/remote.h"
#include "storage/mailbox/secret.h"

#define ID_DIGITS 16 /* as in the ids that frontends give */

static enum err warning_message(struct op_context *ox, struct account_id account, Pb__QueueMessage *io)
{
    struct secret secret;
    char digits[33];
    struct u128 id = op_new_id(ox);
    u128_hex(&id, digits);
    TRY(store_required(secret_get(&ox->store, account, &secret)));
    io->id = arena_slice_str(ox->arena, slice_make(digits, ID_DIGITS));
    io->originator = arena_slice_str(ox->arena, secret.name);
    io->flags = QUEUE_FLAG_WARNING | QUEUE_FLAG_NO_DSN;
    if (io->id == NULL || io->originator == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

enum err warning_queue(struct queue_work *q, struct account_id account, Pb__QueueAction action, const char *reason)
{
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    Pb__QueueRcpt rcpt = PB__QUEUE_RCPT__INIT;
    Pb__QueueParcel notice = PB__QUEUE_PARCEL__INIT;
    struct op_account *a;
    TRY(op_account_any(q->ox, account.v, &a));
    TRY(warning_message(q->ox, account, &message));
    TRY(queue_reply_new(q->ox, "", reason, &notice.reply));
    rcpt.address = message.originator;
    notice.rcpts = (Pb__QueueRcpt *[]){&rcpt};
    notice.n_rcpts = 1;
    notice.action = action;
    struct queue_mail mail = {.q = q,
                              .account = account,
                              .email = a->row.next_email++,
                              .row = {.version = ROW_VERSION,
                                      .flags = message.flags,
                                      .next_parcel = 1,
                                      .accepted_ms = q->now_ms,
                                      .first_due_ms = q->now_ms},
                              .message = &message};
    a->dirty = true;
    queue_totals_add_message(&q->totals, 0);
    TRY(queue_notice_add(&mail, &notice));
    return queue_mail_close(&mail);
}

/* --- the quota --- */

/* A duplicate record that never expires counts the percentage, plus one. It is set by a warning, and follows the use
 * down. */
static const uint8_t warned_key[OUTCOME_KEY_BYTES] = "quota warning";

enum err warning_percent_get(const struct store *s, struct account_id account, uint32_t *out)
{
    struct dup_record_row dup_record;
    TRY(dup_record_get(s, account, warned_key, 0, &dup_record));
    *out = dup_record.count - (dup_record.count > 0);
    return OK;
}

static enum err warning_percent_put(const struct store *s, struct account_id account, uint32_t percent)
{
    const struct dup_record_row dup_record = {.expires_ms = INT64_MAX, .count = percent + 1, .counts = 1};
    return dup_record_put(s, account, warned_key, &dup_record);
}

/* Of a delivery that passes both thresholds only the graver is told. */
static Pb__QueueAction warning_between(const struct entry_warnings *at, uint32_t warned, uint32_t percent)
{
    if (warned < at->full_percent && at->full_percent <= percent) {
        return PB__QUEUE_ACTION__ACTION_WARN_FULL;
    }
    if (warned < at->quota_percent && at->quota_percent <= percent) {
        return PB__QUEUE_ACTION__ACTION_WARN_QUOTA;
    }
    return PB__QUEUE_ACTION__ACTION_NONE;
}

static enum err warn_of_quota(struct op_context *ox, const struct op_account *a, Pb__QueueAction action,
                              uint32_t percent)
{
    struct queue_work q;
    TRY(warning_percent_put(&ox->store, a->id, percent));
    TRY(queue_work_begin(&q, ox));
    TRY(warning_queue(&q, a->id, action, ""));
    return queue_work_end(&q);
}

/* Most entries end without a look at the duplicate record. */
static enum err warning_update(struct op_context *ox, const struct op_account *a)
{
    const struct entry_warnings *at = &ox->head.warnings;
    uint32_t percent = quota_percent(&a->row);
    uint32_t warned;
    Pb__Remote *remote;
    if (percent == 100 && a->percent_before < 100) {
        TRY(webhook_event_quota(ox, a));
    }
    bool reached = a->addressed && (percent == 100 || warning_between(at, 0, percent) != PB__QUEUE_ACTION__ACTION_NONE);
    if (!reached && percent >= a->percent_before) {
        return OK;
    }
    TRY(remote_get(&ox->store, a->id, ox->head.entry_ms, ox->arena, &remote));
    reached = reached && remote_served_here(remote);
    TRY(warning_percent_get(&ox->store, a->id, &warned));
    Pb__QueueAction action = warning_between(at, warned, percent);
    if (reached && action != PB__QUEUE_ACTION__ACTION_NONE) {
        return warn_of_quota(ox, a, action, percent);
    }
    if (percent < warned || (reached && percent == 100 && warned < 100)) { /* then RCPT asks for no warning any more */
        return warning_percent_put(&ox->store, a->id, percent);
    }
    return OK;
}

enum err warnings_update(struct op_context *ox)
{
    for (const struct op_account *a = ox->accounts; a != NULL && ox->head.level >= LEVEL_QUOTA; a = a->next) {
        if (a->row.state == ACCOUNT_LIVE) {
            TRY(warning_update(ox, a));
        }
    }
    return OK;
}

#include "storage/apply/queue/queue_limits.h"

#include "storage/apply/context/webhook_event.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/apply/queue/warning.h"
#include "storage/queue/hold.h"
#include "storage/queue/future_release.h"
#include "storage/queue/send_counter.h"
#include "storage/queue/spam_counter.h"

enum err queue_limits_hold(const struct queue_mail *m, const struct phrase *reason, char **out_held)
{
    struct hold hold;
    char *text;
    TRY(hold_get(m->q->store, m->account, &hold));
    if (hold.on) {
        return OK;
    }
    TRY(queue_text(m->q->ox, phrase_text(reason), QUEUE_REPLY_BYTES_MAX, &text));
    const struct phrase *phrase = phrase_of_stored(phrase_bytes(reason), text);
    struct slice stored = phrase_bytes(phrase);
    if (m->q->ox->head.level < LEVEL_PHRASES || phrase == NULL || stored.n > QUEUE_REPLY_BYTES_MAX) {
        stored = slice_str(text);
    }
    TRY(hold_put(m->q->store, m->account, m->q->now_ms, stored));
    TRY(queue_mail_trace(
        m, (struct trace){.kind = PB__TRACE_EVENT__KIND__ACCOUNT_HELD, .reason = text, .phrase = phrase}));
    TRY(webhook_event_hold(m->q->ox, m->account, text));
    if (m->q->ox->head.warnings.holds && m->account.v != 0) {
        TRY(warning_queue(m->q, m->account, PB__QUEUE_ACTION__ACTION_WARN_HELD, text));
    }
    *out_held = text;
    return OK;
}

enum err queue_limits_count(const struct queue_mail *m, const Pb__QueueLimits *limits, uint32_t recipients,
                            char **out_held)
{
    struct key k;
    struct send_counter counter;
    struct send_excess excess;
    key_account(&k, m->q->store, m->account, ACCOUNT_SEND_COUNTS);
    TRY(send_counter_get(m->q->store, &k, m->q->now_ms, &counter));
    if (!send_counter_take(&counter, limits, recipients, &excess)) {
        TRY(queue_limits_hold(m, phrase_in(&excess.reason), out_held));
    }
    return send_counter_put(m->q->store, &k, &counter);
}

enum err queue_limits_count_failed(const struct queue_mail *m, uint32_t recipients, char **out_held)
{
    struct key k;
    struct send_counter counter;
    struct send_excess excess;
    bool removed;
    TRY(queue_sender_removed(m->q->ox, m->account, &removed));
    if (m->row.counted == 0 || removed) {
        return OK;
    }
    key_account(&k, m->q->store, m->account, ACCOUNT_SEND_COUNTS);
    TRY(send_counter_get(m->q->store, &k, m->q->now_ms, &counter));
    if (!send_counter_fail(&counter, m->row.accepted_ms, recipients, &excess)) {
        TRY(queue_limits_hold(m, phrase_in(&excess.reason), out_held));
    }
    return send_counter_put(m->q->store, &k, &counter);
}

enum err queue_limits_reset(struct op_context *ox, struct account_id a)
{
    struct key k;
    struct send_counter counter;
    key_account(&k, &ox->store, a, ACCOUNT_SEND_COUNTS);
    TRY(send_counter_get(&ox->store, &k, ox->head.entry_ms, &counter));
    send_counter_reset(&counter);
    TRY(future_release_del(&ox->store, a));
    TRY(spam_counter_reset(&ox->store, a, ox->head.entry_ms));
    return send_counter_put(&ox->store, &k, &counter);
}

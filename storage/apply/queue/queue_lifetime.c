#include "storage/apply/queue/queue_lifetime.h"

#include "proto/base/minmax.h"
#include "proto/mail/queue_forward.h"
#include "storage/apply/queue/queue_failure.h"
#include "storage/apply/queue/source_turn.h"
#include "storage/queue/hold.h"

#define HELD_FORWARD_EXTRA_MS (5u * 24 * 3600 * 1000)
#define WARNING_MISSED_MS 600000 /* a warning that is seen so late was missed in an outage */
#define FIRST_ATTEMPT_MS 300000

/* --- notices --- */

enum err queue_parcel_notify(struct queue_parcel *p, struct rcpt_set who, Pb__QueueAction action, Pb__QueueReply *reply)
{
    Pb__QueueRcpt *rcpts[QUEUE_PARCEL_RCPTS_MAX];
    Pb__QueueParcel notice = PB__QUEUE_PARCEL__INIT;
    if (action == PB__QUEUE_ACTION__ACTION_FAILED && p->mail.q->ox->head.level >= LEVEL_NOTICES &&
        !parcel_is_notice(&p->row)) {
        return queue_failure_of_parcel(p, who, reply);
    }
    notice.domain = p->content->domain;
    notice.rcpts = rcpts;
    notice.reply = reply;
    notice.action = action;
    for (size_t i = 0; i < p->content->n_rcpts; i++) {
        Pb__QueueRcpt *r = p->content->rcpts[i];
        if (rcpt_set_has(who, i) && queue_notice_wanted(p->mail.message, r->notify, action)) {
            rcpts[notice.n_rcpts++] = r;
        }
    }
    if (notice.n_rcpts == 0 || parcel_is_notice(&p->row)) {
        return OK;
    }
    return queue_notice_add(&p->mail, &notice);
}

/* --- time --- */

void queue_schedule(const struct queue_mail *m, uint64_t wait_ms, struct parcel_row *row)
{
    uint64_t due_ms = m->q->now_ms + wait_ms;
    if (m->row.first_due_ms > m->row.accepted_ms && !parcel_is_notice(row)) {
        due_ms = u64_max(due_ms, m->row.first_due_ms);
    }
    if (due_ms == m->q->now_ms) {
        row->state = PARCEL_READY;
        row->due_ms = 0;
    } else {
        row->state = PARCEL_WAITING;
        row->due_ms = u64_min(due_ms, row->expires_ms);
    }
}

/* Why the parcel is still here: its account's hold, or its last reply. */
static enum err delay_reason(const struct queue_parcel *p, Pb__QueueReply **out)
{
    struct op_context *ox = p->mail.q->ox;
    struct hold hold;
    TRY(hold_get(&ox->store, p->id.account, &hold));
    if (hold.on && !parcel_is_source_mail(&p->row)) {
        return queue_reply_new(ox, QUEUE_STATUS_HELD, hold.reason, out);
    }
    if (p->content->reply == NULL && parcel_is_source_mail(&p->row)) {
        return queue_reply_new(ox, "4.3.2", "the recipient's mailbox is moving, and cannot take mail now", out);
    }
    if (p->content->reply == NULL) {
        return queue_reply_new(ox, "4.4.5", "the message has not had its turn in the queue", out);
    }
    return queue_reply_copy(ox, p->content->reply, "4.0.0", out);
}

static enum err parcel_fail(struct queue_parcel *p, Pb__QueueReply *reply, struct trace event)
{
    TRY(queue_parcel_trace(p, p->left, event));
    TRY(queue_parcel_notify(p, p->left, PB__QUEUE_ACTION__ACTION_FAILED, reply));
    p->left.bits = 0;
    return OK;
}

static enum err parcel_expire(struct queue_parcel *p)
{
    Pb__QueueReply *reply;
    const char *status = (p->mail.row.flags & QUEUE_FLAG_BY_RETURN) != 0 ? "5.4.7" : "4.4.7"; /* RFC 2852, 4.1.3 */
    TRY(delay_reason(p, &reply));
    TRY(queue_text(p->mail.q->ox, status, PARCEL_STATUS_BYTES_MAX, &reply->status));
    return parcel_fail(p, reply, (struct trace){.kind = PB__TRACE_EVENT__KIND__EXPIRED, .reply = reply});
}

static enum err parcel_warn(struct queue_parcel *p)
{
    Pb__QueueReply *reply;
    uint64_t by_ms = p->mail.message->deliver_by_ms;
    bool overdue = by_ms != 0 && by_ms <= p->mail.q->now_ms;
    TRY(delay_reason(p, &reply));
    p->row.warn_ms = by_ms; /* DELIVERBY's time has a warning of its own */
    if (overdue) {
        TRY(queue_text(p->mail.q->ox, "4.4.7", PARCEL_STATUS_BYTES_MAX, &reply->status));
        p->row.warn_ms = 0;
    }
    return queue_parcel_notify(p, p->left, PB__QUEUE_ACTION__ACTION_DELAYED, reply);
}

/* A notice is not given up before a relay has tried it: the queue may have been stopped all day. */
static enum err notice_expire(struct queue_parcel *p)
{
    if (p->row.attempt == 0) {
        p->row.expires_ms = p->mail.q->now_ms + QUEUE_NOTICE_LIFETIME_MS;
        return OK;
    }
    if (p->content->for_owner) {
        return queue_failure_of_notice(p, "the account could not be told for a day");
    }
    return queue_failure_of_notice(p, "the sender could not be told for a day");
}

/* Returns whether the parcel is forwarded mail that a tenant's hold has stopped. Other people wrote that mail, so it
 * does not expire during the hold, unless it is spam. */
static bool waits_for_tenant(const struct queue_parcel *p)
{
    return p->mail.q->ox->head.level >= LEVEL_HELD_FORWARDS && p->row.state == PARCEL_HELD &&
           (p->mail.row.flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_EXPENDABLE)) == QUEUE_FLAG_FORWARDED &&
           p->content->reply != NULL && queue_hold_is_tenants(p->content->reply->text);
}

/* A forward that was queued before its account was held outlasts the hold, if its sender cannot be told.
 * Nobody can be told about the held mail of a removed account either, so that mail waits for an administrator. */
static enum err mail_expire(struct queue_parcel *p)
{
    const uint32_t untold = QUEUE_FLAG_FORWARDED | QUEUE_FLAG_NO_DSN;
    struct hold hold;
    bool removed;
    TRY(hold_get(p->mail.q->store, p->id.account, &hold));
    TRY(queue_sender_removed(p->mail.q->ox, p->id.account, &removed));
    if ((hold.on && (p->mail.row.flags & untold) == untold) || (removed && p->row.state == PARCEL_HELD) ||
        waits_for_tenant(p)) {
        p->row.expires_ms = p->mail.q->now_ms + HELD_FORWARD_EXTRA_MS;
        return OK;
    }
    return parcel_expire(p);
}

/* After an outage, mail that was never tried may leave before its sender is warned. */
static bool warning_can_wait(const struct queue_parcel *p)
{
    const struct queue_work *q = p->mail.q;
    return q->ox->head.level >= LEVEL_LAST_ATTEMPT && p->row.attempt == 0 && p->row.state != PARCEL_HELD &&
           p->mail.message->deliver_by_ms == 0 && q->now_ms - p->row.warn_ms > WARNING_MISSED_MS;
}

enum err queue_parcel_age(struct queue_parcel *p)
{
    uint64_t now_ms = p->mail.q->now_ms;
    if (p->left.bits != 0 && now_ms >= p->row.expires_ms && parcel_is_source_mail(&p->row)) {
        TRY(source_turn_extend(p));
    }
    if (p->left.bits == 0 || now_ms < parcel_aged_ms(&p->row)) {
        return OK;
    }
    if (parcel_is_notice(&p->row)) {
        return notice_expire(p);
    }
    if (queue_is_undeliverable(&p->row)) {
        return queue_parcel_drop(p, "it was held as undeliverable for 30 days");
    }
    if (now_ms >= p->row.expires_ms) {
        return mail_expire(p);
    }
    if (warning_can_wait(p)) {
        p->row.warn_ms = now_ms + FIRST_ATTEMPT_MS;
        return OK;
    }
    return parcel_warn(p);
}

/* --- orders --- */

enum err queue_parcel_obey(struct queue_parcel *p)
{
    Pb__QueueReply *reply = p->content->reply;
    uint8_t command = p->row.command;
    p->row.command = PARCEL_COMMAND_NONE;
    if (command == PARCEL_COMMAND_NONE || p->left.bits == 0) {
        return OK;
    }
    if (command == PARCEL_COMMAND_DROP) {
        return queue_parcel_drop(p, reply->text);
    }
    if (command == PARCEL_COMMAND_BOUNCE) {
        return parcel_fail(p, reply, (struct trace){.kind = PB__TRACE_EVENT__KIND__BOUNCED, .reason = reply->text});
    }
    p->row.state = PARCEL_HELD;
    p->row.due_ms = 0;
    return queue_parcel_trace(p, p->left, (struct trace){.kind = PB__TRACE_EVENT__KIND__HELD, .reason = reply->text});
}

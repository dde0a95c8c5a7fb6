#include "storage/apply/queue/queue_failure.h"

#include "proto/base/plant.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/mailbox/email.h"

#define UNDELIVERABLE_LIFETIME_MS (UINT64_C(30) * 24 * 3600 * 1000)

/* --- the choice --- */

static bool is_copy(const Pb__QueueParcel *parcel)
{
    return parcel->domain[0] == '\0';
}

bool queue_is_own_mail(const Pb__QueueMessage *m)
{
    if ((m->flags & QUEUE_FLAG_OWNER_TOLD) != 0) {
        return false;
    }
    return (m->flags & QUEUE_FLAG_FORWARDED) == 0 ||
           ((m->flags & QUEUE_FLAG_NO_DSN) == 0 && strcmp(m->reverse_path, m->originator) == 0);
}

/* 0: there is none. */
static uint64_t owner_of(const struct queue_mail *m, const Pb__QueueParcel *parcel)
{
    if (parcel->owner != 0 || is_copy(parcel) || queue_is_own_mail(m->message)) {
        return parcel->owner;
    }
    return m->account.v;
}

/* Mail that leaves needs no other reader if its author has declined the DSN, or if it is a DSN (RFC 3461, 6.2). */
static bool author_declines(const struct queue_mail *m, const Pb__QueueParcel *parcel, uint32_t notify)
{
    bool dsn = m->message->reverse_path[0] == '\0' && m->message->sender[0] == '\0' && notify == QUEUE_NOTIFY_NEVER;
    return !is_copy(parcel) && parcel->privacy == PB__FORWARD_PRIVACY__FORWARD_OPEN &&
           (queue_is_own_mail(m->message) || (dsn && owner_of(m, parcel) == 0));
}

static enum failure_step step_for(const struct queue_mail *m, const struct queue_failure *f, uint32_t notify)
{
    bool expendable = f->expendable || (m->message->flags & QUEUE_FLAG_EXPENDABLE) != 0;
    bool reachable = (m->message->flags & QUEUE_FLAG_OWNER_TOLD) == 0 &&
                     queue_notice_wanted(m->message, notify, PB__QUEUE_ACTION__ACTION_FAILED);
    if ((m->message->flags & QUEUE_FLAG_JOURNAL) != 0 && m->q->ox->head.level >= LEVEL_JOURNAL) {
        return FAILURE_HOLD;
    }
    if (f->first == FAILURE_NOTIFY_SENDER && reachable && (!expendable || notify != 0)) {
        return FAILURE_NOTIFY_SENDER;
    }
    if (expendable || (f->first == FAILURE_NOTIFY_SENDER && author_declines(m, &f->parcel, notify)) ||
        planted(PLANT_OWNER_UNTOLD)) {
        return FAILURE_TRACE_ONLY;
    }
    if (f->first <= FAILURE_NOTIFY_OWNER && owner_of(m, &f->parcel) != 0) {
        return FAILURE_NOTIFY_OWNER;
    }
    if (f->parcel.privacy == PB__FORWARD_PRIVACY__FORWARD_KEPT) { /* The message has reached its mailbox. */
        return FAILURE_TRACE_ONLY;
    }
    return FAILURE_HOLD;
}

bool queue_failure_needs_message(const struct queue_mail *m, const struct queue_failure *f)
{
    for (size_t i = 0; i < f->parcel.n_rcpts; i++) {
        if (step_for(m, f, f->parcel.rcpts[i]->notify) != FAILURE_TRACE_ONLY) {
            return true;
        }
    }
    return false;
}

/* --- the steps --- */

static uint64_t undeliverable_site(void)
{
    return queue_site_of(slice_str(QUEUE_SITE_UNDELIVERABLE_NAME));
}

bool queue_is_undeliverable(const struct parcel_row *row)
{
    return row->state == PARCEL_HELD && row->site == undeliverable_site();
}

uint64_t queue_undeliverable_site(const struct queue_parcel *p)
{
    bool local = is_copy(p->content) || (p->mail.row.flags & QUEUE_FLAG_LOCAL) != 0;
    return queue_site_of(slice_str(local ? QUEUE_SITE_LOCAL_NAME : p->content->domain));
}

static enum err hold_undeliverable(struct queue_mail *m, Pb__QueueParcel *content)
{
    const char *addresses[QUEUE_PARCEL_RCPTS_MAX];
    const struct parcel_row row = {.state = PARCEL_HELD,
                                   .priority = PARCEL_PRIORITY_ORDINARY,
                                   .site = undeliverable_site(),
                                   .expires_ms = m->q->now_ms + UNDELIVERABLE_LIFETIME_MS};
    for (size_t i = 0; i < content->n_rcpts; i++) {
        addresses[i] = content->rcpts[i]->address;
    }
    TRY(queue_mail_trace(m, (struct trace){.kind = PB__TRACE_EVENT__KIND__HELD,
                                           .recipients = addresses,
                                           .n_recipients = content->n_rcpts,
                                           .local = content->domain[0] == '\0',
                                           .reason = "nobody can be told of the failure"}));
    return queue_mail_add(m, row, content);
}

static enum err take_step(struct queue_mail *m, const struct queue_failure *f, enum failure_step step)
{
    Pb__QueueRcpt *rcpts[QUEUE_PARCEL_RCPTS_MAX];
    Pb__QueueParcel content = PB__QUEUE_PARCEL__INIT;
    content.domain = f->parcel.domain;
    content.rcpts = rcpts;
    content.reply = f->parcel.reply;
    content.privacy = f->parcel.privacy;
    content.owner = f->parcel.owner;
    content.owner_shard = f->parcel.owner_shard;
    for (size_t i = 0; i < f->parcel.n_rcpts; i++) {
        if (step_for(m, f, f->parcel.rcpts[i]->notify) == step) {
            rcpts[content.n_rcpts++] = f->parcel.rcpts[i];
        }
    }
    if (content.n_rcpts == 0) {
        return OK;
    }
    if (step == FAILURE_HOLD) {
        return hold_undeliverable(m, &content);
    }
    content.action = PB__QUEUE_ACTION__ACTION_FAILED;
    content.for_owner = step == FAILURE_NOTIFY_OWNER;
    return queue_notice_add(m, &content);
}

enum err queue_failure_add(struct queue_mail *m, const struct queue_failure *f)
{
    TRY(take_step(m, f, FAILURE_NOTIFY_SENDER));
    TRY(take_step(m, f, FAILURE_NOTIFY_OWNER));
    return take_step(m, f, FAILURE_HOLD);
}

/* --- parcels and notices --- */

enum err queue_failure_of_parcel(struct queue_parcel *p, struct rcpt_set who, Pb__QueueReply *reply)
{
    Pb__QueueRcpt *rcpts[QUEUE_PARCEL_RCPTS_MAX];
    struct queue_failure f = {.parcel = *p->content};
    f.parcel.reply = reply;
    f.parcel.rcpts = rcpts;
    f.parcel.n_rcpts = 0;
    for (size_t i = 0; i < p->content->n_rcpts; i++) {
        if (rcpt_set_has(who, i)) {
            rcpts[f.parcel.n_rcpts++] = p->content->rcpts[i];
        }
    }
    return queue_failure_add(&p->mail, &f);
}

enum err queue_failure_of_notice(struct queue_parcel *p, const char *reason)
{
    const struct queue_failure f = {.parcel = *p->content,
                                    .first = p->content->for_owner ? FAILURE_HOLD : FAILURE_NOTIFY_OWNER};
    TRY(queue_parcel_drop(p, reason));
    if (p->mail.q->ox->head.level < LEVEL_NOTICES || p->content->action != PB__QUEUE_ACTION__ACTION_FAILED) {
        return OK;
    }
    return queue_failure_add(&p->mail, &f);
}

/* --- removed accounts --- */

static enum err read_mail(const struct queue_mail *m, struct op_mail *out)
{
    struct email_reader reader;
    struct email_row row;
    struct slice record;
    TRY(email_reader_open(&reader, m->q->store, m->account));
    enum err e = email_reader_stored(&reader, m->email, &row, &record);
    if (e == OK) {
        record.p = arena_dup(m->q->ox->arena, record.p, record.n);
        *out = (struct op_mail){.body = {.ref = email_body(&row), .uses = 1}, .packed = row.packed, .record = record};
        e = record.p == NULL ? ERR_NOMEM : OK;
    }
    email_reader_close(&reader);
    return e;
}

/* Gives `to` an email of account 0 with the body of `from`. */
static enum err copy_email(const struct queue_mail *from, struct queue_mail *to)
{
    struct op_account *shard;
    struct op_mail mail = {.packed = 0};
    TRY(op_account_any(to->q->ox, 0, &shard));
    TRY(read_mail(from, &mail));
    queue_totals_add_message(&to->q->totals, to->row.size);
    return op_mail_queued_email(to->q->ox, &mail, shard, &to->email);
}

/* The user's own mail goes with the account, as its mailboxes do. */
static bool outlives_account(const struct queue_parcel *p)
{
    bool undecided = p->content->action == PB__QUEUE_ACTION__ACTION_NONE && p->row.command != PARCEL_COMMAND_DROP;
    return (undecided || p->content->action == PB__QUEUE_ACTION__ACTION_FAILED) &&
           ((p->mail.row.flags & QUEUE_FLAG_FORWARDED) != 0 || is_copy(p->content));
}

enum err queue_failure_of_removed(const struct queue_parcel *p, bool *out_copied)
{
    struct queue_failure f = {.parcel = *p->content};
    struct queue_mail m = {.q = p->mail.q, .row = p->mail.row, .message = p->mail.message};
    m.row.next_parcel = 1;
    m.row.counted = 0;
    m.row.charged_bytes = 0;
    if (p->content->for_owner || queue_is_undeliverable(&p->row) ||
        (queue_is_own_mail(m.message) && !parcel_is_source_mail(&p->row))) {
        f.first = FAILURE_NOTIFY_OWNER;
    }
    *out_copied = outlives_account(p) && queue_failure_needs_message(&m, &f);
    if (!*out_copied) {
        return OK;
    }
    if (parcel_is_source_mail(&p->row)) {
        TRY(queue_reply_new(m.q->ox, "5.1.1", "the account was removed", &f.parcel.reply));
    } else if (!parcel_is_notice(&p->row) && !queue_is_undeliverable(&p->row)) {
        TRY(queue_reply_new(m.q->ox, "5.2.1", "the account that forwards it was removed", &f.parcel.reply));
    }
    TRY(copy_email(&p->mail, &m));
    TRY(queue_failure_add(&m, &f));
    return queue_mail_close(&m);
}

#include "storage/apply/queue/queue_work.h"

#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "storage/apply/context/event_log.h"
#include "storage/queue/list_steps.h"
#include "storage/queue/queue_index.h"
#include "storage/apply/queue/queue_invitation.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/apply/queue/source_turn.h"

/* Parcels of a message that queue_mail_close looks at. The notices of a larger message wait until they are due. */
#define SURVEY_PARCELS_MAX 64

_Static_assert(QUEUE_PARCEL_RCPTS_MAX < 64, "struct rcpt_set has a bit for each");

enum err queue_work_begin(struct queue_work *q, struct op_context *ox)
{
    *q = (struct queue_work){.ox = ox, .store = &ox->store, .now_ms = ox->head.entry_ms};
    return queue_totals_get(q->store, &q->totals);
}

enum err queue_work_end(struct queue_work *q)
{
    if (!q->dirty) {
        return OK;
    }
    q->ox->changed = true;
    if (!q->announced) {
        struct queue_event removal = {.site = QUEUE_INDEX_SITE_LEASES, .due_ms = UINT64_MAX};
        TRY(queue_events_push(&q->ox->events->queue, removal));
    }
    return queue_totals_put(q->store, &q->totals);
}

enum err queue_account(struct op_context *ox, uint64_t account, struct op_account **out)
{
    TRY(op_account_any(ox, account, out));
    if (queue_account_is_removed((*out)->row.state) && ox->head.level < LEVEL_REMOVED_SENDERS) {
        return ERR_NOTFOUND;
    }
    return queue_account_state((*out)->row.state);
}

enum err queue_sender_removed(struct op_context *ox, struct account_id account, bool *out)
{
    struct op_account *a;
    TRY(store_required(op_account_any(ox, account.v, &a)));
    *out = queue_account_is_removed(a->row.state) && ox->head.level >= LEVEL_REMOVED_SENDERS;
    return OK;
}

enum err queue_announce_account(struct op_context *ox, struct account_id a)
{
    return queue_events_push(&ox->events->queue, (struct queue_event){.site = QUEUE_EVENT_ANY_SITE, .account = a});
}

/* --- messages --- */

enum err queue_mail_add(struct queue_mail *m, struct parcel_row row, const Pb__QueueParcel *content)
{
    struct parcel_id id = {m->account, m->email, m->row.next_parcel++};
    m->dirty = true;
    return queue_row_insert(m->q, id, row, content);
}

struct survey {
    size_t parcels;
    bool busy; /* more outcomes may come soon */
    size_t n_waiting;
    uint32_t waiting[SURVEY_PARCELS_MAX]; /* notices that wait for them */
};

static void survey_record(struct survey *s, const struct parcel *p)
{
    if (++s->parcels > SURVEY_PARCELS_MAX) {
        s->busy = true;
    } else if (!parcel_is_notice(&p->row)) {
        s->busy = p->row.state == PARCEL_READY || p->row.state == PARCEL_LEASED;
    } else if (p->row.state == PARCEL_WAITING && p->row.attempt == 0) {
        s->waiting[s->n_waiting++] = p->id.number;
    }
}

static enum err survey_take(const struct queue_mail *m, struct survey *s)
{
    struct parcel_id from = {m->account, m->email, 0};
    while (!s->busy) {
        struct parcel p;
        enum err e = parcel_next(m->q->store, from, &p);
        if (e != OK || p.id.email != m->email) {
            return store_optional(e);
        }
        survey_record(s, &p);
        from.number = p.id.number + 1;
    }
    return OK;
}

static enum err notice_wake(struct queue_mail *m, uint32_t number)
{
    struct parcel p;
    TRY(store_required(parcel_get(m->q->store, (struct parcel_id){m->account, m->email, number}, &p)));
    struct parcel_row row = p.row;
    row.state = PARCEL_READY;
    row.due_ms = 0;
    return queue_row_update(m->q, &p, &row);
}

static enum err mail_delete(struct queue_mail *m)
{
    struct queue_work *q = m->q;
    uint64_t bytes;
    TRY(queued_bytes_get(q->store, m->account, &bytes));
    TRY(queued_bytes_put(q->store, m->account, u64_minus(bytes, m->row.charged_bytes)));
    queue_totals_remove_message(&q->totals, m->row.size);
    TRY(queued_del(q->store, m->account, m->email));
    if ((m->row.flags & QUEUE_FLAG_LIST) != 0) {
        TRY(list_steps_del(q->store, m->account, m->email));
    }
    if (queued_is_warning(&m->row)) {
        return OK;
    }
    return email_ref_drop(q->store, m->account, m->email, q->now_ms);
}

enum err queue_mail_close(struct queue_mail *m)
{
    struct survey s = {.parcels = 0};
    TRY(survey_take(m, &s));
    if (s.parcels == 0 || (planted(PLANT_QUEUE_BODY_GONE) && !s.busy)) {
        return mail_delete(m);
    }
    for (size_t i = 0; !s.busy && i < s.n_waiting; i++) {
        TRY(notice_wake(m, s.waiting[i]));
    }
    if (!m->dirty) {
        return OK;
    }
    return queued_put(m->q->store, m->account, m->email, &m->row, m->message);
}

enum err queue_mail_trace(const struct queue_mail *m, struct trace event)
{
    event.ms = m->q->now_ms;
    event.message = m->message;
    event.scoped = m->q->ox->head.level >= LEVEL_TRACE;
    event.accepted_ms = m->row.accepted_ms;
    event.for_users = m->q->ox->head.level >= LEVEL_TRACE_USERS;
    event.journal = m->message->journal != NULL && m->q->ox->head.level >= LEVEL_JOURNAL_EVENTS;
    if (m->q->ox->head.level < LEVEL_PHRASES) {
        event.phrase = NULL;
    }
    /* A redirect without QUEUE_FLAG_FORWARDED waits in the account of the sender, who must not learn of it. */
    if (!event.local && m->account.v != 0 && (m->row.flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REMOTE)) != 0) {
        event.accounts = &m->account.v; /* the mail has come for this account */
        event.n_accounts = 1;
    }
    if (!event.local && m->message->forward_account != 0 && m->q->ox->head.level >= LEVEL_TRACE_FORWARDS) {
        event.forward_account = m->message->forward_account;
        event.forward_named = true;
    }
    TRY(queue_invitation_report(m->q->ox, &event));
    return trace_append(m->q->store, &m->q->ox->trace_end, &event);
}

/* --- parcels, unpacked --- */

enum err queue_parcel_open(struct queue_work *q, const struct parcel *found, struct queue_parcel *out)
{
    struct queue_parcel p = {
        .mail = {.q = q, .account = found->id.account, .email = found->id.email},
        .id = found->id,
        .stored = found->row,
        .row = found->row,
        .left = {(UINT64_C(1) << found->row.recipients) - 1},
    };
    TRY(parcel_unpack(found, q->ox->arena, &p.content));
    TRY(store_required(queued_get(q->store, p.id.account, p.id.email, q->ox->arena, &p.mail.row, &p.mail.message)));
    *out = p;
    return OK;
}

static enum err parcel_store(struct queue_parcel *p)
{
    Pb__QueueParcel *c = p->content;
    size_t n = 0;
    for (size_t i = 0; i < c->n_rcpts; i++) {
        if (rcpt_set_has(p->left, i)) {
            c->rcpts[n++] = c->rcpts[i];
        }
    }
    if (n < c->n_rcpts && p->stored.state != PARCEL_LEASED) {
        p->row.attempt++; /* a scheduler that has read the recipients before must not get the lease */
    }
    c->n_rcpts = n;
    TRY(queue_index_remove(p->mail.q, p->id, &p->stored));
    return queue_row_insert(p->mail.q, p->id, p->row, c);
}

enum err queue_parcel_close(struct queue_parcel *p)
{
    if (p->left.bits == 0) {
        TRY(queue_row_delete(p->mail.q, p->id, &p->stored));
    } else {
        TRY(parcel_store(p));
    }
    if (parcel_is_source_mail(&p->stored)) {
        TRY(source_turn_changed(p->mail.q, p->id));
    }
    return queue_mail_close(&p->mail);
}

enum err queue_parcel_trace(const struct queue_parcel *p, struct rcpt_set who, struct trace event)
{
    const char *addresses[QUEUE_PARCEL_RCPTS_MAX];
    event.recipients = addresses;
    event.local = p->content->domain[0] == '\0';
    for (size_t i = 0; i < p->content->n_rcpts; i++) {
        if (rcpt_set_has(who, i)) {
            addresses[event.n_recipients++] = p->content->rcpts[i]->address;
        }
    }
    return queue_mail_trace(&p->mail, event);
}

enum err queue_parcel_drop(struct queue_parcel *p, const char *reason)
{
    TRY(queue_parcel_trace(p, p->left, (struct trace){.kind = PB__TRACE_EVENT__KIND__DROPPED, .reason = reason}));
    p->left.bits = 0;
    return OK;
}

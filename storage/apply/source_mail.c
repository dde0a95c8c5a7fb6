#include "storage/apply/source_mail.h"

#include "proto/base/minmax.h"
#include "storage/apply/queue_notice.h"
#include "storage/apply/sending.h"
#include "storage/mailbox/remote.h"
#include "storage/queue/source_queue.h"

/* The expiry of mail for which no relay has reported a lifetime yet. It is looked at again then, and not given up. */
#define UNDATED_MS (UINT64_C(5) * 24 * 3600 * 1000)
#define DATED_PARCELS_MAX 256               /* that one result looks at */
#define LIFETIME_MS_MAX (UINT64_C(1) << 56) /* sums with it cannot wrap */
#define TEXT_BYTES_MAX 1000

/* When the account's last hold ends or has ended by itself. 0: it has had none, or it was released. */
static enum err hold_end_get(const struct queue_work *q, struct account_id a, uint64_t *out_ms)
{
    Pb__Remote *remote;
    TRY(remote_get(q->store, a, q->now_ms, q->ox->arena, &remote));
    *out_ms = 0;
    if (remote != NULL) {
        *out_ms = remote->hold_end_ms;
    }
    return OK;
}

/* --- the turn --- */

static enum err due_set(struct queue_work *q, const struct parcel *p, uint64_t due_ms)
{
    struct parcel_row row = p->row;
    row.state = PARCEL_WAITING;
    row.due_ms = due_ms;
    if (due_ms <= q->now_ms) {
        row.state = PARCEL_READY;
        row.due_ms = 0;
    }
    if (row.state == p->row.state && row.due_ms == p->row.due_ms) {
        return OK;
    }
    return queue_row_update(q, p, &row);
}

/* Gives the turn to the oldest message in line that is newer than the email `after`, or to none. */
static enum err turn_give(struct queue_work *q, struct account_id a, uint64_t after, uint64_t due_ms,
                          struct source_queue *queue)
{
    struct parcel p;
    uint64_t hold_end_ms;
    queue->turn = 0;
    TRY(store_optional(source_queue_next(q->store, a, after, &queue->turn)));
    if (queue->turn != 0) {
        TRY(hold_end_get(q, a, &hold_end_ms));
        TRY(store_required(parcel_get(q->store, source_queue_parcel(a, queue->turn), &p)));
        TRY(due_set(q, &p, u64_max(due_ms, hold_end_ms)));
    }
    return source_queue_put(q->store, a, queue);
}

enum err source_mail_changed(struct queue_work *q, struct parcel_id id)
{
    struct source_queue queue;
    struct parcel p;
    TRY(source_queue_get(q->store, id.account, &queue));
    enum err e = parcel_get(q->store, id, &p);
    TRY(store_optional(e));
    bool waits = e == OK && p.row.state != PARCEL_HELD;
    if (waits && queue.turn == id.email) {
        return OK;
    }
    if (waits) {
        TRY(due_set(q, &p, QUEUE_DUE_NEVER));
    }
    if (queue.turn != 0 && queue.turn != id.email) {
        return OK;
    }
    return turn_give(q, id.account, 0, 0, &queue);
}

enum err source_mail_keep_back(struct queue_work *q, const struct parcel *p, bool *out_kept)
{
    uint64_t hold_end_ms;
    TRY(hold_end_get(q, p->id.account, &hold_end_ms));
    if (hold_end_ms <= q->now_ms) {
        return OK;
    }
    *out_kept = true;
    return due_set(q, p, hold_end_ms);
}

static enum err resume_queue(struct queue_work *q, struct account_id a, struct source_queue *queue)
{
    struct parcel p;
    queue->resumed_ms = q->now_ms;
    TRY(store_required(parcel_get(q->store, source_queue_parcel(a, queue->turn), &p)));
    if (p.row.state == PARCEL_LEASED) {
        return source_queue_put(q->store, a, queue);
    }
    TRY(due_set(q, &p, QUEUE_DUE_NEVER));
    return turn_give(q, a, 0, 0, queue);
}

enum err source_mail_resume(struct op_context *ox, struct account_id a)
{
    struct source_queue queue;
    struct queue_work q;
    TRY(source_queue_get(&ox->store, a, &queue));
    if (queue.turn == 0) {
        return OK;
    }
    TRY(queue_work_begin(&q, ox));
    TRY(resume_queue(&q, a, &queue));
    return queue_work_end(&q);
}

/* The turn goes to the next newer message at once. From the newest it goes back to the oldest, with the wait. */
static enum err turn_pass(struct queue_work *q, const struct parcel *p, struct source_queue *queue)
{
    const struct parcel_id id = p->id;
    const uint64_t due_ms = p->row.due_ms;
    TRY(due_set(q, p, QUEUE_DUE_NEVER));
    TRY(turn_give(q, id.account, id.email, 0, queue));
    if (queue->turn != 0) {
        return OK;
    }
    return turn_give(q, id.account, 0, due_ms, queue);
}

/* --- lifetimes --- */

static enum err parcel_date(struct queue_work *q, const struct source_queue *queue, const struct parcel *p)
{
    struct queued_row mail;
    struct parcel_row row = p->row;
    TRY(store_required(queued_get_row(q->store, p->id.account, p->id.email, &mail)));
    row.expires_ms = u64_max(mail.accepted_ms, queue->resumed_ms) + queue->lifetime_ms;
    if (queue->warn_ms != 0) {
        row.warn_ms = mail.accepted_ms + queue->warn_ms;
    }
    return queue_row_update(q, p, &row);
}

/* A delivery does not carry the frontend's configuration, so the times come with the relay's results. ERR_NOTFOUND: no
 * parcel is left. */
static enum err parcels_date(struct queue_work *q, struct account_id a, struct source_queue *queue)
{
    for (unsigned i = 0; i < DATED_PARCELS_MAX; i++) {
        struct parcel p;
        TRY(parcel_next(q->store, (struct parcel_id){a, queue->dated + 1, 0}, &p));
        queue->dated = p.id.email;
        if (parcel_is_source_mail(&p.row)) {
            TRY(parcel_date(q, queue, &p));
        }
    }
    return OK;
}

enum err source_mail_tried(struct queue_work *q, const Pb__QueueResult *result)
{
    const struct parcel_id id = parcel_id_of(result->ref);
    struct source_queue queue;
    struct parcel p;
    TRY(source_queue_get(q->store, id.account, &queue));
    if (queue.turn != id.email) { /* it was not deferred */
        return OK;
    }
    if (result->lifetime_ms != 0) {
        queue.lifetime_ms = u64_min(result->lifetime_ms, LIFETIME_MS_MAX);
        queue.warn_ms = u64_min(result->warn_ms, LIFETIME_MS_MAX);
        TRY(store_optional(parcels_date(q, id.account, &queue)));
        TRY(source_queue_put(q->store, id.account, &queue));
    }
    if (!result->passable) {
        return OK;
    }
    TRY(store_required(parcel_get(q->store, id, &p)));
    return turn_pass(q, &p, &queue);
}

enum err source_mail_extend(struct queue_parcel *p)
{
    struct queue_work *q = p->mail.q;
    struct source_queue queue;
    uint64_t hold_end_ms;
    TRY(source_queue_get(q->store, p->id.account, &queue));
    TRY(hold_end_get(q, p->id.account, &hold_end_ms));
    if (queue.lifetime_ms == 0) {
        p->row.expires_ms = q->now_ms + UNDATED_MS;
        return OK;
    }
    uint64_t start_ms = u64_max(u64_max(p->mail.row.accepted_ms, queue.resumed_ms), u64_min(hold_end_ms, q->now_ms));
    p->row.expires_ms = start_ms + queue.lifetime_ms;
    return OK;
}

enum err source_mail_delay_reason(const struct queue_parcel *p, Pb__QueueReply **out)
{
    return queue_reply_new(p->mail.q->ox, "4.3.2", "the recipient's mailbox is moving, and cannot take mail now", out);
}

/* --- a new message --- */

static enum err message_make(struct op_context *ox, const struct delivery *d, const Pb__Recipient *r,
                             Pb__QueueMessage *out)
{
    char digits[33];
    const struct u128 id = op_new_id(ox);
    u128_hex(&id, digits);
    char *field = arena_printf(ox->arena, QUEUE_DELIVERY_ID_FIELD ": %s\r\n", digits);
    if (field == NULL) {
        return ERR_NOMEM;
    }
    TRY(sending_copy_message(ox, d, r->address, out));
    out->prefix = pb_bytes(slice_str(field));
    out->flags |= QUEUE_FLAG_LOCAL | QUEUE_FLAG_REMOTE;
    if (r->expendable) {
        out->flags |= QUEUE_FLAG_EXPENDABLE;
    }
    if (strlen(r->mailbox) <= NAME_BYTES_MAX) {
        out->mailbox = r->mailbox;
    }
    return OK;
}

/* The parcel has no domain, as other copies for our users. A notice has no owner, so its failure causes no further
 * notice. */
static enum err parcel_make(struct queue_mail *m, const Pb__Recipient *r)
{
    struct op_context *ox = m->q->ox;
    Pb__QueueRcpt rcpt = PB__QUEUE_RCPT__INIT;
    Pb__QueueParcel content = PB__QUEUE_PARCEL__INIT;
    const struct parcel_row row = {.state = PARCEL_WAITING,
                                   .priority = PARCEL_PRIORITY_ORDINARY,
                                   .site = queue_site_of(slice_str(QUEUE_SITE_REMOTE_NAME)),
                                   .due_ms = QUEUE_DUE_NEVER,
                                   .expires_ms = m->q->now_ms + UNDATED_MS};
    TRY(queue_text(ox, r->address, TEXT_BYTES_MAX, &rcpt.address));
    TRY(queue_text(ox, r->orcpt, TEXT_BYTES_MAX, &rcpt.orcpt));
    rcpt.notify = r->notify;
    content.rcpts = (Pb__QueueRcpt *[]){&rcpt};
    content.n_rcpts = 1;
    if (!r->notice) {
        content.owner = m->account.v;
        content.owner_shard = ox->head.shard.v;
    }
    TRY(queue_mail_add(m, row, &content));
    return queue_mail_trace(m, (struct trace){.kind = PB__TRACE_EVENT__KIND__ACCEPTED,
                                              .recipients = (const char *[]){rcpt.address},
                                              .n_recipients = 1,
                                              .reason = "queued for a remote or held account"});
}

enum err source_mail_add(struct op_context *ox, struct delivery *d, struct op_account *a, const Pb__Recipient *r)
{
    Pb__QueueMessage message = PB__QUEUE_MESSAGE__INIT;
    struct queue_work q;
    TRY(message_make(ox, d, r, &message));
    TRY(queue_work_begin(&q, ox));
    struct queue_mail m = {.q = &q,
                           .account = a->id,
                           .row = {.version = ROW_VERSION,
                                   .flags = message.flags,
                                   .size = d->mail.body.ref.bytes,
                                   .next_parcel = 1,
                                   .accepted_ms = q.now_ms,
                                   .first_due_ms = q.now_ms},
                           .message = &message};
    queue_totals_add_message(&q.totals, m.row.size);
    TRY(op_mail_queued_email(ox, &d->mail, a, &m.email));
    TRY(parcel_make(&m, r));
    TRY(queue_mail_close(&m));
    TRY(source_mail_changed(&q, source_queue_parcel(a->id, m.email)));
    return queue_work_end(&q);
}

#include "storage/apply/delivery/source_mail.h"

#include "storage/apply/delivery/sending.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/apply/queue/queue_notice.h"
#include "storage/apply/queue/source_turn.h"

#define TEXT_BYTES_MAX 1000

static enum err message_make(struct op_context *ox, const struct delivery *d, const Pb__Recipient *r,
                             Pb__QueueMessage *out)
{
    char digits[33];
    const struct u128 id = op_new_id(ox);
    u128_hex(&id, digits);
    char *field = arena_printf(ox->arena, QUEUE_DELIVERY_ID_FIELD ": %s\r\n", digits);
    TRY_ALLOC(field);
    TRY(sending_copy_message(ox, d, r->address, out));
    out->author = d->mail.author;
    out->prefix = pb_bytes(slice_str(field));
    out->flags |= QUEUE_FLAG_LOCAL | QUEUE_FLAG_REMOTE;
    /* By this flag a relay knows that `mailbox` is the Junk folder. */
    if (r->expendable || (ox->head.level >= LEVEL_FORGERIES && r->junk_cause != PB__JUNK_CAUSE__JUNK_NONE)) {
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
    struct parcel_row row = {.state = PARCEL_WAITING,
                             .priority = PARCEL_PRIORITY_ORDINARY,
                             .site = queue_site_of(slice_str(QUEUE_SITE_REMOTE_NAME)),
                             .due_ms = QUEUE_DUE_NEVER,
                             .expires_ms = m->q->now_ms + SOURCE_MAIL_UNDATED_MS};
    TRY(queue_text(ox, r->address, TEXT_BYTES_MAX, &rcpt.address));
    TRY(queue_text(ox, r->orcpt, TEXT_BYTES_MAX, &rcpt.orcpt));
    rcpt.notify = r->notify;
    content.rcpts = (Pb__QueueRcpt *[]){&rcpt};
    content.n_rcpts = 1;
    if (!r->notice) {
        content.owner = m->account.v;
        content.owner_shard = ox->head.shard.v;
    }
    if (r->inherited && ox->head.level >= LEVEL_FAILOVER) {
        row.state = PARCEL_HELD;
        row.due_ms = 0;
        row.expires_ms = m->q->now_ms + QUEUE_INHERITED_MS;
        TRY(queue_reply_new(ox, QUEUE_STATUS_HELD, QUEUE_INHERITED_REASON, &content.reply));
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
    TRY(source_turn_changed(&q, source_queue_parcel(a->id, m.email)));
    return queue_work_end(&q);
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
    TRY(source_turn_resume(&q, a, &queue));
    return queue_work_end(&q);
}

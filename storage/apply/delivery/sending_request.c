#include "proto/base/minmax.h"
#include "proto/mail/trace_id.h"
#include "storage/apply/delivery/sending.h"

#define MAILS_MAX 200
#define LOCAL_RECIPIENTS_MAX 1000000 /* The sum over all mails of a request must not wrap. */
#define TEXT_BYTES_MAX 1000          /* a line of SMTP */
#define MESSAGE_TEXTS_BYTES_MAX (6 * TEXT_BYTES_MAX)
/* Fields of a newer frontend pass through to relays. Each takes some 100 bytes when unpacked, however short it is, and
 * one entry may unpack a message for 1,000 parcels. */
#define UNKNOWN_FIELDS_MAX 32
/* Sums of times below this cannot wrap. */
#define TIME_MS_MAX (UINT64_C(1) << 56)

static enum err check_line(const char *text, size_t bytes_max)
{
    for (size_t i = 0; text[i] != '\0'; i++) {
        if (text[i] == '\r' || text[i] == '\n') {
            return ERR_INVAL;
        }
        if (i == bytes_max) {
            return ERR_LIMIT;
        }
    }
    return OK;
}

static enum err check_rcpt(const char *address, const char *orcpt, uint32_t notify)
{
    if (notify > (QUEUE_NOTIFY_NEVER | QUEUE_NOTIFY_SUCCESS | QUEUE_NOTIFY_FAILURE | QUEUE_NOTIFY_DELAY)) {
        return ERR_INVAL;
    }
    TRY(check_line(address, TEXT_BYTES_MAX));
    return check_line(orcpt, TEXT_BYTES_MAX);
}

static enum err check_new_parcel(const Pb__QueueParcel *p)
{
    size_t bytes = 0;
    if (p->site <= QUEUE_SITE_NOTICES || p->n_rcpts == 0 || p->domain[0] == '\0') {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < p->n_rcpts; i++) {
        const Pb__QueueRcpt *r = p->rcpts[i];
        if (r->address[0] == '\0') {
            return ERR_INVAL;
        }
        TRY(check_rcpt(r->address, r->orcpt, r->notify));
        bytes += strlen(r->address) + strlen(r->orcpt) + 12;
    }
    if (p->n_rcpts > QUEUE_PARCEL_RCPTS_MAX || bytes > QUEUE_PARCEL_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return check_line(p->domain, PARCEL_NAME_BYTES_MAX);
}

static enum err check_new_message(const Pb__QueueMessage *m, uint32_t body_bytes)
{
    if (m == NULL || m->skip > body_bytes) {
        return ERR_INVAL;
    }
    const char *texts[] = {m->id, m->reverse_path, m->sender, m->originator, m->envid};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        TRY(check_line(texts[i], TEXT_BYTES_MAX));
    }
    size_t prefix_bytes_max = QUEUE_PREFIX_BYTES_MAX;
    if ((m->flags & QUEUE_FLAG_JOURNAL) != 0 && m->journal != NULL) {
        prefix_bytes_max = JOURNAL_PREFIX_BYTES_MAX;
    }
    if (m->prefix.len > prefix_bytes_max ||
        pb__queue_message__get_packed_size(m) > prefix_bytes_max + MESSAGE_TEXTS_BYTES_MAX ||
        m->base.n_unknown_fields > UNKNOWN_FIELDS_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

enum err sending_check_mail(const Pb__QueueMail *mail, uint32_t body_bytes)
{
    if (mail->release_ms > TIME_MS_MAX || mail->lifetime_ms > TIME_MS_MAX || mail->warn_ms > TIME_MS_MAX) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < mail->n_parcels; i++) {
        TRY(check_new_parcel(mail->parcels[i]));
    }
    return check_new_message(mail->message, body_bytes);
}

/* Each may become a notice. */
static enum err check_locals(Pb__Recipient *const *recipients, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        TRY(check_rcpt(recipients[i]->address, recipients[i]->orcpt, recipients[i]->notify));
    }
    return OK;
}

enum err sending_check(const Pb__OpSend *req)
{
    size_t parcels = 0;
    if (req->body == NULL || req->n_mails + req->n_settles == 0) {
        return ERR_INVAL;
    }
    for (size_t i = 0; i < req->n_mails; i++) {
        if (i > 0 && req->mails[i]->n_parcels == 0) {
            return ERR_INVAL;
        }
        TRY(sending_check_mail(req->mails[i], req->body->size));
        parcels += req->mails[i]->n_parcels;
    }
    if (parcels + req->n_recipients + req->n_handoffs + req->journal.len == 0) {
        return ERR_INVAL;
    }
    /* A first mail without parcels is free: handoffs add one. */
    size_t mails = req->n_mails - (req->n_mails > 0 && req->mails[0]->n_parcels == 0);
    if (parcels > QUEUE_SEND_PARCELS_MAX || mails > MAILS_MAX || req->n_settles > QUEUE_BATCH_MAX) {
        return ERR_LIMIT;
    }
    for (size_t i = 0; i < req->n_handoffs; i++) {
        TRY(check_locals(req->handoffs[i]->recipients, req->handoffs[i]->n_recipients));
    }
    return check_locals(req->recipients, req->n_recipients);
}

uint32_t sending_recipients(const Pb__QueueMail *mail)
{
    size_t n = 0;
    for (size_t i = 0; i < mail->n_parcels; i++) {
        n += mail->parcels[i]->n_rcpts;
    }
    return (uint32_t)n;
}

Pb__OpDeliver sending_local_delivery(const Pb__OpSend *req)
{
    Pb__OpDeliver op = PB__OP_DELIVER__INIT;
    op.recipients = req->recipients;
    op.n_recipients = req->n_recipients;
    op.body = req->body;
    op.record = req->record;
    op.packed = req->packed;
    op.threading = req->threading;
    op.reverse_path = req->reverse_path;
    op.handoffs = req->handoffs;
    op.n_handoffs = req->n_handoffs;
    op.handoff = req->handoff;
    op.wait = req->wait;
    op.n_wait = req->n_wait;
    op.id = req->id;
    op.outcomes = req->outcomes;
    op.message_id = req->message_id;
    op.author = req->author;
    op.journal = req->journal;
    return op;
}

char *sending_client(const struct op_context *ox, const Pb__OpSend *req)
{
    const size_t bytes = strlen(req->client);
    return ox->head.level >= LEVEL_TENANT_HOLD && bytes > 0 && bytes <= TRACE_CLIENT_BYTES_MAX ? req->client : NULL;
}

uint32_t sending_local_recipients(const struct op_context *ox, const Pb__QueueMail *mail)
{
    if (ox->head.level < LEVEL_OUTGOING_SPAM || mail->limits == NULL ||
        (mail->message->flags & QUEUE_FLAG_FORWARDED) != 0) {
        return 0;
    }
    return u32_min(mail->local_recipients, LOCAL_RECIPIENTS_MAX);
}

bool sending_has_local_parcels(const Pb__QueueMail *mail)
{
    return mail->n_parcels > 0 && (mail->message->flags & QUEUE_FLAG_LOCAL) != 0;
}

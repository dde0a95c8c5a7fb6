#include "proto/base/minmax.h"
#include "proto/mail/outcome.h"
#include "storage/apply/delivery/alias_members.h"
#include "storage/apply/delivery/delivery_trace.h"
#include "storage/apply/delivery/journal_copies.h"
#include "storage/apply/delivery/sending.h"
#include "storage/apply/queue/queue_failure.h"
#include "storage/apply/queue/queue_lifetime.h"
#include "storage/apply/queue/queue_limits.h"
#include "storage/queue/hold.h"

#define RECIPIENT_ROW_BYTES 256 /* about what a recipient's rows take */

/* One of the request's mails on its way into the queue. */
struct intake {
    struct sending *s;
    size_t position;
    const Pb__QueueMail *from;
    struct send_location *location;
    struct queue_mail mail; /* its email is 0 until it has a parcel */
    uint32_t numbered;      /* recipients so far */
};

static enum err intake_store_email(struct intake *in)
{
    struct queue_work *q = in->mail.q;
    if (in->mail.email != 0) {
        return OK;
    }
    queue_totals_add_message(&q->totals, in->mail.row.size);
    return op_mail_queued_email(q->ox, &in->s->delivery.mail, in->location->account, &in->mail.email);
}

/* --- limits --- */

static bool is_limited(const Pb__QueueMail *mail)
{
    return mail->limits != NULL && mail->hold[0] == '\0' && (mail->message->flags & QUEUE_FLAG_FORWARDED) == 0;
}

static bool is_passed_on(const struct intake *in, const Pb__QueueMail *mail)
{
    return mail->message->passed_on && in->mail.q->ox->head.level >= LEVEL_PASSED_ON;
}

/* The parcels of a local redirect do not count. Such a mail has limits only for its local_recipients. */
static bool counts_parcels(const struct intake *in, const Pb__QueueMail *mail)
{
    const bool local = sending_local_recipients(in->mail.q->ox, mail) > 0 && sending_has_local_parcels(mail);
    return is_limited(mail) && !local;
}

static bool is_counted(const struct intake *in, const Pb__QueueMail *mail)
{
    return is_limited(mail) || sending_local_recipients(in->mail.q->ox, mail) > 0;
}

static uint32_t counted_recipients(const struct intake *in, const Pb__QueueMail *mail)
{
    const uint32_t local = sending_local_recipients(in->mail.q->ox, mail);
    if (!counts_parcels(in, mail)) {
        return local;
    }
    if (is_passed_on(in, mail)) {
        return local + (uint32_t)u64_minus(sending_recipients(mail), mail->uncounted);
    }
    return local + sending_recipients(mail);
}

/* The mails of one account in a request are one message. */
static enum err count_message(struct intake *in, char **out_held)
{
    struct sending *s = in->s;
    uint32_t recipients = 0;
    for (size_t i = in->position; i < s->req->n_mails; i++) {
        if (s->locations[i].account == in->location->account && is_counted(in, s->req->mails[i])) {
            recipients += counted_recipients(in, s->req->mails[i]);
            s->locations[i].counted = true;
        }
    }
    return queue_limits_count(&in->mail, in->from->limits, recipients, out_held);
}

static enum err hold_for_total(struct intake *in, char **out_held)
{
    struct phrase_buf plain;
    const struct phrase *reason = phrase_of_stored(pb_slice(in->from->hold_account_phrase), in->from->hold_account);
    if (reason == NULL) {
        reason = phrase_of_text(&plain, "", slice_str(in->from->hold_account));
    }
    return queue_limits_hold(&in->mail, reason, out_held);
}

static enum err apply_limits(struct intake *in)
{
    struct hold hold;
    char *held = NULL;
    TRY(hold_get(in->mail.q->store, in->mail.account, &hold));
    if (hold.on || in->mail.account.v == 0) {
        return OK;
    }
    if (in->from->hold_account[0] != '\0') {
        TRY(hold_for_total(in, &held));
    } else if (is_counted(in, in->from) && !in->location->counted) {
        TRY(count_message(in, &held));
    }
    in->mail.row.counted =
        in->location->counted && held == NULL && counts_parcels(in, in->from) && !is_passed_on(in, in->from);
    in->s->answer.limit_reached = in->s->answer.limit_reached || held != NULL;
    if (held != NULL && in->from->n_parcels == 0) { /* notify_held reports only the holds of parcels. */
        in->s->answer.held = held;
    }
    return OK;
}

static enum err charge_bytes(struct intake *in)
{
    struct queue_mail *m = &in->mail;
    uint64_t bytes;
    if (in->from->queued_bytes_max == 0) {
        return OK;
    }
    m->row.charged_bytes = m->row.size + (uint32_t)m->message->prefix.len + in->numbered * RECIPIENT_ROW_BYTES;
    TRY(queued_bytes_get(m->q->store, m->account, &bytes));
    return queued_bytes_put(m->q->store, m->account, bytes + m->row.charged_bytes);
}

/* --- remote recipients --- */

/* Why the parcels begin as held, or "". A hold of account 0 would stop the shard, so its parcels are held instead. */
static const char *parcel_hold(const struct intake *in)
{
    if (in->from->hold[0] == '\0' && in->mail.account.v == 0) {
        return in->from->hold_account;
    }
    return in->from->hold;
}

static uint8_t priority_class(int32_t priority)
{
    if (priority < 0) {
        return PARCEL_PRIORITY_ORDINARY + 1;
    }
    return (uint8_t)(PARCEL_PRIORITY_ORDINARY - (priority > 0) - (priority > 4));
}

static struct parcel_row first_row(const struct intake *in, uint64_t site)
{
    const Pb__QueueMessage *message = in->from->message;
    uint64_t start_ms = in->mail.row.first_due_ms;
    uint64_t by_ms = message->deliver_by_ms;
    struct parcel_row row = {
        .priority = priority_class(message->priority), .site = site, .expires_ms = start_ms + in->from->lifetime_ms};
    if (in->from->warn_ms != 0) {
        row.warn_ms = start_ms + in->from->warn_ms;
    }
    if (by_ms != 0 && (message->flags & QUEUE_FLAG_BY_RETURN) != 0) {
        row.expires_ms = u64_min(row.expires_ms, by_ms);
    } else if (by_ms != 0 && (row.warn_ms == 0 || by_ms < row.warn_ms)) {
        row.warn_ms = by_ms;
    }
    return row;
}

static Pb__QueueRcpt rcpt_numbered(struct intake *in, char *address, char *orcpt, uint32_t notify)
{
    Pb__QueueRcpt r = PB__QUEUE_RCPT__INIT;
    r.n = in->numbered++;
    r.address = address;
    r.orcpt = orcpt;
    r.notify = notify;
    return r;
}

static enum err add_parcel(struct intake *in, const Pb__QueueParcel *from)
{
    Pb__QueueRcpt rcpts[QUEUE_PARCEL_RCPTS_MAX];
    Pb__QueueRcpt *list[QUEUE_PARCEL_RCPTS_MAX];
    Pb__QueueParcel content = PB__QUEUE_PARCEL__INIT;
    struct parcel_row row = first_row(in, from->site);
    for (size_t i = 0; i < from->n_rcpts; i++) {
        rcpts[i] = rcpt_numbered(in, from->rcpts[i]->address, from->rcpts[i]->orcpt, from->rcpts[i]->notify);
        list[i] = &rcpts[i];
    }
    content.domain = from->domain;
    content.rcpts = list;
    content.n_rcpts = from->n_rcpts;
    content.inherited = from->inherited && in->mail.q->ox->head.level >= LEVEL_INHERITED_ONCE;
    if (in->mail.account.v == 0 && in->location->owner != 0 && in->mail.q->ox->head.level >= LEVEL_NOTICES) {
        content.owner = in->location->owner;
        content.owner_shard = in->mail.q->ox->head.shard.v;
    }
    if (from->privacy != PB__FORWARD_PRIVACY__FORWARD_OPEN && in->mail.q->ox->head.level >= LEVEL_PRIVATE_FORWARDS) {
        content.privacy = from->privacy;
        content.owner = from->owner;
        content.owner_shard = from->owner_shard;
    }
    if (parcel_hold(in)[0] != '\0') {
        row.state = PARCEL_HELD;
        TRY(queue_reply_new(in->mail.q->ox, QUEUE_STATUS_HELD, parcel_hold(in), &content.reply));
    } else {
        queue_schedule(&in->mail, 0, &row);
    }
    return queue_mail_add(&in->mail, row, &content);
}

static enum err trace_remotes(const struct intake *in, struct trace event)
{
    const char **addresses = arena_calloc(in->mail.q->ox->arena, sending_recipients(in->from), sizeof(*addresses));
    TRY_ALLOC(addresses);
    for (size_t i = 0; i < in->from->n_parcels; i++) {
        for (size_t k = 0; k < in->from->parcels[i]->n_rcpts; k++) {
            addresses[event.n_recipients++] = in->from->parcels[i]->rcpts[k]->address;
        }
    }
    event.recipients = addresses;
    return queue_mail_trace(&in->mail, event);
}

/* Says in the trace and in the answer why the mail does not leave, if so. */
static enum err notify_held(struct intake *in)
{
    struct queue_work *q = in->mail.q;
    struct hold hold;
    char *text;
    TRY(hold_get(q->store, in->mail.account, &hold));
    if (!hold.on) {
        TRY(hold_get_switch(q->store, &hold));
    }
    const char *reason = parcel_hold(in)[0] != '\0' ? parcel_hold(in) : hold.reason;
    if (reason[0] == '\0') {
        return OK;
    }
    TRY(queue_text(q->ox, reason, QUEUE_REPLY_BYTES_MAX, &text));
    if (in->s->answer.held[0] == '\0') {
        in->s->answer.held = text;
    }
    return trace_remotes(in,
                         (struct trace){.kind = PB__TRACE_EVENT__KIND__HELD,
                                        .reason = text,
                                        .phrase = phrase_of_stored(slice_make(hold.reason, hold.reason_bytes), text)});
}

static enum err take_remotes(struct intake *in)
{
    TRY(intake_store_email(in));
    for (size_t i = 0; i < in->from->n_parcels; i++) {
        TRY(add_parcel(in, in->from->parcels[i]));
    }
    TRY(trace_remotes(in, (struct trace){.kind = PB__TRACE_EVENT__KIND__ACCEPTED, .due_ms = in->from->release_ms}));
    TRY(sending_list_begin(in->from, &in->mail));
    TRY(charge_bytes(in));
    TRY(apply_limits(in));
    return notify_held(in);
}

/* --- local recipients --- */

struct local_result {
    Pb__TraceEvent__Kind kind;
    Pb__QueueAction action;
    const char *status;
    const char *text;
    uint64_t owner; /* of a failure: the account that can be told of it, and its shard */
    uint32_t owner_shard;
};

static struct local_result result_failed(const char *status, const char *text, uint64_t owner, uint32_t owner_shard)
{
    return (struct local_result){
        PB__TRACE_EVENT__KIND__FAILED, PB__QUEUE_ACTION__ACTION_FAILED, status, text, owner, owner_shard};
}

static struct local_result result_of(const struct intake *in, const Pb__Recipient *r, const Pb__DeliverStatus *status)
{
    bool tells_owners = in->mail.q->ox->head.level >= LEVEL_NOTICES;
    if (status->waits) {
        return (struct local_result){
            PB__TRACE_EVENT__KIND__DEFERRED, PB__QUEUE_ACTION__ACTION_NONE, "4.2.2", "the mailbox is full", 0, 0};
    }
    if (status->err == OK) {
        return (struct local_result){PB__TRACE_EVENT__KIND__DELIVERED,
                                     PB__QUEUE_ACTION__ACTION_DELIVERED,
                                     "2.0.0",
                                     "stored in the mailbox",
                                     0,
                                     0};
    }
    if (r->failure != NULL && tells_owners) {
        return result_failed(r->failure->status, r->failure->text, r->failure->owner, r->failure->owner_shard);
    }
    if (status->err == ERR_QUOTA || status->err == ERR_LIMIT) {
        return result_failed("5.2.2", "the mailbox is full", r->account, in->s->copies_shard.v);
    }
    if (status->err != ERR_NOTFOUND && tells_owners) {
        return result_failed("5.3.0", "the message could not be stored", r->account, in->s->copies_shard.v);
    }
    return result_failed("5.1.1", "there is no such user", 0, 0);
}

static enum err fail_local(struct intake *in, const Pb__Recipient *r, struct local_result result, Pb__QueueReply *reply)
{
    Pb__QueueRcpt rcpt = rcpt_numbered(in, r->address, r->orcpt, r->notify);
    Pb__QueueRcpt *list = &rcpt;
    struct queue_failure f = {.parcel = PB__QUEUE_PARCEL__INIT,
                              .first = r->notice ? FAILURE_HOLD : FAILURE_NOTIFY_SENDER,
                              .expendable = r->expendable};
    f.parcel.rcpts = &list;
    f.parcel.n_rcpts = 1;
    f.parcel.reply = reply;
    f.parcel.owner = result.owner;
    f.parcel.owner_shard = result.owner_shard;
    if (!queue_failure_needs_message(&in->mail, &f)) {
        return OK;
    }
    TRY(intake_store_email(in));
    return queue_failure_add(&in->mail, &f);
}

static enum err trace_skipped(const struct intake *in, const Pb__Recipient *r)
{
    const char *alias = r->address;
    return queue_mail_trace(&in->mail, (struct trace){.kind = PB__TRACE_EVENT__KIND__SKIPPED,
                                                      .recipients = &alias,
                                                      .n_recipients = 1,
                                                      .reason = ALIAS_MEMBER_SKIPPED_REASON,
                                                      .local = true,
                                                      .account = r->failure != NULL ? r->failure->skipped : ""});
}

static enum err notify_local(struct intake *in, size_t recipient)
{
    const Pb__Recipient *r = in->s->req->recipients[recipient];
    if (in->mail.q->ox->head.level >= LEVEL_REMOVED_TARGETS &&
        alias_member_is_skipped(r, in->s->delivery.statuses[recipient]->err)) {
        return trace_skipped(in, r);
    }
    const struct local_result result = result_of(in, r, in->s->delivery.statuses[recipient]);
    const char *address = r->address;
    Pb__QueueParcel notice = PB__QUEUE_PARCEL__INIT;
    TRY(queue_reply_new(in->mail.q->ox, result.status, result.text, &notice.reply));
    struct trace event = {
        .kind = result.kind, .recipients = &address, .n_recipients = 1, .reply = notice.reply, .local = true};
    TRY(delivery_trace_describe(in->mail.q->ox, &in->s->delivery, r, recipient, &event));
    TRY(queue_mail_trace(&in->mail, event));
    if (result.action == PB__QUEUE_ACTION__ACTION_FAILED && in->mail.q->ox->head.level >= LEVEL_NOTICES) {
        return fail_local(in, r, result, notice.reply);
    }
    if (result.action == PB__QUEUE_ACTION__ACTION_NONE ||
        !queue_notice_wanted(in->mail.message, r->notify, result.action)) {
        return OK;
    }
    Pb__QueueRcpt rcpt = rcpt_numbered(in, r->address, r->orcpt, r->notify);
    Pb__QueueRcpt *list = &rcpt;
    notice.rcpts = &list;
    notice.n_rcpts = 1;
    notice.action = result.action;
    TRY(intake_store_email(in));
    return queue_notice_add(&in->mail, &notice);
}

/* Recipients without an address are the sender's own copies: nothing is told of them. */
static enum err trace_locals(const struct intake *in, Pb__Recipient *const *recipients, size_t n)
{
    const char *addresses[OP_RECIPIENTS_MAX];
    struct trace event = {
        .kind = PB__TRACE_EVENT__KIND__ACCEPTED, .recipients = addresses, .due_ms = in->s->release_ms, .local = true};
    for (size_t i = 0; i < n; i++) {
        if (recipients[i]->address[0] != '\0') {
            addresses[event.n_recipients++] = recipients[i]->address;
        }
    }
    if (event.n_recipients == 0 || in->s->req->handoff) {
        return OK;
    }
    return queue_mail_trace(&in->mail, event);
}

static enum err take_locals(struct intake *in)
{
    const Pb__OpSend *req = in->s->req;
    const struct delivery *d = &in->s->delivery;
    TRY(trace_locals(in, req->recipients, req->n_recipients));
    for (size_t i = 0; i < req->n_handoffs; i++) {
        TRY(trace_locals(in, req->handoffs[i]->recipients, req->handoffs[i]->n_recipients));
    }
    for (size_t i = 0; i < req->n_recipients; i++) {
        bool tried = (d->away[i] == 0 && !d->statuses[i]->queued) || d->statuses[i]->waits;
        if (tried && req->recipients[i]->address[0] != '\0') {
            TRY(notify_local(in, i));
        }
    }
    return OK;
}

/* --- a mail --- */

/* Whoever has submitted a message does not see what its recipients' scripts send. A redirect keeps the From. */
static Pb__TraceAuthor *author_of(const struct intake *in, Pb__TraceAuthor *scratch)
{
    Pb__TraceAuthor *author = in->s->delivery.mail.author;
    char *client = sending_client(in->mail.q->ox, in->s->req);
    if (author != NULL && client != NULL) {
        *scratch = *author;
        scratch->client = client;
        return scratch;
    }
    if (author == NULL || !in->s->of_script) {
        return author;
    }
    scratch->header_from = author->header_from;
    scratch->has_others = author->has_others;
    return (in->from->message->flags & QUEUE_FLAG_REDIRECTED) != 0 ? scratch : NULL;
}

static enum err take_mail(struct queue_work *q, struct sending *s, size_t position)
{
    struct intake in = {
        .s = s, .position = position, .from = s->req->mails[position], .location = &s->locations[position]};
    in.mail = (struct queue_mail){.q = q, .account = in.location->account->id, .message = in.from->message};
    in.mail.row = (struct queued_row){
        .version = ROW_VERSION,
        .flags = in.from->message->flags,
        .size = s->delivery.mail.body.ref.bytes,
        .next_parcel = 1,
        .accepted_ms = q->now_ms,
        .first_due_ms = u64_max(q->now_ms, in.from->release_ms),
    };
    if (s->delivery.mail.message_id != NULL) {
        in.mail.message->message_id = s->delivery.mail.message_id;
    }
    Pb__TraceAuthor author = PB__TRACE_AUTHOR__INIT;
    Pb__QueueMessage message = *in.mail.message; /* the request's own may travel in a handoff, which must not grow */
    if (q->ox->head.level >= LEVEL_TRACE_USERS) {
        message.author = author_of(&in, &author);
        in.mail.message = &message;
    }
    if (in.location->away == 0 && in.from->n_parcels > 0) {
        TRY(take_remotes(&in));
    } else if (in.location->away == 0 && sending_local_recipients(q->ox, in.from) > 0) {
        TRY(apply_limits(&in));
    }
    if (position == 0) {
        TRY(take_locals(&in));
    }
    if (in.mail.email == 0) {
        return OK;
    }
    return queue_mail_close(&in.mail);
}

enum err sending_enqueue(struct queue_work *q, struct sending *s)
{
    for (size_t i = 0; i < s->req->n_mails; i++) {
        TRY(take_mail(q, s, i));
    }
    return OK;
}

/* --- forwards --- */

/* Mail that a held account forwards was written by others, who would not hear of its expiry. So it leaves as the
 * shard's own. */
enum err sending_forwarder(struct op_context *ox, struct op_account *a, struct op_account **out)
{
    struct hold hold;
    TRY(hold_get(&ox->store, a->id, &hold));
    if (hold.on) {
        return op_account_any(ox, 0, out);
    }
    *out = a;
    return OK;
}

/* The mails are queued as those of a request without local recipients would be. */
enum err sending_forward(struct op_context *ox, struct op_mail *mail, struct op_account *a, Pb__QueueMail **mails,
                         size_t n_mails)
{
    Pb__OpSend req = PB__OP_SEND__INIT;
    struct send_location locations[OUTCOME_MAILS_MAX];
    struct queue_work q;
    if (n_mails == 0) {
        return OK;
    }
    ASSERT(n_mails <= OUTCOME_MAILS_MAX);
    struct sending s = {.req = &req,
                        .delivery.mail = *mail,
                        .locations = locations,
                        .of_script = true,
                        .answer = PB__OP_SEND_RESULT__INIT};
    req.mails = mails;
    req.n_mails = n_mails;
    for (size_t i = 0; i < n_mails; i++) {
        locations[i] = (struct send_location){.account = a, .owner = a->id.v};
        /* The account's hold or removal must not affect a journal copy. */
        if (journal_is_copy(mails[i]) && ox->head.level >= LEVEL_JOURNAL) {
            locations[i].owner = 0;
            TRY(op_account_any(ox, 0, &locations[i].account));
        } else if ((mails[i]->message->flags & QUEUE_FLAG_FORWARDED) !=
                   0) { /* a hold stops the account's own messages */
            TRY(sending_forwarder(ox, a, &locations[i].account));
        }
    }
    TRY(queue_work_begin(&q, ox));
    TRY(sending_enqueue(&q, &s));
    *mail = s.delivery.mail; /* it has counted the references to the body */
    return queue_work_end(&q);
}

/* The late messages that are in no folder yet: those in a queue, and those in handoffs. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"
#include "storage/apply/delivery/handoff_due.h"
#include "storage/apply/delivery/journal_copies.h"
#include "storage/apply/delivery/outcome.h"
#include "storage/apply/delivery/sending.h"
#include "storage/backup/failover/late_shard.h"
#include "storage/queue/list_steps.h"

#define HELD_MS (UINT64_C(7) * 24 * 3600 * 1000)
#define HOLD_REASON "late mail of the old site"
#define ENVELOPE_BYTES (12 * 1024) /* Room in a log entry for the fields of a queued message. */

static struct late_item item_of(uint64_t account, const char *name)
{
    return (struct late_item){.account = {account}, .name = name, .op = PB__OP_LATE_MAIL__INIT};
}

/* Returns how many served members fit into one log entry beside the message. That is more than one list can have. */
static size_t served_max(const struct late_message *m)
{
    const size_t attached_bytes = size_min(m->body.bytes, BODY_INLINE_MAX);
    return (REPL_ENTRY_BYTES_MAX - attached_bytes - MESSAGE_RECORD_MAX - ENVELOPE_BYTES) / sizeof(uint64_t);
}

/* Passes the mail on without its limits, because the old site has already counted it against them. */
static enum err mail_give(const struct late_shard *s, const struct late_message *m, struct late_item item,
                          const Pb__QueueMail *from)
{
    Pb__QueueMail mail = PB__QUEUE_MAIL__INIT;
    if (from->n_parcels == 0) {
        return OK;
    }
    mail.message = from->message;
    mail.parcels = from->parcels;
    mail.n_parcels = from->n_parcels;
    mail.served = from->served;
    mail.n_served = size_min(from->n_served, served_max(m));
    mail.release_ms = from->release_ms;
    mail.lifetime_ms = HELD_MS;
    if (!journal_is_copy(from)) {
        mail.hold = arena_printf(s->arena, HOLD_REASON "%s%s", from->hold[0] != '\0' ? ": " : "", from->hold);
        TRY_ALLOC(mail.hold);
    }
    item.op.mail = &mail;
    return late_item_give(s, m, 0, &item);
}

/* A folder that is named twice gets one copy, as in a delivery. */
static enum err copies_give(const struct late_shard *s, const struct late_message *m, struct late_item item,
                            Pb__OutcomeCopy *const *copies, size_t n, uint64_t accepted_ms)
{
    Pb__LateCopy late = PB__LATE_COPY__INIT;
    uint32_t numbers[] = LATE_FIRST_NUMBERS;
    late.internal_s = (int64_t)(accepted_ms / 1000);
    item.op.copy = &late;
    for (size_t i = 0; i < n; i++) {
        size_t first = 0;
        while (strcmp(copies[first]->mailbox, copies[i]->mailbox) != 0) {
            first++;
        }
        if (first == i) {
            late.copy = copies[i];
            TRY(late_item_give(s, m, numbers[copies[i]->special_use == SPECIAL_USE_SENT]++, &item));
        }
    }
    return OK;
}

/* --- the queue --- */

/* A failure that nobody has heard of becomes a recipient again, whose next attempt reports it. */
static bool parcel_is_unsent(Pb__QueueParcel *p)
{
    const bool is_undeliverable = p->site == queue_site_of(slice_str(QUEUE_SITE_UNDELIVERABLE_NAME));
    if ((p->action == PB__QUEUE_ACTION__ACTION_FAILED || is_undeliverable) && p->n_rcpts > 0) {
        if (p->domain[0] == '\0') {
            p->domain = (char *)(uintptr_t)mail_address_domain(p->rcpts[0]->address);
        }
        p->site = queue_site_of(slice_str(p->domain));
        return true;
    }
    return p->action == PB__QUEUE_ACTION__ACTION_NONE;
}

static enum err parcels_read(const struct late_shard *s, struct parcel_id from, Pb__QueueMail *io)
{
    struct parcel p;
    enum err e;
    SCOPED_BUF(parcels, SIZE_MAX / 2);
    for (; (e = parcel_next(&s->store, from, &p)) == OK && p.id.email == from.email; from.number = p.id.number + 1) {
        Pb__QueueParcel *content;
        TRY(parcel_unpack(&p, s->arena, &content));
        if (content->owner != 0 && from.account.v == 0) {
            io->account = content->owner;
        }
        if (content->reply != NULL && (p.row.state == PARCEL_HELD || parcel_is_notice(&p.row))) {
            io->hold = content->reply->text;
        }
        if (parcel_is_unsent(content) && p.row.command != PARCEL_COMMAND_DROP) {
            TRY(buf_append(&parcels, &content, sizeof(Pb__QueueParcel *)));
            io->n_parcels++;
        }
    }
    if (parcels.len > 0) {
        io->parcels = arena_dup(s->arena, parcels.base, parcels.len);
        TRY_ALLOC(io->parcels);
    }
    return store_optional(e);
}

/* Reads the list members whom the old site has served. Their copies are recovered separately, from folders, handoffs
 * and queues, so the recovered message must skip them. */
static enum err served_read(const struct late_shard *s, struct parcel_id message, Pb__QueueMail *io)
{
    struct list_step_id step = {message.account, message.email, 0};
    struct slice members;
    enum err e;
    SCOPED_BUF(served, SIZE_MAX / 2);
    for (; (e = list_step_get(&s->store, step, &members)) == OK; step.number++) {
        TRY(buf_append_slice(&served, members));
    }
    if (served.len > 0) {
        io->served = arena_dup(s->arena, served.base, served.len);
        TRY_ALLOC(io->served);
        io->n_served = served.len / sizeof(*io->served);
    }
    return store_optional(e);
}

/* A message that waits for a remote or frozen account is recovered as incoming mail. */
static enum err queued_give(const struct late_shard *s, struct parcel_id first, const char *name)
{
    Pb__QueueMail mail = PB__QUEUE_MAIL__INIT;
    Pb__OutcomeCopy copy = PB__OUTCOME_COPY__INIT;
    struct queued_row row;
    struct email_row email;
    struct late_message m;
    arena_reset(s->arena);
    mail.account = first.account.v;
    TRY(store_required(queued_get(&s->store, first.account, first.email, s->arena, &row, &mail.message)));
    TRY(parcels_read(s, first, &mail));
    if (mail.n_parcels == 0 || queued_is_warning(&row)) {
        return OK;
    }
    TRY(email_get(&s->store, first.account, first.email, &email));
    TRY(late_email_read(s, &email, &m));
    if ((row.flags & QUEUE_FLAG_REMOTE) != 0) {
        copy.mailbox = mail.message->mailbox;
        return copies_give(s, &m, item_of(mail.account, name), &(Pb__OutcomeCopy *){&copy}, 1, row.accepted_ms);
    }
    mail.release_ms = row.first_due_ms;
    TRY(served_read(s, first, &mail));
    return mail_give(s, &m, item_of(mail.account, name), &mail);
}

enum err late_queue_read(const struct late_shard *s, const struct cut *cut, const char *name)
{
    struct parcel_id from = {.account = {cut->account}, .email = cut->next_email};
    struct parcel p;
    enum err e;
    for (; (e = parcel_next(&s->store, from, &p)) == OK; from.email = p.id.email + 1) {
        TRY(queued_give(s, p.id, name));
    }
    return store_optional(e);
}

/* --- handoffs --- */

struct handoff {
    struct handoff_due due;
    struct late_message message;
    Pb__OpSend *send;     /* NULL: it is an OpDeliver */
    Pb__OpDeliver copies; /* a view of either */
};

static enum err scheduled_give(const struct late_shard *s, const struct handoff *h, Pb__Recipient *r)
{
    struct late_item item = item_of(r->account, r->address);
    if (h->send == NULL || h->due.held) {
        item.status = ERR_EXPIRED;
        return late_item_give(s, &h->message, 0, &item);
    }
    Pb__OpSend send = *h->send;
    send.recipients = &r;
    send.n_recipients = 1;
    send.n_mails = 1;
    send.record.len = 0;
    item.op.scheduled = &send;
    item.op.release_ms = h->due.entry_ms;
    return late_item_give(s, &h->message, 0, &item);
}

/* A handoff rarely has the account's name, so the recipient's address stands in for it. */
static struct late_message with_delivery_fields(const struct handoff *h, const Pb__Recipient *r)
{
    struct late_message m = h->message;
    if (r->adds_fields && r->fields_offset < m.body.bytes) {
        delivery_fields_init(&m.email.fields, (uint16_t)r->fields_offset,
                             r->original_to[0] != '\0' ? r->original_to : r->address,
                             r->delivered_to[0] != '\0' ? r->delivered_to : r->address);
    }
    return m;
}

/* The scripts have run when the message was accepted. A post goes to its own user, whose rights may have changed. */
static enum err recipient_give(const struct late_shard *s, const struct handoff *h, Pb__Recipient *r)
{
    Pb__OutcomeCopy copy = PB__OUTCOME_COPY__INIT;
    const Pb__Outcome *outcome;
    if (r->post != NULL) {
        TRY(outcome_fallback(s->arena, r, r));
    }
    if (h->due.postponed && (h->due.held || h->due.entry_ms > s->cfg->now_ms)) {
        return scheduled_give(s, h, r);
    }
    const struct late_item item = item_of(r->account, r->address);
    const struct late_message delivered = with_delivery_fields(h, r);
    if (!h->copies.outcomes || !r->has_outcome) {
        copy.mailbox = r->mailbox;
        copy.flags = r->flags;
        copy.special_use = r->special_use;
        copy.by_use = r->special_use != SPECIAL_USE_NONE;
        return copies_give(s, &delivered, item, &(Pb__OutcomeCopy *){&copy}, 1, h->due.entry_ms);
    }
    TRY(outcome_unpack(s->arena, r, h->due.body.bytes, &outcome));
    for (size_t i = 0; i < outcome->n_mails; i++) {
        TRY(mail_give(s, &h->message, item, outcome->mails[i]));
    }
    return copies_give(s, &delivered, item, outcome->copies, outcome->n_copies, h->due.entry_ms);
}

static enum err handoff_give(const struct late_shard *s, const struct handoff_due *due, struct slice packed)
{
    struct handoff h = {.due = *due};
    ProtobufCMessage *op;
    arena_reset(s->arena);
    TRY(pb_unpack_stored(method_info(due->method)->request, packed, s->arena, &op));
    TRY(late_message_read(s, due->body, &h.message));
    if (due->method == METHOD_SEND) {
        h.send = (Pb__OpSend *)(void *)op;
        h.copies = sending_local_delivery(h.send);
    } else {
        h.copies = *(Pb__OpDeliver *)(void *)op;
    }
    for (size_t i = 0; h.send != NULL && i < h.send->n_mails; i++) {
        TRY(mail_give(s, &h.message, item_of(h.send->mails[i]->account, ""), h.send->mails[i]));
    }
    for (size_t i = 0; i < h.copies.n_recipients; i++) {
        if (h.copies.recipients[i]->account != 0) {
            TRY(recipient_give(s, &h, h.copies.recipients[i]));
        }
    }
    return OK;
}

enum err late_handoffs_read(const struct late_shard *s, uint64_t index)
{
    struct handoff_due due = {.index = index, .slot = UINT32_MAX};
    enum err e;
    SCOPED_BUF(op, SIZE_MAX / 2);
    while ((e = handoff_due_next(s->store.t, s->store.prefix, due.index, due.slot, &due, &op)) == OK) {
        TRY(handoff_give(s, &due, buf_slice(&op)));
        buf_reset(&op);
    }
    return store_optional(e);
}

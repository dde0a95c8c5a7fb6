#include "storage/apply/delivery/delivery_trace.h"

#include "proto/base/scope.h"
#include "proto/mail/flags.h"
#include "storage/apply/delivery/alias_members.h"
#include "storage/apply/queue/queue_lifetime.h"

static enum err folder_describe(struct op_context *ox, struct op_account *a, uint64_t mailbox, struct trace *io)
{
    struct op_mailbox *m;
    SCOPED_BUF(path, NAME_BYTES_MAX + 1);
    if (mailbox == a->row.inbox) {
        io->folder = "INBOX";
        return OK;
    }
    TRY(store_required(op_mailbox(ox, a, mailbox, &m)));
    TRY(tree_path(&ox->store, a->id, m->row.node, &path));
    io->folder = arena_slice_str(ox->arena, buf_slice(&path));
    TRY_ALLOC(io->folder);
    if (m->row.special_use == SPECIAL_USE_JUNK) {
        io->kind = PB__TRACE_EVENT__KIND__JUNK;
    }
    return OK;
}

/* For a script that has stored nothing in this entry. An edited copy comes as a pending delivery. */
static Pb__TraceEvent__Kind kind_of_outcome(const Pb__Outcome *o)
{
    if (o == NULL || o->pending_copies > 0) {
        return PB__TRACE_EVENT__KIND__DELIVERED;
    }
    return o->n_mails > 0 ? PB__TRACE_EVENT__KIND__FORWARDED : PB__TRACE_EVENT__KIND__DISCARDED;
}

enum err delivery_trace_describe(struct op_context *ox, const struct delivery *d, const Pb__Recipient *r,
                                 size_t recipient, struct trace *io)
{
    const Pb__DeliverStatus *status = d->statuses[recipient];
    struct op_account *a;
    const char *name;
    io->accounts = &r->account;
    io->n_accounts = r->account != 0;
    if (ox->head.level >= LEVEL_TRACE_FORWARDS) {
        io->forward_account = r->forward_account;
        /* Without `account`, the event of a failure has only the address that the sender has named. */
        io->forward_named = r->forward_named && status->err == OK;
    }
    if (ox->head.level < LEVEL_TRACE || status->err != OK) {
        return OK;
    }
    TRY(store_required(op_account_any(ox, r->account, &a)));
    TRY(delivery_account_name(ox, d, recipient, a->id, &name));
    if (!slice_ieq_str(slice_str(name), r->address)) {
        io->account = name;
    }
    if (status->mailbox != 0) {
        TRY(folder_describe(ox, a, status->mailbox, io));
    } else if (!status->waits && d->outcomes != NULL) {
        io->kind = kind_of_outcome(d->outcomes[recipient]);
    }
    if (io->kind == PB__TRACE_EVENT__KIND__JUNK && ox->head.level >= LEVEL_FORGERIES) {
        io->junk_cause = r->junk_cause;
        io->not_forwarded = r->not_forwarded;
    }
    return OK;
}

static enum err recipient_trace(struct op_context *ox, const struct delivery *d, size_t recipient)
{
    const Pb__OpDeliver *req = d->req;
    const char *address = req->recipients[recipient]->address;
    Pb__QueueReply *full;
    char *login = req->origin != NULL ? req->origin->login : (char *)(uintptr_t)protobuf_c_empty_string;
    Pb__QueueMessage message = trace_message(req->id, req->reverse_path, login, req->message_id);
    message.author = d->mail.author;
    struct trace event = {.kind = PB__TRACE_EVENT__KIND__DELIVERED,
                          .ms = ox->head.entry_ms,
                          .message = &message,
                          .recipients = &address,
                          .n_recipients = 1,
                          .scoped = true,
                          .local = true,
                          .for_users = ox->head.level >= LEVEL_TRACE_USERS};
    if (d->statuses[recipient]->skipped) {
        event.kind = PB__TRACE_EVENT__KIND__SKIPPED;
        event.reason = ALIAS_MEMBER_SKIPPED_REASON;
        return trace_append(&ox->store, &ox->trace_end, &event);
    }
    if (d->statuses[recipient]->waits) {
        TRY(queue_reply_new(ox, "4.2.2", "the mailbox is full", &full));
        event.kind = PB__TRACE_EVENT__KIND__DEFERRED;
        event.reply = full;
    }
    TRY(delivery_trace_describe(ox, d, req->recipients[recipient], recipient, &event));
    return trace_append(&ox->store, &ox->trace_end, &event);
}

enum err delivery_trace(struct op_context *ox, const struct delivery *d)
{
    const Pb__OpDeliver *req = d->req;
    for (size_t i = 0; i < req->n_recipients && req->traced && ox->head.level >= LEVEL_TRACE; i++) {
        const Pb__DeliverStatus *status = d->statuses[i];
        const bool here = status->waits || (d->away[i] == 0 && !status->queued);
        if (status->err == OK && here && req->recipients[i]->address[0] != '\0') {
            TRY(recipient_trace(ox, d, i));
        }
    }
    return OK;
}

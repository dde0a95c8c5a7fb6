#include "storage/method/handoff_list.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/mail/queue.h"
#include "storage/apply/delivery/handoff.h"
#include "storage/apply/delivery/handoff_state.h"
#include "storage/apply/delivery/sending.h"
#include "storage/method/queue_senders.h"
#include "storage/method/queue_subject.h"
#include "storage/queue/queue_filter.h"
#include "storage/queue/queue_scope.h"

#define ITEMS_MAX 1000
#define LOOK_MAX 2000                    /* handoffs read in one call */
#define JOURNAL_LOOK_MAX 100             /* The search for an old journal copy reads at most this many handoffs. */
#define PAGE_BYTES (REPLY_BYTES_MAX / 2) /* the rest is for the last item */
#define SCRATCH_BYTES (8 * 1024 * 1024)  /* for one handoff */
#define CURSOR_BYTES 20                  /* index(8), slot(4), and zeros up to the size of the parcels' */
#define STATES (PB__QUEUE_ITEM__STATE__QUOTA + 1)

struct page {
    const struct read_context *rc;
    const Pb__ReadQueueList *req;
    const Pb__QueueFilter *filter;
    struct buf *meta;
    struct handoff_due last; /* that was looked at */
    uint32_t items;
    uint64_t recipients[STATES];
    uint64_t oldest_due_ms;
};

/* An item in the making. */
struct draft {
    struct arena *arena;
    const Pb__QueueFilter *filter;
    Pb__OpDeliver copies;
    const Pb__OpSend *send; /* NULL: it is an OpDeliver */
    uint64_t accepted_ms;   /* 0: it is not known */
    bool submitted_in_scope;
    Pb__QueueItem item;
    Pb__QueueMessage message;
    Pb__TraceAuthor author;
    Pb__QueueParcel parcel;
    size_t rcpts_max; /* that fit into the parcel */
    Pb__QueueReply reply;
};

static enum err request_unpack(struct draft *d, const struct handoff_due *due, struct slice op)
{
    ProtobufCMessage *request;
    TRY(pb_unpack_stored(method_info(due->method)->request, op, d->arena, &request));
    d->accepted_ms = due->postponed ? 0 : due->entry_ms;
    if (due->method != METHOD_SEND) {
        d->copies = *(Pb__OpDeliver *)request;
        return OK;
    }
    d->send = (const Pb__OpSend *)request;
    d->copies = sending_local_delivery(d->send);
    if (due->postponed) {
        d->accepted_ms = d->send->accepted_ms;
    }
    return OK;
}

/* The user who has submitted the message, or "". */
static char *login_of(const struct draft *d)
{
    if (d->copies.origin != NULL) {
        return d->copies.origin->login;
    }
    const Pb__QueueMessage *first = d->send != NULL && d->send->n_mails > 0 ? d->send->mails[0]->message : NULL;
    if (first != NULL && (first->flags & (QUEUE_FLAG_FORWARDED | QUEUE_FLAG_REMOTE)) == 0) {
        return first->originator;
    }
    return (char *)(uintptr_t)protobuf_c_empty_string;
}

static void message_fill(struct draft *d)
{
    d->submitted_in_scope = queue_scope_has_address(d->filter->scope, login_of(d), d->accepted_ms);
    d->message.id = d->copies.id;
    d->message.reverse_path = d->copies.reverse_path;
    d->message.message_id = d->copies.message_id;
    if (d->copies.author != NULL) { /* A customer must not learn the author's account or address. */
        pb__trace_author__init(&d->author);
        d->author.header_from = d->copies.author->header_from;
        d->author.has_others = d->copies.author->has_others;
        d->message.author = &d->author;
    }
    if (d->submitted_in_scope) {
        d->message.originator = login_of(d);
    }
    if (d->filter->scope == NULL && d->send != NULL) {
        d->item.sender_account = d->send->sender_account;
    }
    if (d->filter->scope == NULL && d->send != NULL && d->send->n_mails > 0) {
        d->message.journal = d->send->mails[0]->message->journal;
    }
}

static enum err recipients_grow(struct draft *d)
{
    d->rcpts_max = 2 * d->rcpts_max + 8;
    Pb__QueueRcpt **longer = arena_calloc(d->arena, d->rcpts_max, sizeof(*longer));
    TRY_ALLOC(longer);
    for (size_t i = 0; i < d->parcel.n_rcpts; i++) {
        longer[i] = d->parcel.rcpts[i];
    }
    d->parcel.rcpts = longer;
    return OK;
}

static enum err recipient_add(struct draft *d, char *address)
{
    const Pb__QueueFilter *f = d->filter;
    Pb__QueueRcpt rcpt = PB__QUEUE_RCPT__INIT;
    if (f->to[0] != '\0' && !queue_filter_address(d->arena, f->to, address)) {
        return OK;
    }
    if (f->domain[0] != '\0' && !queue_filter_domain(d->arena, f->domain, address)) {
        return OK;
    }
    if (d->parcel.n_rcpts == d->rcpts_max) {
        TRY(recipients_grow(d));
    }
    rcpt.address = address;
    d->parcel.rcpts[d->parcel.n_rcpts] = arena_dup(d->arena, &rcpt, sizeof(rcpt));
    if (d->parcel.rcpts[d->parcel.n_rcpts++] == NULL) {
        return ERR_NOMEM;
    }
    return OK;
}

/* A copy without an address is the sender's own. */
static enum err copies_add(struct draft *d)
{
    const bool released =
        d->item.state != PB__QUEUE_ITEM__STATE__SCHEDULED && d->item.state != PB__QUEUE_ITEM__STATE__HELD;
    d->item.copy_accounts = arena_calloc(d->arena, d->copies.n_recipients + 1, sizeof(*d->item.copy_accounts));
    TRY_ALLOC(d->item.copy_accounts);
    for (size_t i = 0; i < d->copies.n_recipients; i++) {
        char *address = d->copies.recipients[i]->address;
        if (d->submitted_in_scope || (released && queue_scope_has_address(d->filter->scope, address, d->accepted_ms))) {
            TRY(recipient_add(d, address[0] != '\0' ? address : login_of(d)));
        }
        if (d->filter->scope == NULL && d->item.n_copy_accounts < d->parcel.n_rcpts) {
            d->item.copy_accounts[d->item.n_copy_accounts++] = d->copies.recipients[i]->account;
        }
    }
    return OK;
}

/* Mail for other servers, on its way to the queue of the account that sends or forwards it. */
static enum err mail_add(struct draft *d, const Pb__QueueMail *mail)
{
    for (size_t i = 0; i < mail->n_parcels && mail->message != NULL; i++) {
        const Pb__QueueParcel *parcel = mail->parcels[i];
        const bool seen = queue_scope_has_parcel(d->filter->scope, mail->message, parcel, d->accepted_ms);
        for (size_t k = 0; k < parcel->n_rcpts && seen; k++) {
            TRY(recipient_add(d, parcel->rcpts[k]->address));
        }
    }
    return OK;
}

static enum err recipients_add(struct draft *d)
{
    const size_t mails = d->send != NULL ? d->send->n_mails : 0;
    TRY(copies_add(d));
    for (size_t i = 0; i < mails; i++) {
        TRY(mail_add(d, d->send->mails[i]));
    }
    return OK;
}

/* Of ReadQueueList.script_owner. */
static enum err script_mails_add(struct draft *d, const struct handoff_due *due, const char *owner)
{
    bool held = true;
    for (size_t i = 0; i < d->copies.n_recipients; i++) {
        const Pb__Outcome *outcome;
        Pb__QueueMail *mails[OUTCOME_ALL_MAILS_MAX];
        if (!d->copies.outcomes || !d->copies.recipients[i]->has_outcome) {
            continue;
        }
        TRY(outcome_unpack(d->arena, d->copies.recipients[i], due->body.bytes, &outcome));
        const size_t n = outcome_mails_of(outcome, owner, mails);
        for (size_t k = 0; k < n; k++) {
            held = held && mails[k]->hold[0] != '\0';
            TRY(mail_add(d, mails[k]));
        }
    }
    if (held) {
        d->item.state = PB__QUEUE_ITEM__STATE__HELD;
    } else if (d->item.state == PB__QUEUE_ITEM__STATE__HELD) {
        d->item.state = PB__QUEUE_ITEM__STATE__SCHEDULED;
    }
    return OK;
}

/* Customers are not told of shards. */
static enum err wait_explain(struct draft *d, const struct handoff_due *due)
{
    if (d->item.state == PB__QUEUE_ITEM__STATE__QUOTA) {
        d->reply.status = (char *)(uintptr_t) "4.2.2";
        d->reply.text = (char *)(uintptr_t) "the mailbox is full";
        d->item.expires_ms = d->send != NULL ? d->send->wait_until_ms : due->entry_ms + HANDOFF_ROOM_WAIT_MS;
        return OK;
    }
    if (due->held) {
        d->item.held = d->send != NULL && d->send->n_mails > 0 ? d->send->mails[0]->hold : d->item.held;
        return OK;
    }
    d->item.due_ms = due->entry_ms;
    if (d->item.state == PB__QUEUE_ITEM__STATE__SCHEDULED) {
        d->reply.text = (char *)(uintptr_t) "its sender has asked for later delivery";
    } else if (d->filter->scope != NULL) {
        d->reply.text = (char *)(uintptr_t) "the recipient's storage has not accepted the message yet";
    } else {
        d->reply.text = arena_printf(d->arena, "shard %u has not accepted the message yet", due->to.v);
    }
    return d->reply.text == NULL ? ERR_NOMEM : OK;
}

/* Packed messages that follow each other read as one, so each item is packed as a result of its own. */
static enum err item_append(struct page *p, struct draft *d)
{
    Pb__ReadQueueListResult result = PB__READ_QUEUE_LIST_RESULT__INIT;
    Pb__QueueItem *item = &d->item;
    TRY(wait_explain(d, &p->last));
    if (p->req->inspect) {
        const struct store store = method_store(p->rc);
        item->client = d->send != NULL ? d->send->client : NULL;
        TRY(queue_subject_read(&store, p->last.body, d->arena, &item->subject));
    }
    item->entry = p->last.index;
    item->size = p->last.body.bytes;
    item->message = &d->message;
    item->parcel = &d->parcel;
    item->parcel->reply = &d->reply;
    result.items = &item;
    result.n_items = 1;
    p->items++;
    return pb_pack(&result.base, p->meta);
}

static enum err handoff_check(struct page *p, struct slice op)
{
    const Pb__QueueFilter *f = p->filter;
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    struct draft d = {.arena = &scratch,
                      .filter = f,
                      .item = PB__QUEUE_ITEM__INIT,
                      .message = PB__QUEUE_MESSAGE__INIT,
                      .parcel = PB__QUEUE_PARCEL__INIT,
                      .reply = PB__QUEUE_REPLY__INIT};
    d.item.state = handoff_state(&p->last, p->rc->shard, p->rc->wall_ms);
    if (f->state != PB__QUEUE_ITEM__STATE__ANY && f->state != d.item.state) {
        return OK;
    }
    if (p->last.activated && p->last.postponed && p->req->script_owner[0] == '\0') {
        return OK; /* a pending delivery of a recipient who is listed with the message */
    }
    TRY(request_unpack(&d, &p->last, op));
    message_fill(&d);
    d.item.accepted_ms = d.accepted_ms != 0 ? d.accepted_ms : u64_min(p->last.entry_ms, p->rc->wall_ms);
    bool by_senders;
    const struct store store = method_store(p->rc);
    const struct account_id sender = {d.send != NULL ? d.send->sender_account : 0};
    const bool by_envelope = queue_filter_message(&scratch, f, &d.message);
    TRY(queue_senders_match(&store, f->senders, sender, &d.message, &scratch, &by_senders));
    if (!by_envelope || !by_senders || (f->accepted_before_ms != 0 && d.item.accepted_ms >= f->accepted_before_ms)) {
        return OK;
    }
    const char *owner = p->req->script_owner;
    TRY(owner[0] != '\0' ? script_mails_add(&d, &p->last, owner) : recipients_add(&d));
    if (d.parcel.n_rcpts == 0) {
        return OK;
    }
    p->recipients[d.item.state] += d.parcel.n_rcpts;
    if (d.item.state == PB__QUEUE_ITEM__STATE__HANDOFF &&
        (p->oldest_due_ms == 0 || p->last.entry_ms < p->oldest_due_ms)) {
        p->oldest_due_ms = p->last.entry_ms;
    }
    if (p->req->count_only) {
        return OK;
    }
    return item_append(p, &d);
}

/* OK: the page is full. ERR_NOTFOUND: no handoff is left. */
static enum err page_fill(struct page *p)
{
    const Pb__QueueFilter *f = p->filter;
    const uint32_t items_max = p->req->limit == 0 ? ITEMS_MAX : u32_min(p->req->limit, ITEMS_MAX);
    const bool wants_parcels = f->state != PB__QUEUE_ITEM__STATE__ANY && f->state != PB__QUEUE_ITEM__STATE__HELD &&
                               f->state < PB__QUEUE_ITEM__STATE__HANDOFF;
    SCOPED_BUF(op, SCRATCH_BYTES);
    if (wants_parcels || f->site != 0 || f->account != 0) { /* a handoff has no site, and is in no account's queue */
        return ERR_NOTFOUND;
    }
    for (unsigned i = 0; i < LOOK_MAX && p->items < items_max && p->meta->len < PAGE_BYTES; i++) {
        buf_reset(&op);
        TRY(handoff_due_next(p->rc->txn, p->rc->prefix, p->last.index, p->last.slot, &p->last, &op));
        TRY(handoff_check(p, buf_slice(&op)));
    }
    return OK;
}

enum err handoff_list_page(const struct read_context *rc, const Pb__ReadQueueList *req, struct buf *meta)
{
    static const Pb__QueueFilter all = PB__QUEUE_FILTER__INIT;
    struct page p = {.rc = rc, .req = req, .filter = req->filter != NULL ? req->filter : &all, .meta = meta};
    Pb__ReadQueueListResult result = PB__READ_QUEUE_LIST_RESULT__INIT;
    uint8_t next[CURSOR_BYTES] = {0};
    if (req->after.len == CURSOR_BYTES) {
        p.last.index = get_be64(req->after.data);
        p.last.slot = get_be32(req->after.data + 8);
    } else if (req->after.len != 0) {
        return ERR_INVAL;
    }
    const enum err e = page_fill(&p);
    TRY(store_optional(e));
    if (e == OK) {
        put_be64(next, p.last.index);
        put_be32(next + 8, p.last.slot);
        result.next = pb_bytes(slice_make(next, sizeof(next)));
    }
    result.recipients = p.recipients;
    result.n_recipients = STATES;
    result.oldest_ms = UINT64_MAX;
    result.oldest_due_ms = p.oldest_due_ms;
    return pb_pack(&result.base, meta);
}

enum err handoff_find_old_journal(const struct read_context *rc, const struct store *s, uint64_t before_ms,
                                  char **out_owner, uint64_t *out_accepted_ms)
{
    SCOPED_BUF(op, SCRATCH_BYTES);
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    struct handoff_due due = {.index = 0};
    for (unsigned i = 0; i < JOURNAL_LOOK_MAX; i++) {
        struct draft d = {.arena = &scratch};
        buf_reset(&op);
        arena_reset(&scratch);
        TRY(handoff_due_next(s->t, s->prefix, due.index, due.slot, &due, &op));
        if (due.method != METHOD_SEND) {
            continue;
        }
        TRY(request_unpack(&d, &due, buf_slice(&op)));
        const Pb__QueueMessage *m = d.send->n_mails > 0 ? d.send->mails[0]->message : NULL;
        if (m != NULL && m->journal != NULL && d.accepted_ms < before_ms) {
            *out_owner = arena_slice_str(rc->arena, slice_str(m->journal->owner));
            TRY_ALLOC(*out_owner);
            *out_accepted_ms = d.accepted_ms;
            return OK;
        }
    }
    return ERR_NOTFOUND;
}

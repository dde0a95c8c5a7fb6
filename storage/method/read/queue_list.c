/* ReadQueueList: the parcels that fit a filter, by account, email and number, a page at a time. ERR_INVAL (`after`);
 * for a filter that names an account also ERR_NOTFOUND and ERR_MOVED. */
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/email.h"
#include "storage/method/handoff_list.h"
#include "storage/method/queue_senders.h"
#include "storage/method/queue_subject.h"
#include "storage/method/read.h"
#include "storage/queue/hold.h"
#include "storage/queue/parcel.h"
#include "storage/queue/queue_filter.h"
#include "storage/queue/queue_scope.h"
#include "storage/queue/queued.h"

#define ITEMS_MAX 1000       /* what one OpQueueChange takes */
#define LOOK_MAX 4000        /* accounts and parcels read in one call */
#define DESTINATIONS_MAX 100 /* each takes under 1 KiB */
#define ITEM_BYTES_MAX (32 * 1024)
#define SCRATCH_BYTES (1024 * 1024)
#define CURSOR_BYTES 20
#define STATES (PB__QUEUE_ITEM__STATE__NOTICE + 1)

/* The functions of a page return ERR_LIMIT when it is full. */
struct queue_list_page {
    struct store store;
    const Pb__QueueFilter *filter;
    bool count_only;
    bool inspect;
    struct buf *meta;
    struct parcel_id at; /* the first that has not been looked at */
    struct hold hold;    /* of its account */
    struct hold stop;    /* of the shard */
    uint32_t looked;
    uint32_t items;
    uint64_t recipients[STATES];
    uint64_t oldest_ms;
    uint32_t items_max;
    struct arena *arena;
    Pb__QueueDestination **destinations; /* NULL: they are not asked for */
    size_t n_destinations;
};

static Pb__QueueItem__State shown_state(const struct parcel_row *row, const struct hold *hold)
{
    if (parcel_is_notice(row)) {
        return PB__QUEUE_ITEM__STATE__NOTICE;
    }
    if (row->state == PARCEL_LEASED) {
        return PB__QUEUE_ITEM__STATE__SENDING;
    }
    if (row->state == PARCEL_HELD || (hold->on && !parcel_is_source_mail(row))) {
        return PB__QUEUE_ITEM__STATE__HELD;
    }
    return row->state == PARCEL_READY ? PB__QUEUE_ITEM__STATE__READY : PB__QUEUE_ITEM__STATE__WAITING;
}

static void explain_hold(struct queue_list_page *p, const struct parcel_row *row, Pb__QueueItem *item)
{
    item->account_held = p->hold.on && !parcel_is_source_mail(row);
    item->held = p->hold.reason;
    item->due_ms = 0;
    if (row->state == PARCEL_HELD && item->parcel->reply != NULL) {
        item->held = item->parcel->reply->text;
        item->parcel->reply = NULL;
    }
}

/* Packed messages that follow each other read as one, so each item is packed as a result of its own. */
static enum err item_pack(struct queue_list_page *p, const struct parcel *parcel, Pb__QueueItem item)
{
    Pb__ReadQueueListResult result = PB__READ_QUEUE_LIST_RESULT__INIT;
    Pb__QueueItem *items[] = {&item};
    Pb__QueueRef ref = PB__QUEUE_REF__INIT;
    char stopped[] = "the queue is stopped: see `pillarbox ctl queue status`";
    char paused[] = "the provider has stopped the queue";
    char in_line[] = "the message is waiting for the account's earlier mail, or for the end of the account's freeze (a "
                     "migration step)";
    ref.account = parcel->id.account.v;
    ref.email = parcel->id.email;
    ref.parcel = parcel->id.number;
    ref.attempt = parcel->row.attempt;
    item.ref = &ref;
    item.due_ms = parcel->row.due_ms;
    item.expires_ms = parcel->row.expires_ms;
    item.message->prefix.len = 0;
    item.message->signing = NULL;
    item.message->list_origin = NULL;
    if (item.message->author != NULL) {
        item.client = p->inspect ? item.message->author->client : NULL;
        item.message->author->client = NULL;
    }
    if (item.state == PB__QUEUE_ITEM__STATE__HELD) {
        explain_hold(p, &parcel->row, &item);
    } else if (item.state == PB__QUEUE_ITEM__STATE__READY && p->stop.on) {
        item.held = p->filter->scope == NULL ? stopped : paused;
    } else if (item.due_ms == QUEUE_DUE_NEVER) {
        item.held = in_line;
        item.due_ms = 0;
    }
    result.items = items;
    result.n_items = 1;
    p->items++;
    return pb_pack(&result.base, p->meta);
}

static enum err destination_find(struct queue_list_page *p, const Pb__QueueItem *item, Pb__QueueDestination **out)
{
    Pb__QueueDestination fresh = PB__QUEUE_DESTINATION__INIT;
    for (size_t i = 0; i < p->n_destinations; i++) {
        if (p->destinations[i]->state == item->state && strcmp(p->destinations[i]->domain, item->parcel->domain) == 0) {
            *out = p->destinations[i];
            return OK;
        }
    }
    fresh.domain = arena_strdup(p->arena, item->parcel->domain);
    fresh.state = item->state;
    fresh.oldest_ms = UINT64_MAX;
    *out = arena_dup(p->arena, &fresh, sizeof(fresh));
    if (fresh.domain == NULL || *out == NULL) {
        return ERR_NOMEM;
    }
    p->destinations[p->n_destinations++] = *out;
    return OK;
}

static enum err destination_count(struct queue_list_page *p, const struct parcel_row *row, const Pb__QueueItem *item)
{
    Pb__QueueDestination *d;
    const char *reason = "";
    TRY(destination_find(p, item, &d));
    if (item->state == PB__QUEUE_ITEM__STATE__HELD && row->state != PARCEL_HELD) {
        reason = p->hold.reason;
    } else if (item->parcel->reply != NULL) {
        reason = item->parcel->reply->text;
    }
    if (d->reason[0] == '\0' && reason[0] != '\0') {
        d->reason = arena_strdup(p->arena, reason);
    }
    TRY_ALLOC(d->reason);
    d->recipients += item->parcel->n_rcpts;
    d->oldest_ms = u64_min(d->oldest_ms, item->accepted_ms);
    return OK;
}

static enum err check_parcel(struct queue_list_page *p, const struct parcel *parcel)
{
    const Pb__QueueFilter *f = p->filter;
    Pb__QueueItem item = PB__QUEUE_ITEM__INIT;
    struct queued_row queued;
    item.state = shown_state(&parcel->row, &p->hold);
    if ((f->state != PB__QUEUE_ITEM__STATE__ANY && f->state != item.state) ||
        (f->site != 0 && f->site != parcel->row.site)) {
        return OK;
    }
    SCOPED_ARENA(scratch, SCRATCH_BYTES);
    TRY(store_required(queued_get(&p->store, parcel->id.account, parcel->id.email, &scratch, &queued, &item.message)));
    bool by_senders;
    const bool by_envelope = queue_filter_message(&scratch, f, item.message);
    TRY(queue_senders_match(&p->store, f->senders, parcel->id.account, item.message, &scratch, &by_senders));
    by_senders = by_senders || queue_senders_match_forward(f->senders, item.message);
    if (!by_envelope || !by_senders || (f->accepted_before_ms != 0 && queued.accepted_ms >= f->accepted_before_ms)) {
        return OK;
    }
    TRY(parcel_unpack(parcel, &scratch, &item.parcel));
    if (!queue_scope_has_parcel(f->scope, item.message, item.parcel, queued.accepted_ms) ||
        !queue_filter_parcel(&scratch, f, item.parcel)) {
        return OK;
    }
    p->recipients[item.state] += item.parcel->n_rcpts;
    p->oldest_ms = u64_min(p->oldest_ms, queued.accepted_ms);
    item.accepted_ms = queued.accepted_ms;
    if (p->destinations != NULL) {
        return destination_count(p, &parcel->row, &item);
    }
    if (p->count_only) {
        return OK;
    }
    item.size = queued.size;
    if (p->inspect) {
        struct email_row email;
        TRY(store_required(email_get(&p->store, parcel->id.account, parcel->id.email, &email)));
        TRY(queue_subject_read(&p->store, email_body(&email), &scratch, &item.subject));
    }
    return item_pack(p, parcel, item);
}

static enum err take_step(struct queue_list_page *p)
{
    if (p->looked++ == LOOK_MAX || p->items == p->items_max || p->n_destinations == DESTINATIONS_MAX ||
        p->meta->len > REPLY_BYTES_MAX - ITEM_BYTES_MAX) {
        return ERR_LIMIT;
    }
    return OK;
}

/* ERR_NOTFOUND at their end. */
static enum err check_parcels(struct queue_list_page *p)
{
    struct parcel parcel;
    TRY(parcel_next(&p->store, p->at, &parcel));
    if (p->at.account.v != 0) { /* the hold of account 0 is the shard's switch */
        TRY(hold_get(&p->store, p->at.account, &p->hold));
    }
    for (;;) {
        p->at = parcel.id;
        TRY(take_step(p));
        TRY(check_parcel(p, &parcel));
        p->at.number++;
        TRY(parcel_next(&p->store, p->at, &parcel));
    }
}

/* Goes on to the first account from the position on. ERR_NOTFOUND. */
static enum err seek_account(struct queue_list_page *p)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&k, &p->store, SHARD_ACCOUNTS);
    TRY(scan_open(&sc, &p->store, &k));
    key_u64(&k, p->at.account.v);
    TRY(scan_seek(&sc, &k, &rest, &value));
    if (rest.n < 8) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (get_be64(rest.p) != p->at.account.v) {
        p->at = (struct parcel_id){.account = {get_be64(rest.p)}};
    }
    return OK;
}

static enum err check_shard(struct queue_list_page *p)
{
    do {
        struct account_row row;
        TRY(take_step(p));
        TRY(seek_account(p));
        TRY(store_required(account_get(&p->store, p->at.account, &row)));
        if (queue_account_readable(row.state) == OK) {
            TRY(store_optional(check_parcels(p)));
        }
        p->at = (struct parcel_id){.account = {p->at.account.v + 1}};
    } while (p->at.account.v != 0);
    return OK;
}

static enum err queue_list_page_fill(struct queue_list_page *p)
{
    TRY(hold_get_switch(&p->store, &p->stop));
    if (p->filter->account == 0) {
        return store_optional(check_shard(p));
    }
    p->at.account.v = p->filter->account;
    TRY(queue_account_check(&p->store, p->at.account));
    return store_optional(check_parcels(p));
}

static enum err page_answer(struct queue_list_page *p)
{
    Pb__ReadQueueListResult result = PB__READ_QUEUE_LIST_RESULT__INIT;
    struct key next = {.n = 0};
    enum err e = queue_list_page_fill(p);
    if (e == ERR_LIMIT) {
        key_u64(&next, p->at.account.v);
        key_u64(&next, p->at.email);
        key_u32(&next, p->at.number);
    } else {
        TRY(e);
    }
    result.next = pb_bytes(key_slice(&next));
    result.recipients = p->recipients;
    result.n_recipients = STATES;
    result.oldest_ms = p->oldest_ms;
    result.destinations = p->destinations;
    result.n_destinations = p->n_destinations;
    return pb_pack(&result.base, p->meta);
}

static bool selects_one_held_item(const Pb__ReadQueueList *req)
{
    return req->limit == 1 && req->filter != NULL && req->filter->id[0] != '\0' &&
           req->filter->state == PB__QUEUE_ITEM__STATE__HELD;
}

static enum err queue_list_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                               struct buf *attach)
{
    static const Pb__QueueFilter all = PB__QUEUE_FILTER__INIT;
    const Pb__ReadQueueList *req = (const Pb__ReadQueueList *)request;
    struct queue_list_page p = {.store = method_store(rc),
                                .filter = &all,
                                .count_only = req->count_only,
                                .inspect = req->inspect,
                                .meta = meta,
                                .oldest_ms = UINT64_MAX,
                                .items_max = ITEMS_MAX,
                                .arena = rc->arena};
    Pb__QueueDestination *destinations[DESTINATIONS_MAX];
    (void)attach;
    if (req->inspect && !selects_one_held_item(req)) {
        return ERR_INVAL;
    }
    if (req->handoffs) {
        return handoff_list_page(rc, req, meta);
    }
    if (req->limit != 0) {
        p.items_max = u32_min(req->limit, ITEMS_MAX);
    }
    if (req->count_only && req->destinations) {
        p.destinations = destinations;
    }
    if (req->filter != NULL) {
        p.filter = req->filter;
    }
    if (req->after.len == CURSOR_BYTES) {
        const uint8_t *at = req->after.data;
        p.at = (struct parcel_id){{get_be64(at)}, get_be64(at + 8), get_be32(at + 16)};
    } else if (req->after.len != 0) {
        return ERR_INVAL;
    }
    return page_answer(&p);
}

STORAGE_METHOD(queue_list) = {
    .method = METHOD_QUEUE_LIST,
    .run = queue_list_run,
};

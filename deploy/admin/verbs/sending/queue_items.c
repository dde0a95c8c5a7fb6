#include <inttypes.h>
#include <stdio.h>

#include "deploy/admin/verbs/context/own_arena.h"
#include "deploy/admin/verbs/context/page.h"
#include "deploy/admin/verbs/sending/queue.h"
#include "deploy/config/local_time.h"
#include "proto/base/bytes.h"
#include "proto/base/hex.h"
#include "proto/base/minmax.h"
#include "proto/mail/queue_kind.h"
#include "storage/mailbox/pb.h"
#include "storage/queue/queue_filter.h"

#define CURSOR_BYTES 24             /* shard(4), and where its page begins */
#define CURSOR_HANDOFFS 0x80000000u /* in the shard's number: its parcels are done, and its handoffs follow */

const struct verb_cell verb_queue_item_cells[] = {
    {"id", CELL_TEXT, "Queue ID of the message."},
    {"accepted", CELL_TIME_MS, "Time at which the message was accepted."},
    {"state", CELL_TEXT,
     "State of the queue entry: `ready`, `waiting`, `sending`, `held` or `notice` (a delivery report to be generated). "
     "Mail that is on its way to another shard has the state `handoff`, `scheduled`, `held` or `quota`."},
    {"size", CELL_BYTES, "Size of the message."},
    {"from", CELL_TEXT, "Envelope sender of the message. Empty for the null reverse-path."},
    {"to", CELL_TEXTS, "Recipients that this queue entry covers."},
    {"why", CELL_TEXT,
     "Reason why the mail is held. For mail that is not held, the reply to the last delivery attempt.",
     .only = FORM_TABLE},
    {"user", CELL_TEXT, "The login or forwarding address that is responsible for the message.", .only = FORM_JSON},
    {"domain", CELL_TEXT,
     "Domain of the recipients. Empty for local users, and for mail that is on its way to another shard.",
     .only = FORM_JSON},
    {"site", CELL_TEXT,
     "Number of the destination site (a smarthost or a set of MX hosts) that the mail is waiting for.",
     .only = FORM_JSON},
    {"attempts", CELL_NUMBER, "Number of delivery attempts so far.", .only = FORM_JSON},
    {"due", CELL_TIME_MS,
     "Time of the next delivery attempt. For mail that is on its way to another shard, the time of the first attempt.",
     .only = FORM_JSON},
    {"expires", CELL_TIME_MS, "Time at which the message expires, after which delivery is no longer attempted.",
     .only = FORM_JSON},
    {"host", CELL_TEXT, "Host that was contacted in the last delivery attempt.", .only = FORM_JSON},
    {"status", CELL_TEXT, "Enhanced status code of the last delivery attempt.", .only = FORM_JSON},
    {"reply", CELL_TEXT, "Text of the reply to the last delivery attempt.", .only = FORM_JSON},
    {"held", CELL_TEXT, "Reason why the mail is held. Empty if it is not held.", .only = FORM_JSON},
    {"account_held", CELL_BOOL, "Whether the mail is held because the whole account is on hold.", .only = FORM_JSON},
    {"kind", CELL_TEXT, "Kind of mail, on which its route can depend: " QUEUE_KIND_WORDS ".", .only = FORM_JSON},
    {NULL},
};

const char *verb_queue_sender(const char *sender)
{
    return sender[0] != '\0' ? sender : "<>";
}

const char *verb_queue_time(uint64_t ms, char out[32])
{
    local_time_format((int64_t)(ms / 1000), out);
    return out;
}

const char *verb_queue_reply(const Pb__QueueReply *reply, char out[VERB_QUEUE_REPLY_BYTES])
{
    const char *said = "";
    const char *status = "";
    if (reply == NULL) {
        return "";
    }
    if (reply->host[0] != '\0') {
        said = reply->remote ? " said: " : ": ";
    }
    if (!reply->remote) {
        status = reply->status;
    }
    snprintf(out, VERB_QUEUE_REPLY_BYTES, "%s%s%s%s%s", reply->host, said, status, status[0] != '\0' ? " " : "",
             reply->text);
    return out;
}

const Pb__QueueReply *verb_queue_reply_or_empty(const Pb__QueueReply *reply)
{
    static const Pb__QueueReply none = PB__QUEUE_REPLY__INIT;
    if (reply == NULL) {
        return &none;
    }
    return reply;
}

const char *verb_queue_why(const Pb__QueueItem *item, char out[VERB_QUEUE_REPLY_BYTES])
{
    if (item->held[0] != '\0') {
        return item->held;
    }
    if (item->parcel->reply == NULL) {
        return "-";
    }
    return verb_queue_reply(item->parcel->reply, out);
}

static enum err item_row(struct verb *v, const Pb__QueueItem *item)
{
    const Pb__QueueParcel *parcel = item->parcel;
    const Pb__QueueReply *reply = verb_queue_reply_or_empty(parcel->reply);
    const char *from = queue_filter_sender(item->message);
    char why[VERB_QUEUE_REPLY_BYTES];
    char site[17];
    char **to = arena_calloc(&v->arena, parcel->n_rcpts + 1, sizeof(*to));
    TRY_ALLOC(to);
    for (size_t i = 0; i < parcel->n_rcpts; i++) {
        to[i] = parcel->rcpts[i]->address;
    }
    snprintf(site, sizeof(site), "%016" PRIx64, parcel->site);
    VERB_ROW(v, {"id", .text = item->message->id}, {"accepted", .number = item->accepted_ms},
             {"state", .text = verb_queue_state_name(item->state)}, {"size", .number = item->size},
             {"from", .text = from, .shown = verb_queue_sender(from)}, {"to", .texts = to, .n = parcel->n_rcpts},
             {"why", .text = verb_queue_why(item, why)}, {"user", .text = item->message->originator},
             {"domain", .text = parcel->domain}, {"site", .text = site},
             {"attempts", .number = item->ref != NULL ? item->ref->attempt : 0}, {"due", .number = item->due_ms},
             {"expires", .number = item->expires_ms}, {"host", .text = reply->host}, {"status", .text = reply->status},
             {"reply", .text = reply->text}, {"held", .text = item->held}, {"account_held", .flag = item->account_held},
             {"kind", .text = queue_kind_name(queue_kind_of(item->message))});
    return OK;
}

struct listing {
    Pb__QueueFilter filter;
    verb_item_say say;
    struct verb_queue_read read;
    size_t n;
};

static enum err page_give(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    struct listing *l = user;
    (void)shard;
    for (size_t i = 0; i < r->n_items; i++, l->n++) {
        if (l->say != NULL) {
            l->say(v, r->items[i], l->n);
        } else {
            TRY(item_row(v, r->items[i]));
        }
    }
    return verb_flush(v);
}

static enum err shard_give(struct verb *v, struct shard_id shard, void *user)
{
    struct listing *l = user;
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    req.filter = &l->filter;
    TRY(verb_queue_pages(v, shard, &req, page_give, l));
    if (!l->read.handoffs) {
        return OK;
    }
    return verb_queue_handoffs(v, shard, &req, page_give, l);
}

static enum err shards_give(struct verb *v, struct listing *l)
{
    TRY(verb_report(v, verb_queue_read_begin(v, &l->read), NULL));
    return verb_queue_shards(v, verb_queue_read_shard, &l->read);
}

enum err verb_queue_items(struct verb *v, verb_item_say say, size_t *out_n)
{
    struct listing l = {.say = say, .read = {.visit = shard_give, .user = &l}};
    TRY(verb_queue_filter(v, &l.filter));
    enum err e = shards_give(v, &l);
    verb_end(v);
    *out_n = l.n;
    TRY(e);
    return verb_queue_read_end(v, &l.read);
}

/* --- one page --- */

struct paging {
    struct listing listing;
    size_t limit;
    uint8_t cursor[CURSOR_BYTES]; /* its shard is beyond the last one at the end */
};

static struct shard_id cursor_shard(const struct paging *p)
{
    return (struct shard_id){get_be32(p->cursor) & ~CURSOR_HANDOFFS};
}

static void cursor_set(struct paging *p, uint32_t shard)
{
    memset(p->cursor, 0, CURSOR_BYTES);
    put_be32(p->cursor, shard);
}

static enum err cursor_step(struct verb *v, struct shard_id shard, void *user)
{
    struct paging *p = user;
    const bool handoffs = (get_be32(p->cursor) & CURSOR_HANDOFFS) != 0;
    Pb__ReadQueueList req = PB__READ_QUEUE_LIST__INIT;
    Pb__ReadQueueListResult *page;
    VERB_OWN_ARENA(v); /* Many replies may be read before the page is full. */
    req.filter = &p->listing.filter;
    req.handoffs = handoffs;
    req.after = pb_bytes(slice_make(p->cursor + 4, CURSOR_BYTES - 4));
    req.limit = (uint32_t)(p->limit - p->listing.n);
    TRY(verb_call(v, shard, (struct account_id){0}, rpc_queue_list(&req, RPC_MUTABLE(&page))));
    TRY(verb_queue_tenant_narrow(v, req.filter, page));
    if (page->next.len == req.after.len) {
        memcpy(p->cursor + 4, page->next.data, page->next.len);
    } else {
        cursor_set(p, handoffs || !p->listing.read.handoffs ? shard.v + 1 : shard.v | CURSOR_HANDOFFS);
    }
    return page_give(v, shard, page, &p->listing);
}

enum err verb_queue_items_page(struct verb *v, verb_item_say say)
{
    const struct slice after = slice_str(verb_text_or(v, "after", ""));
    struct paging p = {.listing = {.say = say, .read = {.visit = cursor_step, .user = &p}},
                       .limit = u64_min(verb_page_limit(v), VERB_PAGE_ROWS_MAX),
                       .cursor = {0, 0, 0, 1}};
    struct verb_queue_read *read = &p.listing.read;
    char next[2 * CURSOR_BYTES + 1] = "";
    if (after.n != 0 && (after.n != 2 * CURSOR_BYTES || !hex_decode(after, p.cursor))) {
        return verb_refuse(
            v, "after",
            CODED("page.bad_cursor", "the cursor is not valid; use the one that the previous page returned"));
    }
    TRY(verb_queue_filter(v, &p.listing.filter));
    TRY(verb_queue_read_begin(v, read));
    while (cursor_shard(&p).v <= read->shards && p.listing.n < p.limit) {
        const struct shard_id shard = cursor_shard(&p);
        TRY(verb_queue_read_shard(v, shard, read));
        if (read->missing[shard.v]) {
            cursor_set(&p, shard.v + 1);
        }
    }
    if (cursor_shard(&p).v <= read->shards) {
        hex_encode(slice_make(p.cursor, sizeof(p.cursor)), next);
        TRY(verb_next(v, next));
    }
    return verb_queue_read_end(v, read);
}

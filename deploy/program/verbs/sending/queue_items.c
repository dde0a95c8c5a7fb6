#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/ctl/ctl_out.h"
#include "deploy/program/verbs/sending/queue.h"
#include "deploy/program/local_time.h"
#include "storage/queue/queue_filter.h"

const char *verb_queue_sender(const char *sender)
{
    return sender[0] != '\0' ? sender : "<>";
}

void verb_queue_time(uint64_t ms)
{
    char text[32];
    local_time_format((int64_t)(ms / 1000), text);
    fputs(text, stdout);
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
    if (to == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < parcel->n_rcpts; i++) {
        to[i] = parcel->rcpts[i]->address;
    }
    snprintf(site, sizeof(site), "%016" PRIx64, parcel->site);
    CTL_ROW(v, {CTL_TEXT("id", item->message->id)}, {CTL_TIME_MS("accepted", item->accepted_ms)},
            {CTL_TEXT("state", verb_queue_state_name(item->state))}, {CTL_BYTES("size", item->size)},
            {CTL_TEXT("from", from), .shown = verb_queue_sender(from)}, {CTL_TEXTS("to", to, parcel->n_rcpts)},
            {CTL_TEXT("why", verb_queue_why(item, why)), .only = CTL_TABLE},
            {CTL_TEXT("user", item->message->tenant), .only = CTL_JSON},
            {CTL_TEXT("domain", parcel->domain), .only = CTL_JSON}, {CTL_TEXT("site", site), .only = CTL_JSON},
            {CTL_NUMBER("attempts", item->ref->attempt), .only = CTL_JSON},
            {CTL_TIME_MS("due", item->due_ms), .only = CTL_JSON},
            {CTL_TIME_MS("expires", item->expires_ms), .only = CTL_JSON},
            {CTL_TEXT("host", reply->host), .only = CTL_JSON}, {CTL_TEXT("status", reply->status), .only = CTL_JSON},
            {CTL_TEXT("reply", reply->text), .only = CTL_JSON}, {CTL_TEXT("held", item->held), .only = CTL_JSON},
            {CTL_BOOL("account_held", item->account_held), .only = CTL_JSON});
    return OK;
}

struct printing {
    Pb__QueueFilter *filter;
    verb_item_print print;
    size_t n;
};

static enum err print_page(struct verb *v, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    struct printing *p = user;
    (void)shard;
    for (size_t i = 0; i < r->n_items; i++) {
        if (p->print != NULL) {
            p->print(r->items[i], p->n);
        } else {
            TRY(item_row(v, r->items[i]));
        }
        p->n++;
    }
    if (fflush(stdout) != 0 || ferror(stdout)) {
        return ERR_IO;
    }
    return OK;
}

static enum err print_shard(struct verb *v, struct shard_id shard, void *user)
{
    struct printing *p = user;
    return verb_queue_parcels(v, shard, p->filter, print_page, p);
}

int verb_queue_print(struct verb *v, const char *what, Pb__QueueFilter *filter, verb_item_print print, size_t *out_n)
{
    struct printing p = {.filter = filter, .print = print};
    ctl_out_list(v, NULL);
    int status = verb_queue_shards(v, what, print_shard, &p);
    ctl_out_end(v);
    *out_n = p.n;
    return status;
}

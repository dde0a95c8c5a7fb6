#include <inttypes.h>
#include <stdio.h>

#include "deploy/program/ctl_list.h"
#include "deploy/program/ctl_queue.h"
#include "deploy/program/ctl_time.h"
#include "storage/queue/queue_filter.h"

const char *ctl_queue_sender(const char *sender)
{
    return sender[0] != '\0' ? sender : "<>";
}

void ctl_queue_time(uint64_t ms)
{
    char text[32];
    ctl_time_format((int64_t)(ms / 1000), text);
    fputs(text, stdout);
}

void ctl_queue_time_json(const char *name, uint64_t ms)
{
    if (ms == 0) {
        printf(",\"%s\":null", name);
    } else {
        printf(",\"%s\":%" PRIu64 ".%03" PRIu64, name, ms / 1000, ms % 1000);
    }
}

void ctl_queue_reply(const Pb__QueueReply *reply)
{
    if (reply == NULL) {
        return;
    }
    if (reply->host[0] != '\0') {
        ctl_text(reply->host);
        fputs(reply->remote ? " said: " : ": ", stdout);
    }
    if (!reply->remote && reply->status[0] != '\0') {
        ctl_text(reply->status);
        putchar(' ');
    }
    ctl_text(reply->text);
}

void ctl_queue_reply_json(const Pb__QueueReply *reply)
{
    static const Pb__QueueReply none = PB__QUEUE_REPLY__INIT;
    if (reply == NULL) {
        reply = &none;
    }
    ctl_json_field("host", reply->host);
    ctl_json_field("status", reply->status);
    ctl_json_field("reply", reply->text);
}

static void item_json(const Pb__QueueItem *item, size_t n_before)
{
    ctl_json_next(true, n_before);
    fputs("{\"id\":", stdout);
    ctl_json_string(item->message->id);
    ctl_json_field("state", ctl_queue_state_name(item->state));
    ctl_json_field("from", queue_filter_sender(item->message));
    ctl_json_field("user", item->message->tenant);
    fputs(",\"to\":[", stdout);
    for (size_t i = 0; i < item->parcel->n_rcpts; i++) {
        if (i > 0) {
            putchar(',');
        }
        ctl_json_string(item->parcel->rcpts[i]->address);
    }
    putchar(']');
    ctl_json_field("domain", item->parcel->domain);
    printf(",\"site\":\"%016" PRIx64 "\",\"size\":%u,\"attempts\":%u", item->parcel->site, item->size,
           item->ref->attempt);
    ctl_queue_time_json("accepted", item->accepted_ms);
    ctl_queue_time_json("due", item->due_ms);
    ctl_queue_time_json("expires", item->expires_ms);
    ctl_queue_reply_json(item->parcel->reply);
    ctl_json_field("held", item->held);
    printf(",\"account_held\":%s}", ctl_json_bool(item->account_held));
}

struct printing {
    Pb__QueueFilter *filter;
    ctl_item_print print;
    size_t n;
};

static enum err print_page(struct ctl *c, struct shard_id shard, const void *page, void *user)
{
    const Pb__ReadQueueListResult *r = page;
    struct printing *p = user;
    (void)c;
    (void)shard;
    for (size_t i = 0; i < r->n_items; i++) {
        p->print(r->items[i], p->n++);
    }
    if (fflush(stdout) != 0 || ferror(stdout)) {
        return ERR_IO;
    }
    return OK;
}

static enum err print_shard(struct ctl *c, struct shard_id shard, void *user)
{
    struct printing *p = user;
    return ctl_queue_parcels(c, shard, p->filter, print_page, p);
}

int ctl_queue_print(struct ctl *c, const char *what, Pb__QueueFilter *filter, bool json, ctl_item_print print,
                    size_t *out_n)
{
    struct printing p = {.filter = filter, .print = json ? item_json : print};
    int status = ctl_queue_shards(c, what, print_shard, &p);
    ctl_json_end(json, p.n);
    *out_n = p.n;
    return status;
}

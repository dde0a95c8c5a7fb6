/* ReadWebhookDeliveries: a page of a webhook's deliveries, or those that are due. ERR_NOTFOUND, ERR_INVAL. */
#include "proto/base/scope.h"
#include "storage/method/read.h"
#include "storage/webhooks/deliveries.h"

struct delivery_page {
    struct store store;
    const Pb__ReadWebhookDeliveries *req;
    struct buf *meta;
    uint32_t rows;
};

static bool delivery_page_is_full(const struct delivery_page *p)
{
    return (p->req->limit != 0 && p->rows == p->req->limit) || p->meta->len > REPLY_BYTES_MAX - 2 * KV_CHUNK_BYTES;
}

/* Packed messages that follow each other read as one. ERR_NOTFOUND: it is due later. */
static enum err delivery_give(struct delivery_page *p, struct slice key, uint64_t due_ms_max)
{
    Pb__ReadWebhookDeliveriesResult result = PB__READ_WEBHOOK_DELIVERIES_RESULT__INIT;
    Pb__WebhookDelivery *d;
    SCOPED_ARENA(scratch, WEBHOOKS_ARENA_BYTES);
    TRY(webhook_delivery_at(&p->store, p->req->webhook, key, &scratch, &d));
    if (d->due_ms > due_ms_max) {
        return ERR_NOTFOUND;
    }
    result.deliveries = &d;
    result.n_deliveries = 1;
    p->rows++;
    return pb_pack(&result.base, p->meta);
}

/* ERR_NOTFOUND at the end of the list, here and below. */
static enum err due_give(struct delivery_page *p, Pb__Webhook *w, uint64_t now_ms)
{
    Pb__ReadWebhookDeliveriesResult result = PB__READ_WEBHOOK_DELIVERIES_RESULT__INIT;
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    if (ms_minus(now_ms, w->secret_ms) >= WEBHOOK_DAY_MS) {
        w->previous_secret.len = 0;
    }
    result.webhook = w;
    TRY(pb_pack(&result.base, p->meta));
    webhook_deliveries_key(&prefix, &p->store, w->id, WEBHOOK_WAITING);
    TRY(scan_open(&sc, &p->store, &prefix));
    while (!delivery_page_is_full(p)) {
        struct slice rest;
        struct slice value;
        TRY(scan_next(&sc, &rest, &value));
        TRY(delivery_give(p, rest, now_ms));
    }
    return OK;
}

static enum err newest_give(struct delivery_page *p)
{
    Pb__ReadWebhookDeliveriesResult result = PB__READ_WEBHOOK_DELIVERIES_RESULT__INIT;
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    webhook_deliveries_key(&k, &p->store, p->req->webhook, p->req->state);
    TRY(scan_open(&sc, &p->store, &k));
    if (p->req->after.len != 0) {
        key_bytes(&k, p->req->after.data, p->req->after.len);
        TRY(store_optional(scan_seek(&sc, &k, &rest, &value)));
    }
    TRY(scan_prev(&sc, &rest, &value));
    while (!delivery_page_is_full(p)) {
        TRY(delivery_give(p, rest, UINT64_MAX));
        k.n = 0;
        key_bytes(&k, rest.p, rest.n);
        TRY(scan_prev(&sc, &rest, &value));
    }
    result.next = pb_bytes(key_slice(&k));
    return pb_pack(&result.base, p->meta);
}

static enum err webhook_deliveries_run(struct read_context *rc, const ProtobufCMessage *request, struct buf *meta,
                                       struct buf *attach)
{
    const Pb__ReadWebhookDeliveries *req = (const Pb__ReadWebhookDeliveries *)(const void *)request;
    struct delivery_page p = {.store = method_store(rc), .req = req, .meta = meta};
    const size_t after_bytes = WEBHOOK_EVENT_ID_BYTES + (req->state == WEBHOOK_ANY_STATE ? 0 : sizeof(uint64_t));
    Pb__Webhook *w;
    (void)attach;
    if ((unsigned)req->state > WEBHOOK_FAILED || (req->after.len != 0 && req->after.len != after_bytes)) {
        return ERR_INVAL;
    }
    TRY(webhook_get(&p.store, req->webhook, rc->arena, &w));
    if (req->due) {
        return store_optional(due_give(&p, w, rc->wall_ms));
    }
    return store_optional(newest_give(&p));
}

STORAGE_METHOD(webhook_deliveries) = {
    .method = METHOD_WEBHOOK_DELIVERIES,
    .run = webhook_deliveries_run,
};

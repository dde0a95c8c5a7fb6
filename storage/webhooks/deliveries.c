#include "storage/webhooks/deliveries.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define DELIVERED_DIVISOR 20

bool webhook_event_is_of_account(const Pb__WebhookEvent *event)
{
    return (event->type == PB__WEBHOOK_EVENT__TYPE__QUOTA_EXCEEDED ||
            event->type == PB__WEBHOOK_EVENT__TYPE__ACCOUNT_HELD) &&
           event->id.len == WEBHOOK_EVENT_ID_BYTES && event->tenant == NULL &&
           pb__webhook_event__get_packed_size(event) <= WEBHOOK_EVENT_BYTES_MAX;
}

/* --- keys --- */

void webhook_deliveries_key(struct key *k, const struct store *s, uint64_t webhook, Pb__WebhookDelivery__State state)
{
    webhook_key(k, s, state == WEBHOOK_ANY_STATE ? WEBHOOK_DELIVERIES : WEBHOOK_BY_STATE);
    key_u64(k, webhook);
    if (state != WEBHOOK_ANY_STATE) {
        key_u8(k, (uint8_t)state);
    }
}

static void delivery_key(struct key *k, const struct store *s, uint64_t webhook, const uint8_t *event)
{
    webhook_deliveries_key(k, s, webhook, WEBHOOK_ANY_STATE);
    key_bytes(k, event, WEBHOOK_EVENT_ID_BYTES);
}

void webhook_delivery_index_key(struct key *k, const struct store *s, uint64_t webhook, const Pb__WebhookDelivery *d)
{
    webhook_deliveries_key(k, s, webhook, d->state);
    key_u64(k, d->due_ms);
    key_bytes(k, d->event->id.data, WEBHOOK_EVENT_ID_BYTES);
}

/* --- reading --- */

enum err webhook_delivery_get(const struct store *s, uint64_t webhook, struct slice event, struct arena *arena,
                              Pb__WebhookDelivery **out)
{
    struct key k;
    struct slice value;
    ProtobufCMessage *row;
    if (event.n != WEBHOOK_EVENT_ID_BYTES) {
        return ERR_NOTFOUND;
    }
    delivery_key(&k, s, webhook, event.p);
    TRY(store_get(s, &k, &value));
    TRY(pb_unpack_stored(&pb__webhook_delivery__descriptor, value, arena, &row));
    Pb__WebhookDelivery *d = (Pb__WebhookDelivery *)(void *)row;
    if (d->event == NULL || !slice_eq(pb_slice(d->event->id), event) || d->state < WEBHOOK_WAITING ||
        d->state > WEBHOOK_FAILED) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = d;
    return OK;
}

enum err webhook_delivery_at(const struct store *s, uint64_t webhook, struct slice key, struct arena *arena,
                             Pb__WebhookDelivery **out)
{
    const struct slice event = slice_sub(key, u64_minus(key.n, WEBHOOK_EVENT_ID_BYTES), key.n);
    return store_required(webhook_delivery_get(s, webhook, event, arena, out));
}

enum err webhook_delivery_first(const struct store *s, uint64_t webhook, Pb__WebhookDelivery__State state,
                                struct arena *arena, Pb__WebhookDelivery **out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    webhook_deliveries_key(&prefix, s, webhook, state);
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_next(&sc, &rest, &value));
    return webhook_delivery_at(s, webhook, rest, arena, out);
}

/* --- writing --- */

static uint64_t *count_of(Pb__Webhook *w, Pb__WebhookDelivery__State state)
{
    if (state == WEBHOOK_WAITING) {
        return &w->waiting;
    }
    return state == WEBHOOK_DELIVERED ? &w->delivered : &w->failed;
}

static enum err delivery_put(const struct store *s, Pb__Webhook *io, const Pb__WebhookDelivery *d)
{
    struct key k;
    ++*count_of(io, d->state);
    webhook_delivery_index_key(&k, s, io->id, d);
    TRY(store_put(s, &k, slice_str("")));
    delivery_key(&k, s, io->id, d->event->id.data);
    return webhook_row_put(s, &k, &d->base);
}

static enum err delivery_unlist(const struct store *s, Pb__Webhook *io, const Pb__WebhookDelivery *d)
{
    struct key k;
    --*count_of(io, d->state);
    webhook_delivery_index_key(&k, s, io->id, d);
    return store_del_must(s, &k);
}

/* Drops the first in that state. ERR_NOTFOUND: there is none from before that time. */
static enum err delivery_drop_first(const struct store *s, Pb__Webhook *io, Pb__WebhookDelivery__State state,
                                    uint64_t before_ms, uint64_t now_ms)
{
    struct key k;
    Pb__WebhookDelivery *d;
    SCOPED_ARENA(arena, WEBHOOKS_ARENA_BYTES);
    TRY(webhook_delivery_first(s, io->id, state, &arena, &d));
    if (webhook_event_ms(d->event) >= before_ms) {
        return ERR_NOTFOUND;
    }
    if (d->state == WEBHOOK_WAITING) {
        io->dropped++;
        io->dropped_ms = now_ms;
    }
    TRY(delivery_unlist(s, io, d));
    delivery_key(&k, s, io->id, d->event->id.data);
    return store_del_must(s, &k);
}

static Pb__WebhookDelivery__State state_to_drop(const Pb__Webhook *w)
{
    if (w->delivered > 0) {
        return WEBHOOK_DELIVERED;
    }
    return w->failed > 0 ? WEBHOOK_FAILED : WEBHOOK_ANY_STATE;
}

enum err webhook_delivery_add(const struct store *s, Pb__Webhook *io, const Pb__WebhookDelivery *d)
{
    struct key k;
    struct slice there;
    delivery_key(&k, s, io->id, d->event->id.data);
    enum err e = store_get(s, &k, &there);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    if (webhook_rows(io) >= io->rows_max) {
        TRY(store_required(delivery_drop_first(s, io, state_to_drop(io), UINT64_MAX, d->due_ms)));
    }
    return delivery_put(s, io, d);
}

enum err webhook_delivery_replace(const struct store *s, Pb__Webhook *io, const Pb__WebhookDelivery *before,
                                  const Pb__WebhookDelivery *after)
{
    TRY(delivery_unlist(s, io, before));
    TRY(delivery_put(s, io, after));
    if (io->delivered <= io->rows_max / DELIVERED_DIVISOR) {
        return OK;
    }
    return store_required(delivery_drop_first(s, io, WEBHOOK_DELIVERED, UINT64_MAX, 0));
}

/* --- expiry --- */

enum err webhook_deliveries_oldest_ms(const struct store *s, uint64_t *out_ms)
{
    struct webhooks all;
    uint64_t oldest_ms = UINT64_MAX;
    SCOPED_ARENA(arena, WEBHOOKS_ARENA_BYTES);
    TRY(webhooks_get(s, &arena, &all));
    for (size_t i = 0; i < all.n; i++) {
        Pb__WebhookDelivery *d = NULL;
        TRY(store_optional(webhook_delivery_first(s, all.at[i]->id, WEBHOOK_ANY_STATE, &arena, &d)));
        if (d != NULL) {
            oldest_ms = u64_min(oldest_ms, all.at[i]->removed ? 0 : webhook_event_ms(d->event));
        }
    }
    if (oldest_ms == UINT64_MAX) {
        return ERR_NOTFOUND;
    }
    *out_ms = oldest_ms;
    return OK;
}

/* ERR_NOTFOUND: no more are old. */
static enum err deliveries_drop_old(const struct store *s, Pb__Webhook *io, uint64_t before_ms, unsigned *io_budget)
{
    const uint64_t now_ms = before_ms + WEBHOOK_KEEP_MS;
    for (; *io_budget > 0; --*io_budget) {
        TRY(delivery_drop_first(s, io, WEBHOOK_ANY_STATE, io->removed ? UINT64_MAX : before_ms, now_ms));
    }
    return OK;
}

enum err webhook_deliveries_drop(const struct store *s, uint64_t before_ms)
{
    struct webhooks all;
    unsigned budget = WEBHOOK_STEP_ROWS;
    SCOPED_ARENA(arena, WEBHOOKS_ARENA_BYTES);
    TRY(webhooks_get(s, &arena, &all));
    for (size_t i = 0; i < all.n; i++) {
        TRY(store_optional(deliveries_drop_old(s, all.at[i], before_ms, &budget)));
        TRY(webhook_put(s, all.at[i]));
    }
    return OK;
}

#include "storage/webhooks/webhooks.h"

#include "proto/base/scope.h"
#include "storage/directory/directory.h"
#include "storage/mailbox/pb.h"

void webhook_key(struct key *k, const struct store *s, enum webhook_table table)
{
    dir_key(k, s, DIRECTORY_WEBHOOKS);
    key_u8(k, (uint8_t)table);
}

enum err webhook_row_put(const struct store *s, const struct key *k, const ProtobufCMessage *row)
{
    uint8_t value[KV_CHUNK_BYTES];
    if (protobuf_c_message_get_packed_size(row) > sizeof(value)) { /* requests are bounded, so the old row was bad */
        return ERR_HERE(ERR_CORRUPT);
    }
    return store_put(s, k, slice_make(value, protobuf_c_message_pack(row, value)));
}

static enum err webhook_unpack(struct slice value, uint64_t id, struct arena *arena, Pb__Webhook **out)
{
    ProtobufCMessage *row;
    TRY(pb_unpack_stored(&pb__webhook__descriptor, value, arena, &row));
    Pb__Webhook *w = (Pb__Webhook *)(void *)row;
    if (w->id != id || w->rows_max == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = w;
    return OK;
}

enum err webhooks_get(const struct store *s, struct arena *arena, struct webhooks *out)
{
    struct key prefix;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    webhook_key(&prefix, s, WEBHOOK_ROWS);
    TRY(scan_open(&sc, s, &prefix));
    for (out->n = 0;; out->n++) {
        struct slice id;
        struct slice value;
        enum err e = scan_next(&sc, &id, &value);
        if (e != OK) {
            return store_optional(e);
        }
        if (id.n != sizeof(uint64_t) || out->n == WEBHOOKS_STORED_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(webhook_unpack(value, get_be64(id.p), arena, &out->at[out->n]));
    }
}

enum err webhooks_exist(const struct store *s, bool *out)
{
    struct key prefix;
    bool empty;
    webhook_key(&prefix, s, WEBHOOK_ROWS);
    TRY(store_range_empty(s, &prefix, &empty));
    *out = !empty;
    return OK;
}

enum err webhook_get(const struct store *s, uint64_t id, struct arena *arena, Pb__Webhook **out)
{
    struct key k;
    struct slice value;
    Pb__Webhook *w;
    webhook_key(&k, s, WEBHOOK_ROWS);
    key_u64(&k, id);
    TRY(store_get(s, &k, &value));
    TRY(webhook_unpack(value, id, arena, &w));
    if (w->removed) {
        return ERR_NOTFOUND;
    }
    *out = w;
    return OK;
}

enum err webhook_put(const struct store *s, const Pb__Webhook *w)
{
    struct key k;
    webhook_key(&k, s, WEBHOOK_ROWS);
    key_u64(&k, w->id);
    if (w->removed && webhook_rows(w) == 0) {
        return store_del_must(s, &k);
    }
    return webhook_row_put(s, &k, &w->base);
}

enum err webhook_health_get(const struct store *s, struct arena *arena, Pb__WebhookHealth **out)
{
    struct key k;
    struct slice value = slice_str("");
    ProtobufCMessage *row;
    webhook_key(&k, s, WEBHOOK_HEALTH);
    TRY(store_optional(store_get(s, &k, &value)));
    TRY(pb_unpack_stored(&pb__webhook_health__descriptor, value, arena, &row));
    *out = (Pb__WebhookHealth *)(void *)row;
    return OK;
}

enum err webhook_health_put(const struct store *s, const Pb__WebhookHealth *health)
{
    struct key k;
    webhook_key(&k, s, WEBHOOK_HEALTH);
    return webhook_row_put(s, &k, &health->base);
}

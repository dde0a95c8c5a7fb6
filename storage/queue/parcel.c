#include "storage/queue/parcel.h"

#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

_Static_assert(sizeof(struct parcel_row) == 56, "rows are on disk");

uint64_t parcel_aged_ms(const struct parcel_row *row)
{
    if (row->warn_ms != 0 && row->warn_ms < row->expires_ms) {
        return row->warn_ms;
    }
    return row->expires_ms;
}

void parcel_key(struct key *k, const struct store *s, struct parcel_id id)
{
    key_account(k, s, id.account, ACCOUNT_PARCELS);
    key_u64(k, id.email);
    key_u32(k, id.number);
}

static enum err decode_value(struct parcel_id id, struct slice value, struct parcel *out)
{
    struct parcel_row row;
    if (value.n < sizeof(row) || value.n > KV_CHUNK_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(&row, value.p, sizeof(row));
    if (row.version != ROW_VERSION || row.state >= PARCEL_STATES || row.priority >= PARCEL_PRIORITIES ||
        row.command > PARCEL_COMMAND_BOUNCE || row.recipients == 0 || row.recipients > QUEUE_PARCEL_RCPTS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct parcel){.id = id, .row = row, .packed = slice_sub(value, sizeof(row), value.n)};
    return OK;
}

enum err parcel_decode(struct account_id a, struct slice rest, struct slice value, struct parcel *out)
{
    if (rest.n != PARCEL_KEY_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return decode_value((struct parcel_id){a, get_be64(rest.p), get_be32(rest.p + 8)}, value, out);
}

enum err parcel_get(const struct store *s, struct parcel_id id, struct parcel *out)
{
    struct key k;
    struct slice value;
    parcel_key(&k, s, id);
    TRY(store_get(s, &k, &value));
    return decode_value(id, value, out);
}

enum err parcel_next(const struct store *s, struct parcel_id from, struct parcel *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&k, s, from.account, ACCOUNT_PARCELS);
    TRY(scan_open(&sc, s, &k));
    parcel_key(&k, s, from);
    TRY(scan_seek(&sc, &k, &rest, &value));
    return parcel_decode(from.account, rest, value, out);
}

enum err parcel_unpack(const struct parcel *p, struct arena *arena, Pb__QueueParcel **out)
{
    ProtobufCMessage *m;
    TRY(pb_unpack_stored(&pb__queue_parcel__descriptor, p->packed, arena, &m));
    Pb__QueueParcel *content = (Pb__QueueParcel *)m;
    bool needs_reply =
        p->row.state == PARCEL_HELD || p->row.command != PARCEL_COMMAND_NONE || parcel_is_notice(&p->row);
    if (content->n_rcpts != p->row.recipients || (needs_reply && content->reply == NULL)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    content->site = p->row.site;
    *out = content;
    return OK;
}

enum err parcel_put(const struct store *s, struct parcel_id id, const struct parcel_row *row,
                    const Pb__QueueParcel *content)
{
    struct key k;
    uint8_t *value;
    Pb__QueueParcel stored = *content;
    stored.site = 0;
    size_t bytes = sizeof(*row) + pb__queue_parcel__get_packed_size(&stored);
    if (bytes > KV_CHUNK_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    parcel_key(&k, s, id);
    TRY(kv_reserve(s->t, key_slice(&k), bytes, &value));
    memcpy(value, row, sizeof(*row));
    pb__queue_parcel__pack(&stored, value + sizeof(*row));
    return OK;
}

enum err parcel_put_head(const struct store *s, const struct parcel *p, const struct parcel_row *row)
{
    struct key k;
    uint8_t value[KV_CHUNK_BYTES];
    memcpy(value, row, sizeof(*row));
    memcpy(value + sizeof(*row), p->packed.p, p->packed.n);
    parcel_key(&k, s, p->id);
    return store_put_row(s, &k, value, sizeof(*row) + p->packed.n);
}

enum err parcel_none(const struct store *s, struct account_id a, bool *out)
{
    struct key parcels;
    key_account(&parcels, s, a, ACCOUNT_PARCELS);
    return store_range_empty(s, &parcels, out);
}

enum err queue_account_state(uint32_t state)
{
    if (state == ACCOUNT_SHARD || queue_account_is_removed(state)) {
        return OK;
    }
    return account_writable(state);
}

enum err queue_account_readable(uint32_t state)
{
    if (state == ACCOUNT_FENCED) {
        return OK;
    }
    return queue_account_state(state);
}

enum err queue_account_check(const struct store *s, struct account_id a)
{
    struct account_row row;
    if (a.v == 0) {
        return OK;
    }
    TRY(account_get(s, a, &row));
    return queue_account_readable(row.state);
}

#include "storage/queue/queue_index.h"

#define KEY_BYTES 37

struct queue_index_entry queue_index_entry_of(struct parcel_id id, const struct parcel_row *row)
{
    const uint8_t subqueues[PARCEL_STATES] = {
        [PARCEL_READY] = row->priority,
        [PARCEL_WAITING] = SUBQUEUE_WAITING,
        [PARCEL_LEASED] = SUBQUEUE_LEASED,
        [PARCEL_HELD] = SUBQUEUE_HELD,
    };
    return (struct queue_index_entry){
        .site = row->state == PARCEL_LEASED ? QUEUE_INDEX_SITE_LEASES : row->site,
        .subqueue = subqueues[row->state],
        .due_ms = row->due_ms,
        .id = id,
        .aged_ms = parcel_aged_ms(row),
    };
}

static void key_entry(struct key *k, const struct queue_index_entry *e)
{
    key_u64(k, e->site);
    key_u8(k, e->subqueue);
    key_u64(k, e->due_ms);
    key_u64(k, e->id.account.v);
    key_u64(k, e->id.email);
    key_u32(k, e->id.number);
}

void queue_index_key(struct key *k, const struct store *s, const struct queue_index_entry *e)
{
    key_shard(k, s, SHARD_QUEUE_INDEX);
    key_entry(k, e);
}

enum err queue_index_decode(struct slice rest, struct slice value, struct queue_index_entry *out)
{
    if (rest.n != KEY_BYTES || value.n != sizeof(out->aged_ms)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct queue_index_entry){
        .site = get_be64(rest.p),
        .subqueue = rest.p[8],
        .due_ms = get_be64(rest.p + 9),
        .id = {{get_be64(rest.p + 17)}, get_be64(rest.p + 25), get_be32(rest.p + 33)},
        .aged_ms = get_le64(value.p),
    };
    return OK;
}

enum err queue_index_put(const struct store *s, struct parcel_id id, const struct parcel_row *row)
{
    struct key k;
    struct queue_index_entry e = queue_index_entry_of(id, row);
    queue_index_key(&k, s, &e);
    return store_put_row(s, &k, &e.aged_ms, sizeof(e.aged_ms));
}

enum err queue_index_del(const struct store *s, struct parcel_id id, const struct parcel_row *row)
{
    struct key k;
    struct queue_index_entry e = queue_index_entry_of(id, row);
    queue_index_key(&k, s, &e);
    return store_del_must(s, &k);
}

enum err queue_index_open(struct scan *sc, const struct store *s)
{
    struct key prefix;
    key_shard(&prefix, s, SHARD_QUEUE_INDEX);
    return scan_open(sc, s, &prefix);
}

enum err queue_index_seek(struct scan *sc, const struct queue_index_entry *at, struct queue_index_entry *out)
{
    struct slice rest;
    struct slice value;
    struct key k = sc->prefix;
    key_entry(&k, at);
    TRY(scan_seek(sc, &k, &rest, &value));
    return queue_index_decode(rest, value, out);
}

enum err queue_index_seek_before(struct scan *sc, const struct queue_index_entry *at, struct queue_index_entry *out)
{
    struct slice rest;
    struct slice value;
    struct queue_index_entry behind;
    TRY(store_optional(queue_index_seek(sc, at, &behind)));
    TRY(scan_prev(sc, &rest, &value));
    return queue_index_decode(rest, value, out);
}

enum err queue_index_next(struct scan *sc, struct queue_index_entry *out)
{
    struct slice rest;
    struct slice value;
    TRY(scan_next(sc, &rest, &value));
    return queue_index_decode(rest, value, out);
}

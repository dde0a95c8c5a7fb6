#include "storage/queue/lane.h"

#define LANE_KEY_BYTES 37

struct lane_entry lane_entry_of(struct parcel_id id, const struct parcel_row *row)
{
    const uint8_t lanes[PARCEL_STATES] = {
        [PARCEL_READY] = row->priority,
        [PARCEL_WAITING] = LANE_WAITING,
        [PARCEL_LEASED] = LANE_LEASED,
        [PARCEL_HELD] = LANE_HELD,
    };
    return (struct lane_entry){
        .site = row->state == PARCEL_LEASED ? LANE_SITE_LEASES : row->site,
        .lane = lanes[row->state],
        .due_ms = row->due_ms,
        .id = id,
        .aged_ms = parcel_aged_ms(row),
    };
}

static void key_entry(struct key *k, const struct lane_entry *e)
{
    key_u64(k, e->site);
    key_u8(k, e->lane);
    key_u64(k, e->due_ms);
    key_u64(k, e->id.account.v);
    key_u64(k, e->id.email);
    key_u32(k, e->id.number);
}

void lane_key(struct key *k, const struct store *s, const struct lane_entry *e)
{
    key_shard(k, s, SHARD_LANES);
    key_entry(k, e);
}

enum err lane_decode(struct slice rest, struct slice value, struct lane_entry *out)
{
    if (rest.n != LANE_KEY_BYTES || value.n != sizeof(out->aged_ms)) {
        return ERR_CORRUPT;
    }
    *out = (struct lane_entry){
        .site = get_be64(rest.p),
        .lane = rest.p[8],
        .due_ms = get_be64(rest.p + 9),
        .id = {{get_be64(rest.p + 17)}, get_be64(rest.p + 25), get_be32(rest.p + 33)},
        .aged_ms = get_le64(value.p),
    };
    return OK;
}

enum err lane_put(const struct store *s, struct parcel_id id, const struct parcel_row *row)
{
    struct key k;
    struct lane_entry e = lane_entry_of(id, row);
    lane_key(&k, s, &e);
    return store_put_row(s, &k, &e.aged_ms, sizeof(e.aged_ms));
}

enum err lane_del(const struct store *s, struct parcel_id id, const struct parcel_row *row)
{
    struct key k;
    struct lane_entry e = lane_entry_of(id, row);
    lane_key(&k, s, &e);
    return store_del_must(s, &k);
}

enum err lane_open(struct scan *sc, const struct store *s)
{
    struct key prefix;
    key_shard(&prefix, s, SHARD_LANES);
    return scan_open(sc, s, &prefix);
}

enum err lane_seek(struct scan *sc, const struct lane_entry *at, struct lane_entry *out)
{
    struct slice rest;
    struct slice value;
    struct key k = sc->prefix;
    key_entry(&k, at);
    TRY(scan_seek(sc, &k, &rest, &value));
    return lane_decode(rest, value, out);
}

enum err lane_seek_before(struct scan *sc, const struct lane_entry *at, struct lane_entry *out)
{
    struct slice rest;
    struct slice value;
    struct lane_entry behind;
    TRY(store_optional(lane_seek(sc, at, &behind)));
    TRY(scan_prev(sc, &rest, &value));
    return lane_decode(rest, value, out);
}

enum err lane_next(struct scan *sc, struct lane_entry *out)
{
    struct slice rest;
    struct slice value;
    TRY(scan_next(sc, &rest, &value));
    return lane_decode(rest, value, out);
}

#include "storage/apply/failover/failover_row.h"

#include "storage/mailbox/ahead.h"

_Static_assert(sizeof(struct failover_row) == 104, "rows are on disk");
_Static_assert(sizeof(struct failover_origin) == 80, "rows are on disk");

static void failover_key(struct key *k, const struct store *s)
{
    key_shard(k, s, SHARD_RESTORE);
    key_u8(k, 'f');
}

static enum err failover_row_get(const struct store *s, const struct key *k, struct failover_row *out)
{
    struct failover_row row = {.version = ROW_VERSION};
    TRY(store_optional(store_get_row(s, k, &row, sizeof(row))));
    if (row.version != ROW_VERSION || row.state > FAILOVER_REPLACED || row.ranges > AHEAD_RANGES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = row;
    return OK;
}

enum err failover_get(const struct store *s, struct failover_row *out)
{
    struct key k;
    failover_key(&k, s);
    return failover_row_get(s, &k, out);
}

enum err failover_put(const struct store *s, const struct failover_row *row)
{
    struct key k;
    failover_key(&k, s);
    return store_put_row(s, &k, row, sizeof(*row));
}

static void failover_replayed_key(struct key *k, const struct store *s)
{
    restoring_replayed_key(k, s);
    key_u8(k, 'f');
}

enum err failover_replayed_get(const struct store *s, struct failover_row *out)
{
    struct key k;
    failover_replayed_key(&k, s);
    return failover_row_get(s, &k, out);
}

enum err failover_replayed_put(const struct store *s, const struct failover_row *row)
{
    struct key k;
    failover_replayed_key(&k, s);
    return store_put_row(s, &k, row, sizeof(*row));
}

static void failover_origin_key(struct key *k, const struct store *s)
{
    key_shard(k, s, SHARD_RESTORE);
    key_u8(k, 'o');
}

enum err failover_origin_get(const struct store *s, struct failover_origin *out)
{
    struct key k;
    *out = (struct failover_origin){.version = 0};
    failover_origin_key(&k, s);
    return store_optional(store_get_row(s, &k, out, sizeof(*out)));
}

enum err failover_origin_put(const struct store *s, struct failover_origin origin)
{
    struct key k;
    origin.version = ROW_VERSION;
    failover_origin_key(&k, s);
    return store_put_row(s, &k, &origin, sizeof(origin));
}

enum err failover_shadow_seek(struct scan *sc, const struct store *s, struct slice from, struct slice *out_key,
                              struct slice *out_value)
{
    struct key at = {.n = 0};
    if (from.n > sizeof(at.b) - STORE_PREFIX_BYTES) {
        return ERR_INVAL;
    }
    key_bytes(&at, s->prefix, STORE_PREFIX_BYTES);
    TRY(scan_open(sc, s, &at));
    if (from.n > 0 && from.p[0] >= STORE_SHADOW) {
        key_bytes(&at, from.p, from.n);
    } else {
        key_u8(&at, STORE_SHADOW);
    }
    return scan_seek(sc, &at, out_key, out_value);
}

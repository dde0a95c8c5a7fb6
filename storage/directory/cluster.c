#include "storage/directory/cluster.h"

#include "proto/base/scope.h"
#include "storage/mailbox/pb.h"

#define GROWTH_ARENA_BYTES ((size_t)1 << 20)

bool dir_replicas_valid(size_t n)
{
    return n % 2 == 1 && n <= DIR_REPLICAS_MAX;
}

static enum err message_put(const struct store *s, const struct key *k, const ProtobufCMessage *m)
{
    uint8_t *p;
    TRY(kv_reserve(s->t, key_slice(k), protobuf_c_message_get_packed_size(m), &p));
    protobuf_c_message_pack(m, p);
    return OK;
}

/* --- settings --- */

enum err dir_cluster_unpack(struct slice value, struct arena *a, struct dir_cluster *out)
{
    ProtobufCMessage *m;
    *out = (struct dir_cluster){.level = LEVEL_FIRST, .replicas = DIR_REPLICAS_MAX};
    if (value.n == 0) {
        return OK;
    }
    TRY(pb_unpack_stored(&pb__cluster_row__descriptor, value, a, &m));
    const Pb__ClusterRow *row = (const Pb__ClusterRow *)(const void *)m;
    if (row->level != 0) {
        out->level = row->level;
    }
    if (row->replicas != 0) {
        out->replicas = row->replicas;
    }
    out->directory_replicas = row->directory_replicas;
    out->balance_stopped = row->balance_stopped;
    out->restoring = row->restoring;
    out->failover = row->failover;
    out->reach_ms = row->reach_ms;
    out->lag_max_ms = row->lag_max_ms;
    if (!dir_replicas_valid(out->replicas) || out->directory_replicas > DIR_DIRECTORY_REPLICAS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->shards = row->shards;
    out->first_shards = row->first_shards;
    return dir_growth_unpack(pb_slice(row->growth), row->shards, a, &out->growth);
}

enum err dir_cluster_get(const struct store *s, struct arena *a, struct dir_cluster *out)
{
    struct key k;
    struct slice value = slice_str("");
    dir_key(&k, s, DIRECTORY_CLUSTER);
    TRY(store_optional(store_get(s, &k, &value)));
    return dir_cluster_unpack(value, a, out);
}

enum err dir_cluster_put(const struct store *s, const struct dir_cluster *c)
{
    struct key k;
    Pb__ClusterRow row = PB__CLUSTER_ROW__INIT;
    row.level = c->level;
    row.replicas = c->replicas;
    row.directory_replicas = c->directory_replicas;
    row.balance_stopped = c->balance_stopped;
    row.restoring = c->restoring;
    row.failover = c->failover;
    row.reach_ms = c->reach_ms;
    row.lag_max_ms = c->lag_max_ms;
    row.shards = c->shards;
    row.first_shards = c->first_shards;
    struct slice growth;
    SCOPED_ARENA(arena, GROWTH_ARENA_BYTES);
    TRY(dir_growth_pack(&c->growth, c->shards, &arena, &growth));
    row.growth = pb_bytes(growth);
    dir_key(&k, s, DIRECTORY_CLUSTER);
    return message_put(s, &k, &row.base);
}

/* --- pinned shards --- */

static void pin_key(struct key *k, const struct store *s, struct shard_id shard)
{
    dir_key(k, s, DIRECTORY_PINS);
    key_u32(k, shard.v);
}

enum err dir_pin_unpack(struct shard_id shard, struct slice value, struct arena *a, Pb__ShardRow **out)
{
    ProtobufCMessage *m;
    TRY(pb_unpack_stored(&pb__shard_row__descriptor, value, a, &m));
    *out = (Pb__ShardRow *)(void *)m;
    if ((*out)->shard != shard.v || (*out)->n_nodes > DIR_REPLICAS_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err dir_pin_get(const struct store *s, struct arena *a, struct shard_id shard, Pb__ShardRow **out)
{
    struct key k;
    struct slice value;
    pin_key(&k, s, shard);
    TRY(store_get(s, &k, &value));
    return dir_pin_unpack(shard, value, a, out);
}

enum err dir_pin_put(const struct store *s, const Pb__ShardRow *row)
{
    struct key k;
    pin_key(&k, s, (struct shard_id){row->shard});
    return message_put(s, &k, &row->base);
}

enum err dir_pin_del(const struct store *s, struct shard_id shard)
{
    struct key k;
    pin_key(&k, s, shard);
    return store_del_any(s, &k);
}

/* The room doubles whenever the number of rows is a power of two. */
static enum err pins_make_room(struct arena *a, struct dir_pins *pins)
{
    if ((pins->n & (pins->n - 1)) != 0) {
        return OK;
    }
    Pb__ShardRow **rows = arena_calloc(a, 2 * pins->n + 1, sizeof(*rows));
    TRY_ALLOC(rows);
    for (size_t i = 0; i < pins->n; i++) {
        rows[i] = pins->rows[i];
    }
    pins->rows = rows;
    return OK;
}

static enum err pins_load(struct scan *sc, struct arena *a, struct dir_pins *out)
{
    struct slice rest;
    struct slice value;
    enum err e;
    while ((e = scan_next(sc, &rest, &value)) == OK) {
        if (rest.n != 4 || out->n > SHARDS_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(pins_make_room(a, out));
        TRY(dir_pin_unpack((struct shard_id){get_be32(rest.p)}, value, a, &out->rows[out->n]));
        out->n++;
    }
    return store_optional(e);
}

enum err dir_pins_get(const struct store *s, struct arena *a, struct dir_pins *out)
{
    struct key k;
    out->n = 0;
    out->rows = NULL;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&k, s, DIRECTORY_PINS);
    TRY(scan_open(&sc, s, &k));
    return pins_load(&sc, a, out);
}

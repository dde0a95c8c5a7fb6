#include "storage/directory/counts.h"

#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "storage/directory/directory.h"

/* The row 'c': le32 version, le32 shards, le64 next account. In the first version an le32 for each shard follows. */
#define VERSION_ONE_ROW 1
#define VERSION_IN_ROWS 2
#define HEAD_BYTES 16

enum err dir_counts_get(const struct store *s, uint32_t level, struct dir_counts *out)
{
    struct key k;
    struct slice v;
    *out = (struct dir_counts){.next_account = 1, .wants_rows = level >= LEVEL_GROWTH};
    dir_key(&k, s, DIRECTORY_CONFIG);
    enum err e = store_get(s, &k, &v);
    if (e != OK) {
        return store_optional(e);
    }
    if (v.n < HEAD_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->in_rows = get_le32(v.p) == VERSION_IN_ROWS;
    out->shards = get_le32(v.p + 4);
    out->next_account = get_le64(v.p + 8);
    if (out->in_rows) {
        if (v.n != HEAD_BYTES || out->shards > SHARDS_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        return OK;
    }
    if (get_le32(v.p) != VERSION_ONE_ROW || out->shards > SHARDS_FIRST_MAX ||
        v.n != HEAD_BYTES + (size_t)out->shards * 4) {
        return ERR_HERE(ERR_CORRUPT);
    }
    for (uint32_t i = 1; i <= out->shards; i++) {
        out->in_one_row[i] = get_le32(v.p + HEAD_BYTES + (size_t)(i - 1) * 4);
    }
    return OK;
}

enum err dir_counts_put(const struct store *s, const struct dir_counts *c)
{
    const uint32_t inside = c->in_rows ? 0 : c->shards;
    struct key k;
    uint8_t *p;
    dir_key(&k, s, DIRECTORY_CONFIG);
    TRY(kv_reserve(s->t, key_slice(&k), HEAD_BYTES + (size_t)inside * 4, &p));
    put_le32(p, c->in_rows ? VERSION_IN_ROWS : VERSION_ONE_ROW);
    put_le32(p + 4, c->shards);
    put_le64(p + 8, c->next_account);
    for (uint32_t i = 1; i <= inside; i++) {
        put_le32(p + HEAD_BYTES + (size_t)(i - 1) * 4, c->in_one_row[i]);
    }
    return OK;
}

/* --- a shard's own rows --- */

static void count_key(struct key *k, const struct store *s, uint32_t shard)
{
    dir_key(k, s, DIRECTORY_COUNTS);
    key_u32(k, shard);
}

static void order_key(struct key *k, const struct store *s, uint32_t count, uint32_t shard)
{
    dir_key(k, s, DIRECTORY_BY_COUNT);
    key_u32(k, count);
    key_u32(k, shard);
}

static enum err rows_put(const struct store *s, uint32_t shard, uint32_t count)
{
    struct key k;
    uint8_t v[4];
    put_le32(v, count);
    count_key(&k, s, shard);
    TRY(store_put_row(s, &k, v, sizeof(v)));
    order_key(&k, s, count, shard);
    return store_put(s, &k, slice_str(""));
}

/* Shards up to this one are counted from now on, in the form that the entry's level wants. */
static enum err count_up_to(const struct store *s, struct dir_counts *c, uint32_t shards)
{
    if (c->wants_rows && !c->in_rows) {
        for (uint32_t i = 1; i <= c->shards; i++) {
            TRY(rows_put(s, i, c->in_one_row[i]));
        }
        c->in_rows = true;
    }
    ASSERT(shards <= SHARDS_FIRST_MAX || (c->in_rows && shards <= SHARDS_MAX));
    for (; c->shards < shards; c->shards++) {
        if (c->in_rows) {
            TRY(rows_put(s, c->shards + 1, 0));
        }
    }
    return OK;
}

enum err dir_counts_of(const struct store *s, const struct dir_counts *c, struct shard_id shard, uint32_t *out)
{
    struct key k;
    uint8_t v[4];
    if (shard.v == 0 || shard.v > c->shards) {
        *out = 0;
    } else if (!c->in_rows) {
        *out = c->in_one_row[shard.v];
    } else {
        count_key(&k, s, shard.v);
        TRY(store_required(store_get_row(s, &k, v, sizeof(v))));
        *out = get_le32(v);
    }
    return OK;
}

static enum err count_change(const struct store *s, struct dir_counts *c, struct shard_id shard, uint32_t from,
                             uint32_t to)
{
    struct key k;
    TRY(count_up_to(s, c, shard.v));
    if (!c->in_rows) {
        c->in_one_row[shard.v] = to;
        return OK;
    }
    order_key(&k, s, from, shard.v);
    TRY(store_del_must(s, &k));
    return rows_put(s, shard.v, to);
}

enum err dir_counts_inc(const struct store *s, struct dir_counts *c, struct shard_id shard)
{
    uint32_t count;
    TRY(dir_counts_of(s, c, shard, &count));
    return count_change(s, c, shard, count, count + 1);
}

enum err dir_counts_dec(const struct store *s, struct dir_counts *c, struct shard_id shard)
{
    uint32_t count;
    TRY(dir_counts_of(s, c, shard, &count));
    if (count == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return count_change(s, c, shard, count, count - 1);
}

/* --- the shard with the fewest --- */

/* Goes on where the last search has ended: the shards before that are no choice, and counts have only risen since. */
static enum err search_rows(const struct store *s, struct dir_counts *c, uint32_t shards, const struct dir_growth *g,
                            struct shard_id *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&k, s, DIRECTORY_BY_COUNT);
    TRY(scan_open(&sc, s, &k));
    key_u64(&k, c->searched);
    TRY(scan_seek(&sc, &k, &rest, &value));
    while (rest.n == 8) {
        const struct shard_id shard = {get_be32(rest.p + 4)};
        if (shard.v >= 1 && shard.v <= shards && (c->all_large || !dir_growth_is_large(g, shard))) {
            c->searched = get_be64(rest.p);
            *out = shard;
            return OK;
        }
        TRY(scan_next(&sc, &rest, &value));
    }
    return ERR_HERE(ERR_CORRUPT);
}

enum err dir_counts_fewest(const struct store *s, struct dir_counts *c, uint32_t shards, const struct dir_growth *g,
                           struct shard_id *out)
{
    if (!c->in_rows && !c->wants_rows) {
        out->v = 1;
        for (uint32_t i = 2; i <= shards; i++) {
            if (c->in_one_row[i] < c->in_one_row[out->v]) {
                out->v = i;
            }
        }
        return OK;
    }
    TRY(count_up_to(s, c, shards));
    enum err e = search_rows(s, c, shards, g, out);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    c->all_large = true;
    return store_required(search_rows(s, c, shards, g, out));
}

/* --- checking --- */

static enum err rows_count(const struct store *s, enum directory_table table, uint32_t *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    dir_key(&k, s, table);
    TRY(scan_open(&sc, s, &k));
    enum err e;
    for (*out = 0; (e = scan_next(&sc, &rest, &value)) == OK;) {
        (*out)++;
    }
    return store_optional(e);
}

/* ERR_CORRUPT: they do not. */
static enum err rows_agree(const struct store *s, const struct dir_counts *c, const uint32_t *names)
{
    const uint32_t with_rows = c->in_rows ? c->shards : 0;
    uint32_t n;
    for (struct shard_id shard = {1}; shard.v <= SHARDS_MAX; shard.v++) {
        TRY(dir_counts_of(s, c, shard, &n));
        if (n != names[shard.v]) {
            return ERR_HERE(ERR_CORRUPT);
        }
        if (shard.v <= with_rows) {
            struct key k;
            struct slice value;
            order_key(&k, s, n, shard.v);
            TRY(store_required(store_get(s, &k, &value)));
        }
    }
    uint32_t ordered;
    TRY(rows_count(s, DIRECTORY_COUNTS, &n));
    TRY(rows_count(s, DIRECTORY_BY_COUNT, &ordered));
    if (n != with_rows || ordered != with_rows) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err dir_counts_agree(const struct store *s, const struct dir_counts *c, const uint32_t *names, bool *out)
{
    enum err e = rows_agree(s, c, names);
    *out = e == OK;
    if (e == ERR_CORRUPT) {
        return OK;
    }
    return e;
}

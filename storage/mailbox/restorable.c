#include "storage/mailbox/restorable.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "storage/mailbox/name.h"
#include "storage/mailbox/secret.h"

#define TIME_BYTES 8
#define HASH_BYTES 8

static void removed_key(struct key *k, const struct store *s, struct account_id a)
{
    key_shard(k, s, SHARD_REMOVED);
    key_u64(k, a.v);
}

void restorable_time_key(struct key *k, const struct store *s, const struct restorable *r)
{
    key_shard(k, s, SHARD_REMOVED_TIMES);
    key_u64(k, r->removed_ms);
    key_u64(k, r->account.v);
}

/* step: scan_next for the oldest, scan_prev for the newest. ERR_NOTFOUND. */
static enum err times_end(const struct store *s, enum err (*step)(struct scan *, struct slice *, struct slice *),
                          struct restorable *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&k, s, SHARD_REMOVED_TIMES);
    TRY(scan_open(&sc, s, &k));
    TRY(step(&sc, &rest, &value));
    if (rest.n != 16) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct restorable){.account = {get_be64(rest.p + 8)}, .removed_ms = get_be64(rest.p)};
    return OK;
}

/* --- the index of names --- */

static void index_key(struct key *k, const struct store *s, uint64_t hash, struct account_id a)
{
    key_shard(k, s, SHARD_REMOVED_NAMES);
    key_u64(k, hash);
    key_u64(k, a.v);
}

static uint64_t folded_hash(struct slice name)
{
    return hash_stable(name.p, name.n) | 1; /* 0 stands for none */
}

static enum err account_name_hash(const struct store *s, struct account_id a, uint64_t *out)
{
    struct secret secret;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(store_required(secret_get(s, a, &secret)));
    struct slice folded = secret.name;
    const enum err e = name_casefold(&arena, secret.name, &folded);
    if (e != ERR_INVAL) {
        TRY(e);
    }
    *out = folded_hash(folded);
    return OK;
}

/* An empty value gives 0. ERR_NOTFOUND. */
static enum err number_get(const struct store *s, const struct key *k, uint64_t *out)
{
    struct slice value;
    TRY(store_get(s, k, &value));
    if (value.n != 0 && value.n != sizeof(*out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = value.n == 0 ? 0 : get_le64(value.p);
    return OK;
}

/* The index has all accounts that were removed after this time. ERR_NOTFOUND: it has not begun. */
static enum err index_since(const struct store *s, uint64_t *out_ms)
{
    struct key k;
    key_shard(&k, s, SHARD_REMOVED_NAMES);
    return number_get(s, &k, out_ms);
}

static enum err index_begin(const struct store *s)
{
    struct key k;
    struct restorable newest = {.removed_ms = 0};
    uint8_t since[TIME_BYTES];
    TRY(store_optional(times_end(s, scan_prev, &newest)));
    put_le64(since, newest.removed_ms);
    key_shard(&k, s, SHARD_REMOVED_NAMES);
    return store_put(s, &k, slice_make(since, sizeof(since)));
}

/* Leaves out_hash untouched if the index has not begun, and cannot at this level. */
static enum err index_put(const struct store *s, struct account_id a, uint8_t level, uint64_t *out_hash)
{
    struct key k;
    uint64_t since_ms;
    enum err e = index_since(s, &since_ms);
    if (e == ERR_NOTFOUND && level >= LEVEL_REMOVED_NAMES) {
        e = index_begin(s);
    }
    if (e != OK) {
        return store_optional(e);
    }
    TRY(account_name_hash(s, a, out_hash));
    index_key(&k, s, *out_hash, a);
    return store_put(s, &k, slice_str(""));
}

/* After the row of its time is deleted. */
static enum err index_del(const struct store *s, uint64_t hash, struct account_id a)
{
    struct key k;
    struct restorable oldest;
    index_key(&k, s, hash, a);
    TRY(store_del_any(s, &k));
    const enum err e = restorable_oldest(s, &oldest);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    key_shard(&k, s, SHARD_REMOVED_NAMES);
    return store_del_any(s, &k);
}

enum err restorable_seek_named(const struct store *s, struct slice name, struct account_id from, struct restorable *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    struct restorable oldest;
    uint64_t since_ms = UINT64_MAX;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(restorable_oldest(s, &oldest));
    TRY(store_optional(index_since(s, &since_ms)));
    if (oldest.removed_ms <= since_ms) {
        return restorable_seek(s, from, out);
    }
    key_shard(&k, s, SHARD_REMOVED_NAMES);
    key_u64(&k, folded_hash(name));
    TRY(scan_open(&sc, s, &k));
    key_u64(&k, from.v);
    TRY(scan_seek(&sc, &k, &rest, &value));
    if (rest.n != 8) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return store_required(restorable_get(s, (struct account_id){get_be64(rest.p)}, out));
}

enum err restorable_index_verify(const struct store *s, const struct restorable *r, uint64_t *out_hash)
{
    struct key k;
    struct slice value;
    uint64_t since_ms = UINT64_MAX;
    uint64_t stored;
    uint64_t hash = 0;
    TRY(store_optional(index_since(s, &since_ms)));
    restorable_time_key(&k, s, r);
    TRY(number_get(s, &k, &stored));
    if (stored != 0 || r->removed_ms > since_ms) {
        TRY(account_name_hash(s, r->account, &hash));
        index_key(&k, s, hash, r->account);
        TRY(store_get(s, &k, &value));
    }
    if (stored != hash || (hash != 0 && since_ms == UINT64_MAX)) {
        return ERR_NOTFOUND;
    }
    *out_hash = hash;
    return OK;
}

/* --- the accounts --- */

enum err restorable_put(const struct store *s, const struct restorable *r, struct slice directory, uint8_t level)
{
    struct key k;
    uint8_t when[TIME_BYTES];
    uint8_t indexed[HASH_BYTES];
    uint64_t hash = 0;
    SCOPED_BUF(value, TIME_BYTES + RESTORABLE_DIRECTORY_BYTES_MAX);
    put_le64(when, r->removed_ms);
    TRY(buf_append(&value, when, sizeof(when)));
    TRY(buf_append_slice(&value, directory));
    removed_key(&k, s, r->account);
    TRY(store_put_long(s, &k, buf_slice(&value)));
    TRY(index_put(s, r->account, level, &hash));
    put_le64(indexed, hash);
    restorable_time_key(&k, s, r);
    return store_put(s, &k, slice_make(indexed, hash != 0 ? sizeof(indexed) : 0));
}

enum err restorable_seek(const struct store *s, struct account_id from, struct restorable *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&k, s, SHARD_REMOVED);
    TRY(scan_open(&sc, s, &k));
    removed_key(&k, s, from);
    TRY(scan_seek(&sc, &k, &rest, &value));
    if (rest.n != 10 || get_be16(rest.p + 8) != 0 || value.n < TIME_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct restorable){.account = {get_be64(rest.p)}, .removed_ms = get_le64(value.p)};
    return OK;
}

enum err restorable_get(const struct store *s, struct account_id a, struct restorable *out)
{
    struct restorable next;
    TRY(restorable_seek(s, a, &next));
    if (next.account.v != a.v) {
        return ERR_NOTFOUND;
    }
    *out = next;
    return OK;
}

enum err restorable_oldest(const struct store *s, struct restorable *out)
{
    return times_end(s, scan_next, out);
}

enum err restorable_directory(const struct store *s, struct account_id a, struct buf *out)
{
    struct key k;
    SCOPED_BUF(value, SIZE_MAX / 2);
    removed_key(&k, s, a);
    TRY(store_get_long(s, &k, &value));
    return buf_append_slice(out, slice_sub(buf_slice(&value), TIME_BYTES, value.len));
}

enum err restorable_del(const struct store *s, struct account_id a)
{
    struct key k;
    struct restorable r;
    uint64_t hash;
    TRY(store_required(restorable_get(s, a, &r)));
    restorable_time_key(&k, s, &r);
    TRY(store_required(number_get(s, &k, &hash)));
    TRY(store_del_must(s, &k));
    TRY(index_del(s, hash, a));
    removed_key(&k, s, a);
    return store_del_long(s, &k);
}

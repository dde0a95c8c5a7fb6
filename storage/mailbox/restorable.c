#include "storage/mailbox/restorable.h"

#include "proto/base/scope.h"

#define TIME_BYTES 8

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

enum err restorable_put(const struct store *s, const struct restorable *r, struct slice directory)
{
    struct key k;
    uint8_t when[TIME_BYTES];
    SCOPED_BUF(value, TIME_BYTES + RESTORABLE_DIRECTORY_BYTES_MAX);
    put_le64(when, r->removed_ms);
    TRY(buf_append(&value, when, sizeof(when)));
    TRY(buf_append_slice(&value, directory));
    removed_key(&k, s, r->account);
    TRY(store_put_long(s, &k, buf_slice(&value)));
    restorable_time_key(&k, s, r);
    return store_put(s, &k, slice_str(""));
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
        return ERR_CORRUPT;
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
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&k, s, SHARD_REMOVED_TIMES);
    TRY(scan_open(&sc, s, &k));
    TRY(scan_next(&sc, &rest, &value));
    if (rest.n != 16) {
        return ERR_CORRUPT;
    }
    *out = (struct restorable){.account = {get_be64(rest.p + 8)}, .removed_ms = get_be64(rest.p)};
    return OK;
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
    TRY(store_required(restorable_get(s, a, &r)));
    restorable_time_key(&k, s, &r);
    TRY(store_del_must(s, &k));
    removed_key(&k, s, a);
    return store_del_long(s, &k);
}

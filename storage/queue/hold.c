#include "storage/queue/hold.h"

#include "proto/base/scope.h"

static void index_key(struct key *k, const struct store *s, uint64_t account)
{
    key_shard(k, s, SHARD_HOLDS);
    key_u64(k, account);
}

static void saved_hold_key(struct key *k, const struct store *s, struct account_id a)
{
    key_account(k, s, a, ACCOUNT_HOLD);
    key_u8(k, HOLD_SAVED_SUFFIX);
}

static enum err hold_row_get(const struct store *s, const struct key *k, struct hold *out)
{
    struct slice value;
    enum err e = store_get(s, k, &value);
    if (e == ERR_NOTFOUND) {
        *out = (struct hold){.on = false};
        return OK;
    }
    TRY(e);
    if (value.n < 8 || value.n > 8 + QUEUE_REPLY_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct hold){.on = true, .since_ms = get_le64(value.p), .reason_bytes = value.n - 8};
    memcpy(out->reason, value.p + 8, value.n - 8);
    return OK;
}

static enum err hold_row_put(const struct store *s, const struct key *k, uint64_t since_ms, struct slice reason)
{
    uint8_t value[8 + QUEUE_REPLY_BYTES_MAX];
    ASSERT(reason.n <= QUEUE_REPLY_BYTES_MAX);
    put_le64(value, since_ms);
    memcpy(value + 8, reason.p, reason.n);
    return store_put_row(s, k, value, 8 + reason.n);
}

const struct phrase *hold_phrase(const struct hold *h)
{
    return phrase_of_stored(slice_make(h->reason, h->reason_bytes), h->reason);
}

enum err hold_get(const struct store *s, struct account_id a, struct hold *out)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_HOLD);
    return hold_row_get(s, &k, out);
}

enum err hold_get_switch(const struct store *s, struct hold *out)
{
    return hold_get(s, (struct account_id){0}, out);
}

enum err hold_next(const struct store *s, uint64_t from, struct account_id *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_shard(&k, s, SHARD_HOLDS);
    TRY(scan_open(&sc, s, &k));
    index_key(&k, s, from);
    TRY(scan_seek(&sc, &k, &rest, &value));
    if (rest.n != 8) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->v = get_be64(rest.p);
    return OK;
}

enum err hold_put(const struct store *s, struct account_id a, uint64_t since_ms, struct slice reason)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_HOLD);
    TRY(hold_row_put(s, &k, since_ms, reason));
    index_key(&k, s, a.v);
    return store_put(s, &k, slice_make(NULL, 0));
}

enum err hold_del(const struct store *s, struct account_id a)
{
    struct key k;
    key_account(&k, s, a, ACCOUNT_HOLD);
    TRY(store_del_any(s, &k));
    index_key(&k, s, a.v);
    return store_del_any(s, &k);
}

enum err hold_save(const struct store *s, struct account_id a)
{
    struct key k;
    struct hold hold;
    TRY(hold_get(s, a, &hold));
    if (!hold.on) {
        return OK;
    }
    saved_hold_key(&k, s, a);
    TRY(hold_row_put(s, &k, hold.since_ms, slice_make(hold.reason, hold.reason_bytes)));
    return hold_del(s, a);
}

enum err hold_resume(const struct store *s, struct account_id a)
{
    struct key k;
    struct hold hold;
    saved_hold_key(&k, s, a);
    TRY(hold_row_get(s, &k, &hold));
    if (!hold.on) {
        return OK;
    }
    TRY(store_del_must(s, &k));
    return hold_put(s, a, hold.since_ms, slice_make(hold.reason, hold.reason_bytes));
}

enum err hold_del_saved(const struct store *s, struct account_id a)
{
    struct key k;
    saved_hold_key(&k, s, a);
    return store_del_any(s, &k);
}

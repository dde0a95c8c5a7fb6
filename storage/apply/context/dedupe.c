#include "storage/apply/context/dedupe.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"

static uint32_t bucket_of(uint64_t ms)
{
    uint64_t b = ms / DEDUPE_BUCKET_MS + 1; /* 0 means none */
    return b > UINT32_MAX ? UINT32_MAX : (uint32_t)b;
}

/* The first bucket that can hold a record younger than dedupe_ms. */
static uint32_t oldest_bucket(uint64_t entry_ms, uint64_t dedupe_ms)
{
    return entry_ms > dedupe_ms ? bucket_of(entry_ms - dedupe_ms) : 1;
}

static void record_key(struct key *k, const struct store *s, struct account_id a, uint32_t bucket,
                       const struct u128 *request_id)
{
    key_account(k, s, a, ACCOUNT_DEDUPE);
    key_u32(k, bucket);
    key_bytes(k, request_id->b, sizeof(request_id->b));
}

enum err dedupe_find(const struct store *s, struct account_id a, const struct account_row *row, uint64_t entry_ms,
                     uint64_t dedupe_ms, const struct u128 *request_id, struct buf *result, bool *out_found)
{
    uint32_t first = oldest_bucket(entry_ms, dedupe_ms);
    uint32_t now = bucket_of(entry_ms);
    uint32_t last = now > UINT32_MAX - DEDUPE_BUCKETS_AHEAD ? UINT32_MAX : now + DEDUPE_BUCKETS_AHEAD;
    *out_found = false;
    first = u32_max(first, row->dedupe_from);
    last = u32_min(last, row->dedupe_to);
    for (uint32_t bucket = last; bucket >= first && bucket > 0; bucket--) {
        struct key k;
        record_key(&k, s, a, bucket, request_id);
        enum err e = store_get_long(s, &k, result);
        if (e != ERR_NOTFOUND) {
            *out_found = e == OK;
            return e;
        }
    }
    return OK;
}

/* The first bucket with records, from this one on. ERR_NOTFOUND. */
static enum err bucket_seek(const struct store *s, struct account_id a, uint32_t *io_bucket)
{
    struct key at;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&at, s, a, ACCOUNT_DEDUPE);
    TRY(scan_open(&sc, s, &at));
    key_u32(&at, *io_bucket);
    TRY(scan_seek(&sc, &at, &rest, &value));
    if (rest.n < 4) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *io_bucket = get_be32(rest.p);
    return OK;
}

enum err dedupe_find_any(const struct store *s, struct account_id a, const struct u128 *request_id, struct buf *result)
{
    for (uint32_t bucket = 1; bucket != 0; bucket++) {
        struct key k;
        TRY(bucket_seek(s, a, &bucket));
        record_key(&k, s, a, bucket, request_id);
        enum err e = store_get_long(s, &k, result);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    return ERR_NOTFOUND;
}

enum err dedupe_put(const struct store *s, struct account_id a, struct account_row *row, uint64_t entry_ms,
                    const struct u128 *request_id, struct slice value)
{
    struct key k;
    uint32_t bucket = bucket_of(entry_ms);
    record_key(&k, s, a, bucket, request_id);
    TRY(store_put_long(s, &k, value));
    if (row->dedupe_to == 0 || bucket < row->dedupe_from) {
        row->dedupe_from = bucket;
    }
    if (bucket > row->dedupe_to) {
        row->dedupe_to = bucket;
    }
    return OK;
}

bool dedupe_expiry_due(const struct account_row *row, uint64_t entry_ms, uint64_t dedupe_ms)
{
    return row->dedupe_to != 0 && row->dedupe_from < oldest_bucket(entry_ms, dedupe_ms);
}

/* Brings the account's row up to date with the records that are left. */
static enum err dedupe_settle(const struct store *s, const struct key *table, struct account_row *row)
{
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, table));
    enum err e = scan_next(&sc, &rest, &value);
    if (e == ERR_NOTFOUND) {
        row->dedupe_from = 0;
        row->dedupe_to = 0;
        return OK;
    }
    TRY(e);
    if (rest.n < 4) {
        return ERR_HERE(ERR_CORRUPT);
    }
    row->dedupe_from = get_be32(rest.p);
    return OK;
}

enum err dedupe_bounds_find(const struct store *s, struct account_id a, struct account_row *row)
{
    struct key table;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&table, s, a, ACCOUNT_DEDUPE);
    TRY(scan_open(&sc, s, &table));
    enum err e = scan_prev(&sc, &rest, &value);
    TRY(store_optional(e));
    if (e == OK && rest.n >= 4) {
        row->dedupe_to = get_be32(rest.p);
    }
    return dedupe_settle(s, &table, row);
}

static enum err drop_old(const struct store *s, const struct key *table, uint32_t oldest, uint32_t max)
{
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    TRY(scan_open(&sc, s, table));
    for (uint32_t i = 0; i < max; i++) {
        struct slice rest;
        struct slice value;
        enum err e = scan_next(&sc, &rest, &value);
        if (e != OK) {
            return store_optional(e);
        }
        if (rest.n < 4) {
            return ERR_HERE(ERR_CORRUPT);
        }
        if (get_be32(rest.p) >= oldest) {
            return OK;
        }
        TRY(scan_del(&sc));
    }
    return OK;
}

enum err dedupe_expire(const struct store *s, struct account_id a, struct account_row *row, uint64_t entry_ms,
                       uint64_t dedupe_ms, uint32_t max)
{
    struct key table;
    if (!dedupe_expiry_due(row, entry_ms, dedupe_ms)) {
        return OK;
    }
    key_account(&table, s, a, ACCOUNT_DEDUPE);
    TRY(drop_old(s, &table, oldest_bucket(entry_ms, dedupe_ms), max));
    return dedupe_settle(s, &table, row);
}

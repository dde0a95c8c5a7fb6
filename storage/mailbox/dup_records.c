#include "storage/mailbox/dup_records.h"

#include "proto/base/scope.h"

/* Counters that are passed over when a duplicate record has to make room. Scripts use one. */
#define COUNTERS_SPARED_MAX 8

/* A row of the index. */
struct dup_record_end {
    uint64_t expires_ms;
    uint8_t key[OUTCOME_KEY_BYTES];
    bool counts;
};

static void dup_record_key(struct key *k, const struct store *s, struct account_id a, const uint8_t *key)
{
    key_account(k, s, a, ACCOUNT_DUP_RECORDS);
    key_bytes(k, key, OUTCOME_KEY_BYTES);
}

void dup_record_time_key(struct key *k, const struct store *s, struct account_id a, const uint8_t *key,
                         uint64_t expires_ms)
{
    key_account(k, s, a, ACCOUNT_DUP_RECORD_TIMES);
    key_u64(k, expires_ms);
    key_bytes(k, key, OUTCOME_KEY_BYTES);
}

enum err dup_records_total(const struct store *s, struct account_id a, uint32_t *out)
{
    struct key k;
    uint8_t total[4] = {0};
    key_account(&k, s, a, ACCOUNT_DUP_RECORDS);
    TRY(store_optional(store_get_row(s, &k, total, sizeof(total))));
    *out = get_le32(total);
    return OK;
}

static enum err dup_records_total_put(const struct store *s, struct account_id a, uint32_t n)
{
    struct key k;
    uint8_t total[4];
    key_account(&k, s, a, ACCOUNT_DUP_RECORDS);
    if (n == 0) {
        return store_del_any(s, &k);
    }
    put_le32(total, n);
    return store_put_row(s, &k, total, sizeof(total));
}

enum err dup_record_get(const struct store *s, struct account_id a, const uint8_t *key, uint64_t now_ms,
                        struct dup_record_row *out)
{
    struct key k;
    struct dup_record_row row = {0};
    dup_record_key(&k, s, a, key);
    TRY(store_optional(store_get_row(s, &k, &row, sizeof(row))));
    if (row.expires_ms <= now_ms) {
        row = (struct dup_record_row){0};
    }
    *out = row;
    return OK;
}

/* The duplicate record that ends first, after at most `spared` counters. ERR_NOTFOUND: there is none. */
static enum err dup_record_first(const struct store *s, struct account_id a, size_t spared, struct dup_record_end *out)
{
    struct key prefix;
    struct dup_record_end found = {.counts = true};
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    key_account(&prefix, s, a, ACCOUNT_DUP_RECORD_TIMES);
    TRY(scan_open(&sc, s, &prefix));
    for (size_t i = 0; i <= spared && found.counts; i++) {
        struct slice rest;
        struct slice value;
        TRY(scan_next(&sc, &rest, &value));
        if (rest.n != DUP_RECORD_TIME_KEY_BYTES || value.n != 1) {
            return ERR_HERE(ERR_CORRUPT);
        }
        found.expires_ms = get_be64(rest.p);
        found.counts = value.p[0] != 0;
        memcpy(found.key, rest.p + 8, sizeof(found.key));
    }
    *out = found;
    return OK;
}

/* Leaves the total to the caller. */
static enum err dup_record_delete(const struct store *s, struct account_id a, const struct dup_record_end *dup_record)
{
    struct key k;
    dup_record_time_key(&k, s, a, dup_record->key, dup_record->expires_ms);
    TRY(store_del_must(s, &k));
    dup_record_key(&k, s, a, dup_record->key);
    return store_del_must(s, &k);
}

static enum err dup_records_make_room(const struct store *s, struct account_id a)
{
    uint32_t total;
    struct dup_record_end first;
    TRY(dup_records_total(s, a, &total));
    if (total < DUP_RECORDS_MAX) {
        return dup_records_total_put(s, a, total + 1);
    }
    TRY(store_required(dup_record_first(s, a, COUNTERS_SPARED_MAX, &first)));
    return dup_record_delete(s, a, &first);
}

enum err dup_record_put(const struct store *s, struct account_id a, const uint8_t *key,
                        const struct dup_record_row *row)
{
    struct key k;
    struct key by_time;
    struct dup_record_row old;
    uint8_t counts = row->counts != 0;
    dup_record_key(&k, s, a, key);
    enum err e = store_get_row(s, &k, &old, sizeof(old));
    TRY(store_optional(e));
    if (e == OK) {
        dup_record_time_key(&by_time, s, a, key, old.expires_ms);
        TRY(store_del_must(s, &by_time));
    } else {
        TRY(dup_records_make_room(s, a));
    }
    dup_record_time_key(&by_time, s, a, key, row->expires_ms);
    TRY(store_put_row(s, &by_time, &counts, sizeof(counts)));
    return store_put_row(s, &k, row, sizeof(*row));
}

enum err dup_records_first_end(const struct store *s, struct account_id a, uint64_t *out_ms)
{
    struct dup_record_end first = {.expires_ms = UINT64_MAX};
    TRY(store_optional(dup_record_first(s, a, 0, &first)));
    *out_ms = first.expires_ms;
    return OK;
}

enum err dup_records_expire(const struct store *s, struct account_id a, uint64_t now_ms, size_t max)
{
    uint32_t total;
    uint32_t dropped = 0;
    TRY(dup_records_total(s, a, &total));
    for (; dropped < max && dropped < total; dropped++) {
        struct dup_record_end first;
        TRY(store_required(dup_record_first(s, a, 0, &first)));
        if (first.expires_ms > now_ms) {
            break;
        }
        TRY(dup_record_delete(s, a, &first));
    }
    if (dropped == 0) {
        return OK;
    }
    return dup_records_total_put(s, a, total - dropped);
}

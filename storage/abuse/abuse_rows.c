#include "storage/abuse/abuse_rows.h"

#include "proto/base/scope.h"

#define EXPIRED_MAX (2 * ABUSE_BATCH_MAX) /* dropped by one entry */

/* The records of one kind while an entry changes them. */
struct work {
    const struct store *store;
    enum client_record_kind kind;
    struct abuse_head head;
    uint64_t now_ms;
};

void abuse_rows_key(struct key *k, const struct store *s, enum client_record_kind kind, enum abuse_table table)
{
    key_shard(k, s, SHARD_ABUSE);
    key_u8(k, (uint8_t)kind);
    key_u8(k, (uint8_t)table);
}

static void key_by_key(struct key *k, const struct store *s, enum client_record_kind kind, uint64_t key)
{
    abuse_rows_key(k, s, kind, ABUSE_TABLE_KEYS);
    key_u64(k, key);
}

static void key_by_time(struct key *k, const struct store *s, enum client_record_kind kind,
                        const struct stored_client_record *record)
{
    abuse_rows_key(k, s, kind, ABUSE_TABLE_TIMES);
    key_u64(k, record->at_ms);
    key_u64(k, record->key);
}

enum err abuse_rows_head(const struct store *s, enum client_record_kind kind, struct abuse_head *out)
{
    struct key k;
    struct abuse_head head = {0};
    abuse_rows_key(&k, s, kind, ABUSE_TABLE_HEAD);
    TRY(store_optional(store_get_row(s, &k, &head, sizeof(head))));
    *out = head;
    return OK;
}

enum err abuse_rows_decode(struct slice rest, struct slice value, struct stored_client_record *out)
{
    if (rest.n != 16 || value.n != 1 || value.p[0] > 1) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct stored_client_record){
        .at_ms = get_be64(rest.p), .key = get_be64(rest.p + 8), .withdrawn = value.p[0] == 1};
    return OK;
}

enum err abuse_rows_get(const struct store *s, enum client_record_kind kind, uint64_t key,
                        struct stored_client_record *out)
{
    struct key k;
    struct stored_client_record record = {.key = key};
    uint8_t withdrawn = 0;
    key_by_key(&k, s, kind, key);
    TRY(store_get_row(s, &k, &record.at_ms, sizeof(record.at_ms)));
    key_by_time(&k, s, kind, &record);
    TRY(store_required(store_get_row(s, &k, &withdrawn, sizeof(withdrawn))));
    record.withdrawn = withdrawn != 0;
    *out = record;
    return OK;
}

static enum err record_put(struct work *w, const struct stored_client_record *record)
{
    struct key k;
    const uint8_t withdrawn = record->withdrawn;
    key_by_key(&k, w->store, w->kind, record->key);
    TRY(store_put_row(w->store, &k, &record->at_ms, sizeof(record->at_ms)));
    key_by_time(&k, w->store, w->kind, record);
    w->head.records++;
    return store_put_row(w->store, &k, &withdrawn, sizeof(withdrawn));
}

static enum err record_drop(struct work *w, const struct stored_client_record *record)
{
    struct key k;
    key_by_key(&k, w->store, w->kind, record->key);
    TRY(store_del_must(w->store, &k));
    key_by_time(&k, w->store, w->kind, record);
    w->head.records--;
    return store_del_must(w->store, &k);
}

static bool record_expired(const struct work *w, const struct stored_client_record *record)
{
    return record->at_ms + client_record_lifetime_ms(w->kind) <= w->now_ms;
}

/* There is at least one record. */
static enum err oldest_get(const struct work *w, struct stored_client_record *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    abuse_rows_key(&prefix, w->store, w->kind, ABUSE_TABLE_TIMES);
    TRY(scan_open(&sc, w->store, &prefix));
    TRY(store_required(scan_next(&sc, &rest, &value)));
    return abuse_rows_decode(rest, value, out);
}

static enum err expired_drop(struct work *w)
{
    for (size_t i = 0; i < EXPIRED_MAX && w->head.records > 0; i++) {
        struct stored_client_record oldest;
        TRY(oldest_get(w, &oldest));
        if (!record_expired(w, &oldest)) {
            break;
        }
        TRY(record_drop(w, &oldest));
    }
    return OK;
}

static enum err record_add_new(struct work *w, const struct stored_client_record *record)
{
    if (w->head.records >= CLIENT_RECORDS_MAX) {
        struct stored_client_record oldest;
        if (w->kind == CLIENT_RECORD_ALLOWLIST) {
            return OK;
        }
        TRY(oldest_get(w, &oldest));
        TRY(record_drop(w, &oldest));
    }
    return record_put(w, record);
}

static enum err record_add(struct work *w, const struct stored_client_record *record)
{
    struct stored_client_record earlier;
    enum err e = abuse_rows_get(w->store, w->kind, record->key, &earlier);
    if (e == ERR_NOTFOUND) {
        return record_add_new(w, record);
    }
    TRY(e);
    if (w->kind == CLIENT_RECORD_GREYLIST && !record_expired(w, &earlier)) {
        return OK;
    }
    TRY(record_drop(w, &earlier));
    return record_put(w, record);
}

enum err abuse_rows_add(const struct store *s, enum client_record_kind kind, const struct stored_client_record *records,
                        size_t n, uint64_t now_ms)
{
    struct key k;
    struct work w = {.store = s, .kind = kind, .now_ms = now_ms};
    TRY(abuse_rows_head(s, kind, &w.head));
    TRY(expired_drop(&w));
    w.head.last_ms = u64_max(now_ms, w.head.last_ms + 1);
    for (size_t i = 0; i < n; i++) {
        const struct stored_client_record record = {
            .key = records[i].key, .at_ms = w.head.last_ms, .withdrawn = records[i].withdrawn};
        TRY(record_add(&w, &record));
    }
    abuse_rows_key(&k, s, kind, ABUSE_TABLE_HEAD);
    return store_put_row(s, &k, &w.head, sizeof(w.head));
}

#include "storage/mailbox/mail_counts.h"

#include "proto/base/calendar.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

enum counts_table {
    COUNTS_ROWS = 'c',  /* day(4) domain: first ms, mail in and mail out, as le64 */
    COUNTS_ROUND = 'r', /* one row: the current round, as le64 */
};

#define KEY_HEAD_BYTES 4
#define VALUE_BYTES 24

static void table_key(struct key *k, const struct store *s, enum counts_table table)
{
    key_shard(k, s, SHARD_MAIL_COUNTS);
    key_u8(k, (uint8_t)table);
}

static void count_key(struct key *k, uint64_t ms, struct slice domain)
{
    key_u32(k, (uint32_t)(ms / DAY_MS));
    key_bytes(k, domain.p, domain.n);
}

void mail_count_key(struct key *k, const Pb__MailCount *count)
{
    key_u64(k, count->round);
    count_key(k, count->first_ms, slice_str(count->domain));
}

static enum err round_get(const struct store *s, uint64_t *out)
{
    struct key k;
    uint8_t v[8] = {0};
    table_key(&k, s, COUNTS_ROUND);
    TRY(store_optional(store_get_row(s, &k, v, sizeof(v))));
    *out = get_le64(v);
    return OK;
}

enum err mail_counts_add(const struct store *s, struct slice user, enum mail_direction direction, uint64_t entry_ms)
{
    const struct slice domain = mail_address_split(user).domain;
    uint8_t v[VALUE_BYTES] = {0};
    uint8_t *count = v + (direction == MAIL_IN ? 8 : 16);
    struct key k;
    if (domain.n == 0 || domain.n > MAIL_COUNT_DOMAIN_BYTES_MAX) {
        return OK;
    }
    table_key(&k, s, COUNTS_ROWS);
    count_key(&k, entry_ms, domain);
    put_le64(v, entry_ms);
    TRY(store_optional(store_get_row(s, &k, v, sizeof(v))));
    put_le64(count, get_le64(count) + 1);
    return store_put_row(s, &k, v, sizeof(v));
}

/* Rounds follow the time, so that a restored shard does not repeat the numbers of rounds that it has lost. But
 * counts that are left over get the very next number, under which the directory knows them if they were sent before. */
enum err mail_counts_round_end(const struct store *s, uint64_t entry_ms)
{
    struct key k;
    uint8_t v[8];
    uint64_t round;
    bool empty;
    TRY(round_get(s, &round));
    table_key(&k, s, COUNTS_ROWS);
    TRY(store_range_empty(s, &k, &empty));
    put_le64(v, u64_max(round + 1, empty ? entry_ms : 0));
    table_key(&k, s, COUNTS_ROUND);
    return store_put_row(s, &k, v, sizeof(v));
}

static bool count_is_valid(struct slice key, struct slice value)
{
    return key.n > KEY_HEAD_BYTES && key.n <= KEY_HEAD_BYTES + MAIL_COUNT_DOMAIN_BYTES_MAX && value.n == VALUE_BYTES;
}

enum err mail_counts_take(const struct store *s, struct arena *arena, Pb__MailCount *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    table_key(&prefix, s, COUNTS_ROWS);
    TRY(scan_open(&sc, s, &prefix));
    TRY(scan_next(&sc, &rest, &value));
    if (!count_is_valid(rest, value)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    pb__mail_count__init(out);
    TRY(round_get(s, &out->round));
    out->first_ms = get_le64(value.p);
    out->mail_in = get_le64(value.p + 8);
    out->mail_out = get_le64(value.p + 16);
    out->domain = arena_slice_str(arena, slice_sub(rest, KEY_HEAD_BYTES, rest.n));
    TRY_ALLOC(out->domain);
    return scan_del(&sc);
}

enum err mail_counts_waiting(const struct store *s, uint64_t *out)
{
    struct key prefix;
    struct slice rest;
    struct slice value;
    enum err e;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    table_key(&prefix, s, COUNTS_ROWS);
    TRY(scan_open(&sc, s, &prefix));
    *out = 0;
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        ++*out;
    }
    return store_optional(e);
}

bool mail_counts_are_valid(const Pb__MailCounts *row)
{
    for (size_t i = 0; i < row->n_counts; i++) {
        if (strlen(row->counts[i]->domain) > MAIL_COUNT_DOMAIN_BYTES_MAX) {
            return false;
        }
    }
    return row->n_counts <= MAIL_COUNTS_ROW_MAX;
}

bool mail_counts_row_valid(struct slice rest, struct slice value)
{
    if (rest.n == 1) {
        return rest.p[0] == COUNTS_ROUND && value.n == 8;
    }
    return rest.n > 1 && rest.p[0] == COUNTS_ROWS && count_is_valid(slice_sub(rest, 1, rest.n), value);
}

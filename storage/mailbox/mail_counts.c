#include "storage/mailbox/mail_counts.h"

#include "proto/base/calendar.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "proto/message/mail_address.h"
#include "storage/mailbox/pb.h"

enum counts_table {
    COUNTS_ROWS = 'c',  /* day(4) domain: first ms, mail in and mail out, as le64; then MailCount.earlier */
    COUNTS_NEXT = 'n',  /* one row: OpMailCountsClose.next_ms, as le64; absent if zero */
    COUNTS_ROUND = 'r', /* one row: the current round, as le64 */
};

#define KEY_HEAD_BYTES 4
#define VALUE_HEAD_BYTES 24
#define PERIOD_BYTES 8
/* A day has 288 periods. The rest is for periods that end early because one of their numbers is full. */
#define EARLIER_BYTES_MAX (400 * PERIOD_BYTES)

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

/* A row that is absent is 0. */
static enum err counts_number_get(const struct store *s, enum counts_table table, uint64_t *out)
{
    struct key k;
    uint8_t v[8] = {0};
    table_key(&k, s, table);
    TRY(store_optional(store_get_row(s, &k, v, sizeof(v))));
    *out = get_le64(v);
    return OK;
}

static enum err counts_number_put(const struct store *s, enum counts_table table, uint64_t number)
{
    struct key k;
    uint8_t v[8];
    table_key(&k, s, table);
    put_le64(v, number);
    if (number == 0) {
        return store_del_any(s, &k);
    }
    return store_put_row(s, &k, v, sizeof(v));
}

static bool earlier_is_valid(size_t bytes)
{
    return bytes % PERIOD_BYTES == 0 && bytes <= EARLIER_BYTES_MAX;
}

static bool count_value_is_valid(struct slice value)
{
    return value.n >= VALUE_HEAD_BYTES && earlier_is_valid(value.n - VALUE_HEAD_BYTES);
}

/* Moves the value's last period to the earlier ones if it is over, and returns the value's new length. A period that
 * does not fit there goes on, so no message is lost. */
static size_t period_advance(uint8_t *v, size_t n, uint64_t entry_ms)
{
    const uint64_t first_ms = get_le64(v);
    const uint64_t most = u64_max(get_le64(v + 8), get_le64(v + 16));
    const bool over = entry_ms >= first_ms + MAIL_COUNT_PERIOD_MS || most == UINT16_MAX;
    if (!over || most > UINT16_MAX || n == VALUE_HEAD_BYTES + EARLIER_BYTES_MAX) {
        return n;
    }
    put_le32(v + n, (uint32_t)(first_ms % DAY_MS));
    put_le16(v + n + 4, (uint16_t)get_le64(v + 8));
    put_le16(v + n + 6, (uint16_t)get_le64(v + 16));
    memset(v, 0, VALUE_HEAD_BYTES);
    put_le64(v, entry_ms);
    return n + PERIOD_BYTES;
}

enum err mail_counts_add(const struct store *s, struct slice user, enum mail_direction direction, uint64_t entry_ms,
                         uint8_t level)
{
    const struct slice domain = mail_address_split(user).domain;
    uint8_t first[VALUE_HEAD_BYTES] = {0};
    struct slice stored = slice_make(first, sizeof(first));
    uint8_t v[VALUE_HEAD_BYTES + EARLIER_BYTES_MAX];
    uint8_t *count = v + (direction == MAIL_IN ? 8 : 16);
    struct key k;
    if (domain.n == 0 || domain.n > MAIL_COUNT_DOMAIN_BYTES_MAX) {
        return OK;
    }
    table_key(&k, s, COUNTS_ROWS);
    count_key(&k, entry_ms, domain);
    put_le64(first, entry_ms);
    TRY(store_optional(store_get(s, &k, &stored)));
    if (!count_value_is_valid(stored)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(v, stored.p, stored.n);
    size_t n = stored.n;
    if (level >= LEVEL_LONG_ROUNDS) {
        n = period_advance(v, n, entry_ms);
    }
    put_le64(count, get_le64(count) + 1);
    return store_put_row(s, &k, v, n);
}

/* Rounds follow the time, so that a restored shard does not repeat the numbers of rounds that it has lost. But
 * counts that are left over get the very next number, under which the directory knows them if they were sent before.
 * They also stay due. */
enum err mail_counts_round_end(const struct store *s, uint64_t entry_ms, uint64_t next_ms)
{
    struct key k;
    uint64_t round;
    bool empty;
    TRY(counts_number_get(s, COUNTS_ROUND, &round));
    table_key(&k, s, COUNTS_ROWS);
    TRY(store_range_empty(s, &k, &empty));
    TRY(counts_number_put(s, COUNTS_NEXT, empty ? next_ms : 0));
    return counts_number_put(s, COUNTS_ROUND, u64_max(round + 1, empty ? entry_ms : 0));
}

enum err mail_counts_next_ms(const struct store *s, uint64_t *out_ms)
{
    return counts_number_get(s, COUNTS_NEXT, out_ms);
}

static bool count_is_valid(struct slice key, struct slice value)
{
    return key.n > KEY_HEAD_BYTES && key.n <= KEY_HEAD_BYTES + MAIL_COUNT_DOMAIN_BYTES_MAX &&
           count_value_is_valid(value);
}

enum err mail_counts_take(const struct store *s, struct arena *arena, size_t bytes_max, Pb__MailCount *out)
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
    const struct slice domain = slice_sub(rest, KEY_HEAD_BYTES, rest.n);
    const struct slice earlier = slice_sub(value, VALUE_HEAD_BYTES, value.n);
    if (domain.n + earlier.n > bytes_max) {
        return ERR_LIMIT;
    }
    pb__mail_count__init(out);
    TRY(counts_number_get(s, COUNTS_ROUND, &out->round));
    out->first_ms = get_le64(value.p);
    out->mail_in = get_le64(value.p + 8);
    out->mail_out = get_le64(value.p + 16);
    out->domain = arena_slice_str(arena, domain);
    TRY_ALLOC(out->domain);
    const char *copy = arena_slice_str(arena, earlier);
    TRY_ALLOC(copy);
    out->earlier = pb_bytes(slice_make(copy, earlier.n));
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
        const Pb__MailCount *count = row->counts[i];
        if (strlen(count->domain) > MAIL_COUNT_DOMAIN_BYTES_MAX || !earlier_is_valid(count->earlier.len)) {
            return false;
        }
    }
    return row->n_counts <= MAIL_COUNTS_ROW_MAX;
}

size_t mail_count_periods(const Pb__MailCount *count)
{
    return count->earlier.len / PERIOD_BYTES + 1;
}

struct mail_count_period mail_count_period_at(const Pb__MailCount *count, size_t i)
{
    if (i + 1 == mail_count_periods(count)) {
        return (struct mail_count_period){count->first_ms, count->mail_in, count->mail_out};
    }
    const uint8_t *p = count->earlier.data + i * PERIOD_BYTES;
    const uint64_t midnight_ms = count->first_ms - count->first_ms % DAY_MS;
    return (struct mail_count_period){midnight_ms + get_le32(p), get_le16(p + 4), get_le16(p + 6)};
}

bool mail_counts_row_valid(struct slice rest, struct slice value)
{
    if (rest.n == 1) {
        return (rest.p[0] == COUNTS_ROUND || rest.p[0] == COUNTS_NEXT) && value.n == 8;
    }
    return rest.n > 1 && rest.p[0] == COUNTS_ROWS && count_is_valid(slice_sub(rest, 1, rest.n), value);
}

#include "storage/directory/usage_records.h"

#include <stdio.h>

#include "proto/base/calendar.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/cluster/level.h"
#include "storage/mailbox/mail_counts.h"
#include "storage/mailbox/pb.h"

enum usage_table {
    USAGE_BLOCKS = 'b',      /* block(4) tenant(8): a packed UsageBlock */
    USAGE_OWNERS = 'o',      /* block(4) domain 0 until ms(8): the tenant that owned the domain until then, as le64 */
    USAGE_LAST_COUNTS = 's', /* shard(4): the key of the last count that was added */
};

/* The first two are stored plus 1. There 0 means that the day has no record, or no measurement. */
enum figure { FIGURE_MAILBOXES, FIGURE_BYTES, FIGURE_MAIL_IN, FIGURE_MAIL_OUT, FIGURES };

#define BLOCK_DAYS 32
#define BLOCK_FIGURES ((size_t)BLOCK_DAYS * FIGURES)
#define BLOCK_KEY_BYTES 12
#define BLOCKS_KEPT (USAGE_KEPT_DAYS / BLOCK_DAYS + 2)
#define MISSED_DAYS_MAX 31
#define DROP_ROWS_MAX 1000
#define PAGE_STEPS_MAX 10000

struct block {
    char name[DIR_TENANT_NAME_BYTES_MAX + 1];
    char external_id[DIR_EXTERNAL_ID_BYTES_MAX + 1];
    uint64_t figures[BLOCK_FIGURES];
};

/* --- rows --- */

static uint32_t day_of(uint64_t ms)
{
    return (uint32_t)(ms / DAY_MS);
}

static uint64_t *block_day(struct block *b, uint32_t day)
{
    return b->figures + (size_t)(day % BLOCK_DAYS) * FIGURES;
}

static void table_key(struct key *k, const struct store *s, enum usage_table table)
{
    dir_key(k, s, DIRECTORY_USAGE);
    key_u8(k, (uint8_t)table);
}

static void block_key(struct key *k, const struct store *s, uint64_t tenant, uint32_t day)
{
    table_key(k, s, USAGE_BLOCKS);
    key_u32(k, day / BLOCK_DAYS);
    key_u64(k, tenant);
}

static enum err block_decode(struct slice value, struct block *out)
{
    ProtobufCMessage *m;
    SCOPED_ARENA(arena, SIZE_MAX / 2);
    TRY(pb_unpack_stored(&pb__usage_block__descriptor, value, &arena, &m));
    const Pb__UsageBlock *stored = (const Pb__UsageBlock *)(const void *)m;
    if (stored->n_figures != BLOCK_FIGURES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    snprintf(out->name, sizeof(out->name), "%s", stored->name);
    snprintf(out->external_id, sizeof(out->external_id), "%s", stored->external_id);
    memcpy(out->figures, stored->figures, sizeof(out->figures));
    return OK;
}

/* A block that is not stored has no records. */
static enum err block_get(const struct store *s, uint64_t tenant, uint32_t day, struct block *out)
{
    struct key k;
    struct slice value;
    memset(out, 0, sizeof(*out));
    block_key(&k, s, tenant, day);
    const enum err e = store_get(s, &k, &value);
    return e == OK ? block_decode(value, out) : store_optional(e);
}

static enum err block_put(const struct store *s, uint64_t tenant, uint32_t day, struct block *b)
{
    struct key k;
    uint8_t value[2 * sizeof(*b)];
    Pb__UsageBlock stored = PB__USAGE_BLOCK__INIT;
    stored.name = b->name;
    stored.external_id = b->external_id;
    stored.figures = b->figures;
    stored.n_figures = BLOCK_FIGURES;
    block_key(&k, s, tenant, day);
    return store_put(s, &k, slice_make(value, pb__usage_block__pack(&stored, value)));
}

enum err dir_usage_row_check(struct slice rest, struct slice value)
{
    struct block b;
    if (rest.n == 1 + BLOCK_KEY_BYTES && rest.p[0] == USAGE_BLOCKS) {
        return block_decode(value, &b);
    }
    const bool is_owner = rest.n > 1 + 4 + 1 + 8 && rest.p[0] == USAGE_OWNERS && value.n == 8;
    const bool is_last_count = rest.n == 1 + 4 && rest.p[0] == USAGE_LAST_COUNTS;
    return is_owner || is_last_count ? OK : ERR_HERE(ERR_CORRUPT);
}

/* --- mailboxes and bytes --- */

static enum err figure_raise(const struct store *s, const struct dir_tenant *t, uint32_t day, enum figure f, uint64_t n)
{
    struct block b;
    TRY(block_get(s, t->id, day, &b));
    uint64_t *figure = &block_day(&b, day)[f];
    if (*figure > n && strcmp(b.external_id, t->external_id) == 0) {
        return OK;
    }
    *figure = u64_max(*figure, n + 1);
    snprintf(b.name, sizeof(b.name), "%s", t->name);
    snprintf(b.external_id, sizeof(b.external_id), "%s", t->external_id);
    return block_put(s, t->id, day, &b);
}

/* The first day after the tenant's last record, or today if it has no recent one. */
static enum err first_missed_day(const struct store *s, uint64_t tenant, uint32_t today, uint32_t *out)
{
    *out = today;
    for (uint32_t ago = 0; ago <= MISSED_DAYS_MAX && ago <= today; ago++) {
        struct block b;
        TRY(block_get(s, tenant, today - ago, &b));
        if (block_day(&b, today - ago)[FIGURE_MAILBOXES] != 0) {
            *out = today - ago + 1;
            break;
        }
    }
    return OK;
}

/* Every change of the users comes here, so their number is known also for days on which the cluster did not run. */
enum err dir_usage_note_users(const struct store *s, const struct dir_tenant *t, uint64_t users_before, uint64_t now_ms)
{
    const uint32_t today = day_of(now_ms);
    uint32_t day;
    TRY(first_missed_day(s, t->id, today, &day));
    for (; day < today; day++) {
        TRY(figure_raise(s, t, day, FIGURE_MAILBOXES, users_before));
    }
    return figure_raise(s, t, today, FIGURE_MAILBOXES, u64_max(users_before, t->usage.of[DIR_USERS]));
}

/* ERR_NOTFOUND: the tenant has been removed. */
static enum err tenant_note(const struct store *s, uint64_t id, uint64_t now_ms, struct dir_tenant *out)
{
    TRY(dir_tenant_get(s, id, out));
    return dir_usage_note_users(s, out, out->usage.of[DIR_USERS], now_ms);
}

enum err dir_usage_note_size(const struct store *s, const Pb__TenantSize *size, uint64_t now_ms)
{
    struct dir_tenant t;
    const enum err e = tenant_note(s, size->tenant, now_ms, &t);
    if (e != OK || size->incomplete) {
        return store_optional(e);
    }
    return figure_raise(s, &t, day_of(now_ms), FIGURE_BYTES, size->bytes);
}

/* --- mail --- */

static void owners_key(struct key *k, const struct store *s, uint32_t block, struct slice domain)
{
    table_key(k, s, USAGE_OWNERS);
    key_u32(k, block);
    key_bytes(k, domain.p, domain.n);
    key_u8(k, 0);
}

enum err dir_usage_note_owner(const struct store *s, struct slice domain, uint64_t now_ms, uint8_t level)
{
    struct dir_domain row;
    struct key k;
    uint8_t v[8];
    enum err e = dir_domain_get(s, domain, &row);
    if (e != OK || (row.tenant == 0 && level < LEVEL_LONG_ROUNDS)) {
        return store_optional(e);
    }
    owners_key(&k, s, day_of(now_ms) / BLOCK_DAYS, domain);
    key_u64(&k, now_ms);
    if (row.tenant == 0) {
        e = store_get_row(s, &k, v, sizeof(v));
        if (e != ERR_NOTFOUND) {
            return e; /* the tenant that has lost the domain in this millisecond keeps its mail */
        }
    }
    put_le64(v, row.tenant);
    return store_put_row(s, &k, v, sizeof(v));
}

struct domain_owner {
    uint64_t tenant;   /* 0: the domain had none */
    uint64_t until_ms; /* UINT64_MAX: it is the present owner */
};

/* The first owner that has lost the domain at `ms` or later, within the block's days. ERR_NOTFOUND. */
static enum err former_owner_find(const struct store *s, uint32_t block, struct slice domain, uint64_t ms,
                                  struct domain_owner *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    owners_key(&k, s, block, domain);
    TRY(scan_open(&sc, s, &k));
    key_u64(&k, ms);
    TRY(scan_seek(&sc, &k, &rest, &value));
    if (rest.n != sizeof(out->until_ms) || value.n != sizeof(out->tenant)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct domain_owner){.tenant = get_le64(value.p), .until_ms = get_be64(rest.p)};
    return OK;
}

static enum err owner_at(const struct store *s, struct slice domain, uint64_t ms, uint64_t now_ms,
                         struct domain_owner *out)
{
    const uint32_t first = day_of(ms) / BLOCK_DAYS;
    struct dir_domain row = {.tenant = 0};
    for (uint32_t block = first; block <= day_of(now_ms) / BLOCK_DAYS && block < first + BLOCKS_KEPT; block++) {
        const enum err e = former_owner_find(s, block, domain, ms, out);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    TRY(store_optional(dir_domain_get(s, domain, &row)));
    *out = (struct domain_owner){.tenant = row.tenant, .until_ms = UINT64_MAX};
    return OK;
}

static enum err tenant_mail_add(const struct store *s, uint64_t tenant, struct mail_count_period mail, uint64_t now_ms)
{
    const uint32_t day = day_of(mail.first_ms);
    struct dir_tenant t;
    struct block b;
    TRY(store_optional(tenant_note(s, tenant, now_ms, &t)));
    TRY(block_get(s, tenant, day, &b));
    uint64_t *figures = block_day(&b, day);
    if (figures[FIGURE_MAILBOXES] == 0) {
        return OK; /* there was no such tenant on that day */
    }
    figures[FIGURE_MAIL_IN] += mail.mail_in;
    figures[FIGURE_MAIL_OUT] += mail.mail_out;
    return block_put(s, tenant, day, &b);
}

/* Writes one record for each owner that the domain has had during the count's periods. */
static enum err mail_count_add(const struct store *s, const Pb__MailCount *count, uint64_t now_ms)
{
    const size_t n = mail_count_periods(count);
    for (size_t i = 0; i < n;) {
        struct mail_count_period sum = mail_count_period_at(count, i++);
        struct domain_owner owner;
        sum.first_ms = u64_min(sum.first_ms, now_ms); /* the shard's clock may be ahead */
        TRY(owner_at(s, slice_str(count->domain), sum.first_ms, now_ms, &owner));
        for (; i < n && mail_count_period_at(count, i).first_ms <= owner.until_ms; i++) {
            sum.mail_in += mail_count_period_at(count, i).mail_in;
            sum.mail_out += mail_count_period_at(count, i).mail_out;
        }
        TRY(tenant_mail_add(s, owner.tenant, sum, now_ms));
    }
    return OK;
}

enum err dir_usage_add_mail(const struct store *s, const Pb__MailCounts *row, uint64_t now_ms)
{
    struct key k;
    struct key last = {.n = 0};
    struct slice stored = slice_str("");
    bool added = false;
    table_key(&k, s, USAGE_LAST_COUNTS);
    key_u32(&k, row->shard);
    TRY(store_optional(store_get(s, &k, &stored)));
    if (stored.n > sizeof(last.b)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    key_bytes(&last, stored.p, stored.n);
    for (size_t i = 0; i < row->n_counts; i++) {
        struct key next = {.n = 0};
        mail_count_key(&next, row->counts[i]);
        if (slice_cmp(key_slice(&next), key_slice(&last)) > 0) {
            TRY(mail_count_add(s, row->counts[i], now_ms));
            last = next;
            added = true;
        }
    }
    if (!added) {
        return OK;
    }
    return store_put(s, &k, key_slice(&last));
}

/* --- expiry --- */

/* The first block that the table has from `from` on. ERR_NOTFOUND. */
static enum err first_block(const struct store *s, enum usage_table table, uint32_t from, uint32_t *out)
{
    struct key k;
    struct slice rest;
    struct slice value;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    table_key(&k, s, table);
    TRY(scan_open(&sc, s, &k));
    key_u32(&k, from);
    TRY(scan_seek(&sc, &k, &rest, &value));
    if (rest.n < sizeof(*out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = get_be32(rest.p);
    return OK;
}

/* Gives the prefix of some rows of the oldest block. ERR_NOTFOUND. */
static enum err oldest_find(const struct store *s, struct key *out_prefix, uint64_t *out_end_ms)
{
    uint32_t of_records = UINT32_MAX;
    uint32_t of_owners = UINT32_MAX;
    TRY(store_optional(first_block(s, USAGE_BLOCKS, 0, &of_records)));
    TRY(store_optional(first_block(s, USAGE_OWNERS, 0, &of_owners)));
    const uint64_t block = u64_min(of_records, of_owners);
    if (block == UINT32_MAX) {
        return ERR_NOTFOUND;
    }
    table_key(out_prefix, s, block == of_records ? USAGE_BLOCKS : USAGE_OWNERS);
    key_u32(out_prefix, (uint32_t)block);
    *out_end_ms = (block + 1) * BLOCK_DAYS * DAY_MS;
    return OK;
}

enum err dir_usage_oldest_ms(const struct store *s, uint64_t *out_ms)
{
    struct key prefix;
    return oldest_find(s, &prefix, out_ms);
}

enum err dir_usage_drop(const struct store *s, uint64_t before_ms)
{
    struct key prefix;
    uint64_t end_ms = UINT64_MAX;
    uint32_t budget = DROP_ROWS_MAX;
    bool done;
    TRY(store_optional(oldest_find(s, &prefix, &end_ms)));
    return end_ms < before_ms ? store_del_range(s, &prefix, &budget, &done) : OK;
}

/* --- reading --- */

static enum err record_append(struct arena *arena, struct slice value, Pb__ReadUsageRecordsResult *page)
{
    struct block b;
    TRY(block_decode(value, &b));
    const uint64_t *figures = block_day(&b, page->first_day);
    if (figures[FIGURE_MAILBOXES] == 0) {
        return OK;
    }
    Pb__UsageRecord *r = arena_alloc(arena, sizeof(*r));
    TRY_ALLOC(r);
    pb__usage_record__init(r);
    r->day = page->first_day;
    r->tenant = page->after_tenant;
    r->name = arena_strdup(arena, b.name);
    r->external_id = arena_strdup(arena, b.external_id);
    r->mailboxes = figures[FIGURE_MAILBOXES] - 1;
    r->measured = figures[FIGURE_BYTES] != 0;
    r->bytes = u64_minus(figures[FIGURE_BYTES], 1);
    r->mail_in = figures[FIGURE_MAIL_IN];
    r->mail_out = figures[FIGURE_MAIL_OUT];
    page->records[page->n_records++] = r;
    return r->name != NULL && r->external_id != NULL ? OK : ERR_NOMEM;
}

/* Moves the page's position to the next tenant of its day. ERR_NOTFOUND: the day has no more that are wanted. */
static enum err tenant_next(const struct store *s, uint64_t only, Pb__ReadUsageRecordsResult *page, struct slice *out)
{
    struct key k;
    struct slice rest;
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    table_key(&k, s, USAGE_BLOCKS);
    key_u32(&k, page->first_day / BLOCK_DAYS);
    TRY(scan_open(&sc, s, &k));
    key_u64(&k, u64_max(only, page->after_tenant + 1));
    TRY(scan_seek(&sc, &k, &rest, out));
    if (rest.n != sizeof(only)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    page->after_tenant = get_be64(rest.p);
    return only == 0 || page->after_tenant == only ? OK : ERR_NOTFOUND;
}

/* Moves it to the next day that may have records, or ends the list. */
static enum err day_next(const struct store *s, uint32_t last_day, Pb__ReadUsageRecordsResult *page)
{
    uint32_t block = UINT32_MAX;
    uint64_t day = (uint64_t)page->first_day + 1;
    TRY(store_optional(first_block(s, USAGE_BLOCKS, (uint32_t)(day / BLOCK_DAYS), &block)));
    day = u64_max(day, (uint64_t)block * BLOCK_DAYS);
    page->more = day <= last_day;
    page->first_day = (uint32_t)day;
    page->after_tenant = 0;
    return OK;
}

enum err dir_usage_read(const struct store *s, const Pb__ReadUsageRecords *req, struct arena *arena,
                        Pb__ReadUsageRecordsResult *out)
{
    const size_t limit = req->limit == 0 ? USAGE_PAGE_MAX : size_min(req->limit, USAGE_PAGE_MAX);
    pb__read_usage_records_result__init(out);
    out->records = arena_calloc(arena, limit, sizeof(*out->records));
    TRY_ALLOC(out->records);
    out->first_day = req->first_day;
    out->after_tenant = req->after_tenant;
    out->more = req->first_day <= req->last_day;
    for (unsigned i = 0; i < PAGE_STEPS_MAX && out->more && out->n_records < limit; i++) {
        struct slice value;
        const enum err e = tenant_next(s, req->tenant, out, &value);
        TRY(store_optional(e));
        TRY(e == OK ? record_append(arena, value, out) : day_next(s, req->last_day, out));
    }
    return OK;
}

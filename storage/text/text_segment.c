#include "storage/text/text_segment.h"

#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/mailbox/email.h"
#include "storage/text/text_token.h"

#define TABLE_HEADS 'h'
#define TABLE_CONTENT 'r'
#define CHECK_BYTES sizeof(uint32_t)
#define ROW_BYTES ((uint32_t)(KV_CHUNK_BYTES - CHECK_BYTES))
/* Emails that a snapshot may have at the end of a segment's range, and the segment not: it was made after they went. */
#define UNKNOWN_EMAILS_MAX 64

_Static_assert(sizeof(struct text_head) == 56, "heads are on disk");

struct text_blobs text_blobs_of(const struct text_head *h, enum text_zone zone)
{
    struct text_blobs b = {.end = TEXT_BLOB_ZONES};
    for (unsigned z = 0; z <= zone; z++) {
        b.noisy = b.end;
        b.skipped = b.noisy + 1;
        b.words = b.skipped + 1;
        b.postings = b.words + h->zones[z].word_blocks;
        b.grams = b.postings + h->zones[z].word_blocks;
        b.end = b.grams + (UINT32_C(1) << h->zones[z].gram_bits);
    }
    return b;
}

/* --- rows --- */

struct text_rows text_rows_of(struct kv_txn *t, const uint8_t prefix[STORE_PREFIX_BYTES], struct account_id a)
{
    struct text_rows rows = {.store.t = t, .account = a};
    memcpy(rows.store.prefix, prefix, STORE_PREFIX_BYTES);
    return rows;
}

static void table_key(struct key *k, const struct text_rows *rows, uint8_t table)
{
    k->n = 0;
    key_bytes(k, rows->store.prefix, STORE_PREFIX_BYTES);
    key_u64(k, rows->account.v);
    key_u8(k, table);
}

static void segment_key(struct key *k, const struct text_rows *rows, uint8_t table, uint32_t last)
{
    table_key(k, rows, table);
    key_u32(k, last);
}

/* The checksum covers the key, so that a row counts in its own place only. */
static uint32_t row_check(uint32_t seed, const struct key *k, struct slice data)
{
    return crc32c(crc32c(seed, k->b, k->n), data.p, data.n);
}

static enum err row_put(const struct text_rows *rows, uint32_t seed, const struct key *k, struct slice data)
{
    uint8_t *p;
    TRY(kv_reserve(rows->store.t, key_slice(k), data.n + CHECK_BYTES, &p));
    memcpy(p, data.p, data.n);
    put_le32(p + data.n, row_check(seed, k, data));
    return OK;
}

static bool row_sound(uint32_t seed, const struct key *k, struct slice value, size_t bytes)
{
    return value.n == bytes + CHECK_BYTES &&
           get_le32(value.p + bytes) == row_check(seed, k, slice_make(value.p, bytes));
}

enum err text_segment_put(const struct text_rows *rows, struct text_head head, struct slice content)
{
    struct key k;
    TRY(text_version(&head.version));
    head.bytes = (uint32_t)content.n;
    head.sum = crc32c(0, content.p, content.n);
    for (size_t off = 0; off < content.n; off += ROW_BYTES) {
        segment_key(&k, rows, TABLE_CONTENT, head.last);
        key_u16(&k, (uint16_t)(off / ROW_BYTES));
        TRY(row_put(rows, head.sum, &k, slice_sub(content, off, off + ROW_BYTES)));
    }
    segment_key(&k, rows, TABLE_HEADS, head.last);
    return row_put(rows, 0, &k, slice_make(&head, sizeof(head)));
}

enum err text_segment_del(const struct text_rows *rows, uint32_t last, uint32_t *io_budget, bool *out_done)
{
    struct key k;
    segment_key(&k, rows, TABLE_CONTENT, last);
    TRY(store_del_range(&rows->store, &k, io_budget, out_done));
    if (!*out_done) {
        return OK;
    }
    segment_key(&k, rows, TABLE_HEADS, last);
    return store_del_range(&rows->store, &k, io_budget, out_done);
}

/* --- heads --- */

static bool head_in_bounds(const struct text_head *h)
{
    for (unsigned z = 0; z < TEXT_ZONES; z++) {
        const struct text_zone_head *zone = &h->zones[z];
        if (zone->words > TEXT_WORDS_MAX || zone->word_blocks > zone->words || zone->gram_bits > TEXT_GRAM_BITS) {
            return false;
        }
    }
    return h->first <= h->last && h->last <= TEXT_NUMBER_MAX && h->emails <= TEXT_EMAILS_MAX &&
           h->bytes <= TEXT_SEGMENT_BYTES_MAX;
}

/* `after` is the end of the segment before it. */
static struct text_head head_decode(const struct text_rows *rows, uint64_t version, uint32_t after, uint32_t last,
                                    struct slice value)
{
    struct text_head h;
    struct key k;
    segment_key(&k, rows, TABLE_HEADS, last);
    if (row_sound(0, &k, value, sizeof(h))) {
        memcpy(&h, value.p, sizeof(h));
        if (h.version == version && h.first > after && h.last == last && head_in_bounds(&h)) {
            return h;
        }
    }
    return (struct text_head){.last = last};
}

static enum err heads_add(struct text_heads *heads, struct text_head h)
{
    if ((heads->n & (heads->n - 1)) == 0) {
        struct text_head *grown = mem_realloc(heads->at, size_max(2 * heads->n, 1) * sizeof(h));
        TRY_ALLOC(grown);
        heads->at = grown;
    }
    heads->at[heads->n++] = h;
    return OK;
}

enum err text_heads_load(const struct text_rows *rows, struct text_heads *out)
{
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    struct key prefix;
    struct slice rest;
    struct slice value;
    uint32_t after = 0;
    enum err e;
    table_key(&prefix, rows, TABLE_HEADS);
    TRY(scan_open(&sc, &rows->store, &prefix));
    while ((e = scan_next(&sc, &rest, &value)) == OK) {
        if (rest.n == sizeof(uint32_t)) {
            uint64_t version;
            TRY(text_version(&version));
            TRY(heads_add(out, head_decode(rows, version, after, get_be32(rest.p), value)));
            after = get_be32(rest.p);
        }
    }
    return store_optional(e);
}

void text_heads_fini(struct text_heads *h)
{
    mem_free(h->at);
    *h = (struct text_heads){.n = 0};
}

/* --- content --- */

static enum err row_load(struct text_segment *s, uint32_t number)
{
    struct key k;
    struct slice value;
    if (s->row.n > 0 && s->row_number == number) {
        return OK;
    }
    size_t bytes = u32_min(ROW_BYTES, s->head.bytes - number * ROW_BYTES);
    segment_key(&k, &s->rows, TABLE_CONTENT, s->head.last);
    key_u16(&k, (uint16_t)number);
    s->row.n = 0;
    TRY(store_required(store_get(&s->rows.store, &k, &value)));
    if (!row_sound(s->head.sum, &k, value, bytes)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    s->row = slice_make(value.p, bytes);
    s->row_number = number;
    return OK;
}

static enum err range_read(struct text_segment *s, uint64_t from, uint64_t to, struct buf *out)
{
    if (from > to || to > s->head.bytes) {
        return ERR_HERE(ERR_CORRUPT);
    }
    buf_reset(out);
    while (from < to) {
        TRY(row_load(s, (uint32_t)(from / ROW_BYTES)));
        struct slice part = slice_sub(s->row, from % ROW_BYTES, from % ROW_BYTES + (to - from));
        TRY(buf_append_slice(out, part));
        from += part.n;
    }
    return OK;
}

static uint64_t blob_offset(const struct text_segment *s, uint32_t blob)
{
    ASSERT(blob < s->offsets.len / sizeof(uint32_t));
    return s->offsets.len + (uint64_t)get_le32(s->offsets.base + (size_t)blob * sizeof(uint32_t));
}

enum err text_segment_blob(struct text_segment *s, uint32_t blob, struct buf *out)
{
    return range_read(s, blob_offset(s, blob), blob_offset(s, blob + 1), out);
}

/* --- emails --- */

uint32_t text_segment_place(const struct text_segment *s, uint64_t email)
{
    uint32_t low = 0;
    uint32_t high = s->head.emails;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (text_segment_number(s, middle) < email) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

/* ERR_NOTFOUND: the email says nothing, as its row is damaged, or it is queued mail, which has zeros for an id. */
static enum err id_compare(struct text_segment *s, const struct store *shard, uint32_t place)
{
    struct email_row row;
    SCOPED_BUF(id, sizeof(uint64_t));
    uint64_t at = blob_offset(s, TEXT_BLOB_IDS) + (uint64_t)place * sizeof(uint64_t);
    TRY(range_read(s, at, at + sizeof(uint64_t), &id));
    enum err e = email_get(shard, s->rows.account, text_segment_number(s, place), &row);
    if (e != OK) {
        return e == ERR_CORRUPT ? ERR_NOTFOUND : e;
    }
    if (!slice_eq(buf_slice(&id), slice_make(row.emailid, sizeof(uint64_t)))) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return get_le64(row.emailid) == 0 ? ERR_NOTFOUND : OK;
}

/* An EMAILID comes from the random bits of the log entry that made the email. If the last email that both the segment
 * and the shard have is the same in both, they share the history up to that entry, and so all earlier emails. */
static enum err history_compare(struct text_segment *s, const struct store *shard)
{
    SCOPED(scan_close) struct scan sc = {.c = NULL};
    struct key k;
    struct slice rest;
    struct slice value;
    unsigned unknown = 0;
    enum err e;
    key_account(&k, shard, s->rows.account, ACCOUNT_EMAILS);
    TRY(scan_open(&sc, shard, &k));
    key_u64(&k, (uint64_t)s->head.last + 1);
    TRY(store_optional(scan_seek(&sc, &k, &rest, &value)));
    while ((e = scan_prev(&sc, &rest, &value)) == OK && rest.n >= sizeof(uint64_t) &&
           get_be64(rest.p) >= s->head.first && unknown < UNKNOWN_EMAILS_MAX) {
        uint32_t place = text_segment_place(s, get_be64(rest.p));
        if (place == s->head.emails || text_segment_number(s, place) != get_be64(rest.p)) {
            unknown += rest.n == sizeof(uint64_t) ? 1 : 0;
            continue;
        }
        e = id_compare(s, shard, place);
        if (e != ERR_NOTFOUND) {
            return e;
        }
    }
    TRY(store_optional(e));
    return unknown == 0 ? OK : ERR_HERE(ERR_CORRUPT);
}

static bool numbers_ascend(const struct text_segment *s)
{
    uint32_t before = s->head.first - 1;
    for (uint32_t place = 0; place < s->head.emails; place++) {
        if (text_segment_number(s, place) <= before) {
            return false;
        }
        before = text_segment_number(s, place);
    }
    return before <= s->head.last;
}

enum err text_segment_open(struct text_segment *s, const struct text_rows *rows, const struct text_head *h,
                           const struct store *shard)
{
    *s = (struct text_segment){.rows = *rows, .head = *h};
    buf_init(&s->offsets, TEXT_SEGMENT_BYTES_MAX);
    buf_init(&s->numbers, TEXT_SEGMENT_BYTES_MAX);
    if (!text_head_sound(h)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(range_read(s, 0, (text_blobs_of(h, TEXT_ZONE_BODY).end + 1) * sizeof(uint32_t), &s->offsets));
    TRY(text_segment_blob(s, TEXT_BLOB_NUMBERS, &s->numbers));
    if (s->numbers.len != h->emails * sizeof(uint32_t) || !numbers_ascend(s)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return history_compare(s, shard);
}

void text_segment_close(struct text_segment *s)
{
    buf_fini(&s->offsets);
    buf_fini(&s->numbers);
}

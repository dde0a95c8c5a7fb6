#include "storage/mailbox/email.h"

#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "proto/message/record.h"
#include "replication/volume.h"
#include "storage/mailbox/archive_location.h"
#include "storage/mailbox/email_watch.h"

#define PAGE_BYTES 4096
#define CACHE_LINE_BYTES 64

static _Thread_local const struct email_watch *email_watcher;

/* --- counted rows: le32, only there from two references on --- */

static enum err count_get(const struct store *s, const struct key *k, uint32_t *out)
{
    uint32_t n;
    enum err e = store_get_row(s, k, &n, sizeof(n));
    if (e == ERR_NOTFOUND) {
        *out = 1;
        return OK;
    }
    TRY(e);
    if (n < 2) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = n;
    return OK;
}

static enum err count_take(const struct store *s, const struct key *k)
{
    uint32_t n;
    TRY(count_get(s, k, &n));
    if (n == UINT32_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    n++;
    return store_put_row(s, k, &n, sizeof(n));
}

/* out_last: it was the only reference, and nothing was written. */
static enum err count_drop(const struct store *s, const struct key *k, bool *out_last)
{
    uint32_t n;
    TRY(count_get(s, k, &n));
    *out_last = n == 1;
    if (n == 1) {
        return OK;
    }
    if (n == 2) {
        return store_del_must(s, k);
    }
    n--;
    return store_put_row(s, k, &n, sizeof(n));
}

/* --- bodies --- */

static void body_key(struct key *k, const struct store *s, uint64_t index, uint16_t ordinal)
{
    key_shard(k, s, SHARD_BODY_REFS);
    key_u64(k, index);
    key_u16(k, ordinal);
}

enum err body_ref_take(const struct store *s, uint64_t index, uint16_t ordinal)
{
    struct key k;
    body_key(&k, s, index, ordinal);
    return count_take(s, &k);
}

enum err body_ref_drop(const struct store *s, uint64_t index, uint16_t ordinal, uint64_t entry_ms)
{
    struct key k;
    bool last;
    body_key(&k, s, index, ordinal);
    TRY(count_drop(s, &k, &last));
    if (!last) {
        return OK;
    }
    return repl_body_kill(s->t, s->prefix, index, ordinal, entry_ms);
}

/* --- emails --- */

static void email_key(struct key *k, const struct store *s, struct account_id a, uint64_t email)
{
    key_account(k, s, a, ACCOUNT_EMAILS);
    key_u64(k, email);
}

/* How much of the record the first chunk can hold. */
static size_t first_chunk_room(const struct email_row *row)
{
    return KV_CHUNK_BYTES - email_row_bytes(row);
}

static uint32_t version_of(const struct email_row *row)
{
    if (email_has_fields(row)) {
        return EMAIL_VERSION_FIELDS;
    }
    if (email_is_archived(row)) {
        return EMAIL_VERSION_ARCHIVED;
    }
    if (row->packed != 0) {
        return EMAIL_VERSION_PACKED;
    }
    return ROW_VERSION;
}

static enum err put_further_chunks(const struct store *s, const struct key *k, struct slice record)
{
    uint8_t chunk = 1;
    for (size_t off = 0; off < record.n; off += KV_CHUNK_BYTES) {
        struct key piece = *k;
        key_u8(&piece, chunk++);
        TRY(store_put(s, &piece, slice_sub(record, off, off + KV_CHUNK_BYTES)));
    }
    return OK;
}

enum err email_put(const struct store *s, struct account_id a, uint64_t email, const struct email_row *row,
                   struct slice record)
{
    struct key k;
    uint8_t *p;
    struct slice first = slice_sub(record, 0, first_chunk_room(row));
    ASSERT(record.n <= (size_t)EMAIL_CHUNKS_MAX * KV_CHUNK_BYTES - email_row_bytes(row));
    email_key(&k, s, a, email);
    TRY(kv_reserve(s->t, key_slice(&k), email_row_bytes(row) + first.n, &p));
    struct email_row full = *row;
    full.version = version_of(row);
    full.record_bytes = (uint32_t)record.n;
    memcpy(p, &full, email_row_bytes(row));
    if (first.n > 0) {
        memcpy(p + email_row_bytes(row), first.p, first.n);
    }
    return put_further_chunks(s, &k, slice_sub(record, first.n, record.n));
}

void email_body_set(struct email_row *io, struct body_ref body)
{
    io->body_index = body.index;
    io->body_ordinal = body.ordinal;
    io->packed = (uint16_t)((io->packed & ~PACKED_BODY) | (body.blob * PACKED_BODY));
    if (email_is_archived(io)) {
        io->stub_bytes = body.bytes;
    } else {
        io->body_bytes = body.bytes;
    }
}

static enum err record_copy(const struct store *s, const struct email_row *row, struct buf *out)
{
    struct email_row stored;
    struct slice record;
    SCOPED(email_reader_close) struct email_reader reader = {.store = NULL};
    TRY(email_reader_open(&reader, s, row->account));
    TRY(email_reader_stored(&reader, row->number, &stored, &record));
    return buf_append_slice(out, record);
}

static enum err email_row_del(const struct store *s, struct account_id a, uint64_t email, uint64_t entry_ms)
{
    struct email_row row;
    struct key k;
    uint8_t chunk = 1;
    TRY(email_get(s, a, email, &row));
    email_key(&k, s, a, email);
    TRY(store_del_must(s, &k));
    for (size_t off = first_chunk_room(&row); off < row.record_bytes; off += KV_CHUNK_BYTES) {
        struct key piece = k;
        key_u8(&piece, chunk++);
        TRY(store_del_must(s, &piece));
    }
    return body_ref_drop(s, row.body_index, row.body_ordinal, entry_ms);
}

enum err email_replace(const struct store *s, const struct email_row *row, uint64_t entry_ms)
{
    SCOPED_BUF(record, (size_t)EMAIL_CHUNKS_MAX * KV_CHUNK_BYTES);
    TRY(record_copy(s, row, &record));
    TRY(email_row_del(s, row->account, row->number, entry_ms));
    return email_put(s, row->account, row->number, row, buf_slice(&record));
}

static void email_refs_key(struct key *k, const struct store *s, struct account_id a, uint64_t email)
{
    key_account(k, s, a, ACCOUNT_EMAIL_REFS);
    key_u64(k, email);
}

enum err email_ref_take(const struct store *s, struct account_id a, uint64_t email)
{
    struct key k;
    email_refs_key(&k, s, a, email);
    return count_take(s, &k);
}

enum err email_ref_count(const struct store *s, struct account_id a, uint64_t email, uint32_t *out)
{
    struct key k;
    email_refs_key(&k, s, a, email);
    return count_get(s, &k, out);
}

bool email_row_parse(struct slice value, struct email_row *out)
{
    const size_t short_bytes = offsetof(struct email_row, stub_bytes);
    const size_t long_bytes = offsetof(struct email_row, fields);
    if (value.n < short_bytes) {
        return false;
    }
    memcpy(out, value.p, short_bytes);
    memset((uint8_t *)out + short_bytes, 0, offsetof(struct email_row, fields.addresses) - short_bytes);
    out->account.v = out->number = 0;
    if (email_is_archived(out)) {
        memcpy(out, value.p, size_min(value.n, long_bytes));
    }
    if (email_has_fields(out)) {
        return delivery_fields_parse(slice_sub(value, long_bytes, value.n), out->body_bytes, &out->fields);
    }
    return value.n >= email_row_bytes(out);
}

static enum err email_decode(struct slice value, struct account_id a, uint64_t email, struct email_row *out)
{
    if (!email_row_parse(value, out) || out->version != version_of(out)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const size_t bytes = email_row_bytes(out) + out->record_bytes;
    if (value.n != size_min(bytes, KV_CHUNK_BYTES) || bytes > (size_t)EMAIL_CHUNKS_MAX * KV_CHUNK_BYTES ||
        (out->packed & ~(PACKED_ALL | PACKED_ARCHIVED | PACKED_FIELDS)) != 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    out->account = a;
    out->number = email;
    return OK;
}

enum err email_find(const struct store *s, struct account_id a, uint64_t email, struct email_row *out)
{
    struct key k;
    struct slice v;
    email_key(&k, s, a, email);
    const enum err e = store_get(s, &k, &v);
    if (e == ERR_NOTFOUND) {
        return ERR_EXPUNGED;
    }
    TRY(e);
    return email_decode(v, a, email, out);
}

enum err email_get(const struct store *s, struct account_id a, uint64_t email, struct email_row *out)
{
    const enum err e = email_find(s, a, email, out);
    if (e == ERR_EXPUNGED) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return e;
}

void email_watch_set(const struct email_watch *watch)
{
    email_watcher = watch;
}

enum err email_drop_row(const struct store *s, struct account_id a, uint64_t email, uint64_t entry_ms)
{
    if (email_watcher != NULL) {
        email_watcher->deleted(email_watcher->ctx, a, email);
    }
    return email_row_del(s, a, email, entry_ms);
}

static enum err email_delete(const struct store *s, struct account_id a, uint64_t email, uint64_t entry_ms)
{
    struct email_row row;
    TRY(email_get(s, a, email, &row));
    TRY(thread_drop(s, a, &row));
    if (email_is_archived(&row)) {
        TRY(archive_location_del(s, a, email));
    }
    return email_drop_row(s, a, email, entry_ms);
}

enum err email_ref_drop(const struct store *s, struct account_id a, uint64_t email, uint64_t entry_ms)
{
    struct key k;
    bool last;
    email_refs_key(&k, s, a, email);
    TRY(count_drop(s, &k, &last));
    if (!last) {
        return OK;
    }
    return email_delete(s, a, email, entry_ms);
}

/* --- reading many --- */

enum err email_reader_open(struct email_reader *r, const struct store *s, struct account_id a)
{
    struct key prefix;
    r->store = s;
    r->account = a;
    r->at = 0;
    r->page = NULL;
    buf_init(&r->long_record, (size_t)EMAIL_CHUNKS_MAX * KV_CHUNK_BYTES);
    buf_init(&r->sections, PACK_RECORD_RAW_MAX);
    buf_init(&r->adjusted, PACK_RECORD_RAW_MAX);
    buf_init(&r->plain, PACK_RECORD_RAW_MAX);
    key_account(&prefix, s, a, ACCOUNT_EMAILS);
    return scan_open(&r->scan, s, &prefix);
}

void email_reader_close(struct email_reader *r)
{
    scan_close(&r->scan);
    buf_fini(&r->long_record);
    buf_fini(&r->sections);
    buf_fini(&r->adjusted);
    buf_fini(&r->plain);
}

static bool is_first_chunk(struct slice rest, uint64_t email)
{
    return rest.n == sizeof(uint64_t) && get_be64(rest.p) == email;
}

/* The rows that come next mostly lie in this page of memory, each before the last one, where the processor does not
 * look ahead. Waiting for them one by one takes longer than decoding them. */
static void reader_prefetch(struct email_reader *r, struct slice value)
{
    const uint8_t *page = value.p - (uintptr_t)value.p % PAGE_BYTES;
    if (page == r->page) {
        return;
    }
    r->page = page;
    for (size_t at = PAGE_BYTES; at > 0; at -= CACHE_LINE_BYTES) {
        __builtin_prefetch(page + at - CACHE_LINE_BYTES);
    }
}

/* Puts the cursor at the email's first chunk: a step when it is the next row, else a seek. */
static enum err reader_position(struct email_reader *r, uint64_t email, struct slice *out_value)
{
    struct slice rest;
    struct key k;
    if (r->at != 0 && email > r->at && email - r->at <= 2) {
        enum err e = scan_next(&r->scan, &rest, out_value);
        TRY(store_optional(e));
        if (e != ERR_NOTFOUND && is_first_chunk(rest, email)) {
            reader_prefetch(r, *out_value);
            return OK;
        }
    }
    email_key(&k, r->store, r->account, email);
    TRY(store_required(scan_seek(&r->scan, &k, &rest, out_value)));
    if (!is_first_chunk(rest, email)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

/* The chunks after the first lie behind it. */
static enum err reader_assemble(struct email_reader *r, uint64_t email, struct slice first, size_t total,
                                struct slice *out)
{
    buf_reset(&r->long_record);
    TRY(buf_append_slice(&r->long_record, first));
    for (uint8_t chunk = 1; r->long_record.len < total; chunk++) {
        struct slice rest;
        struct slice value;
        TRY(store_required(scan_next(&r->scan, &rest, &value)));
        if (rest.n != sizeof(uint64_t) + 1 || get_be64(rest.p) != email || rest.p[8] != chunk ||
            value.n > total - r->long_record.len) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(buf_append_slice(&r->long_record, value));
    }
    *out = buf_slice(&r->long_record);
    return OK;
}

/* out_first: as much of the record as the first chunk holds. */
static enum err reader_first(struct email_reader *r, uint64_t email, struct email_row *out, struct slice *out_first)
{
    struct slice value;
    enum err e = reader_position(r, email, &value);
    r->at = 0;
    TRY(e);
    TRY(email_decode(value, r->account, email, out));
    *out_first = slice_sub(value, email_row_bytes(out), value.n);
    r->at = email;
    return OK;
}

enum err email_reader_row(struct email_reader *r, uint64_t email, struct email_row *out)
{
    struct slice first;
    return reader_first(r, email, out, &first);
}

enum err email_reader_stored(struct email_reader *r, uint64_t email, struct email_row *out, struct slice *out_record)
{
    struct slice record;
    TRY(reader_first(r, email, out, &record));
    if (out->record_bytes > record.n) {
        r->at = 0; /* after a failure the cursor may stand anywhere */
        TRY(reader_assemble(r, email, record, out->record_bytes, &record));
        r->at = email;
    }
    *out_record = record;
    return OK;
}

enum err email_record_decode(const struct email_row *row, struct slice stored, enum pack_need need,
                             struct buf *sections, struct buf *adjusted, struct msg_record *out)
{
    const bool is_packed = (row->packed & PACKED_RECORD) != 0;
    TRY(is_packed ? pack_record_unpack(stored, need, sections, out) : msg_record_decode(stored, out));
    if (adjusted == NULL || !email_has_fields(row)) {
        return OK;
    }
    if (is_packed && need < PACK_NEED_HEADERS) {
        delivery_fields_adjust_sizes(&row->fields, out);
        return OK;
    }
    return delivery_fields_adjust_record(&row->fields, adjusted, out);
}

enum err email_reader_record(struct email_reader *r, uint64_t email, enum pack_need need, struct email_row *out,
                             struct msg_record *out_record)
{
    struct slice stored;
    TRY(email_reader_stored(r, email, out, &stored));
    return email_record_decode(out, stored, need, &r->sections, &r->adjusted, out_record);
}

enum err email_reader_get(struct email_reader *r, uint64_t email, struct email_row *out, struct slice *out_record)
{
    struct slice record;
    TRY(email_reader_stored(r, email, out, &record));
    buf_reset(&r->plain);
    if (email_has_fields(out)) {
        struct msg_record decoded;
        TRY(email_record_decode(out, record, PACK_NEED_ALL, &r->sections, &r->adjusted, &decoded));
        TRY(msg_record_write(&decoded, &r->plain));
    } else if ((out->packed & PACKED_RECORD) != 0) {
        TRY(pack_record_expand(record, &r->sections, &r->plain));
    }
    *out_record = r->plain.len > 0 ? buf_slice(&r->plain) : record;
    return OK;
}

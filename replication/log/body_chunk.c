/* The chunk rows of a body, and the tombstone of a dead one. */
#include "proto/base/assert.h"
#include "proto/base/minmax.h"
#include "replication/log/body_run.h"
#include "replication/log/kv_checked_run.h"
#include "replication/log/rows.h"

#define CRC_BYTES 4

static uint32_t chunk_of(struct slice key)
{
    return get_be32(key.p + KEY_BODY_BYTES);
}

static uint64_t chunk_offset(uint32_t chunk)
{
    return (uint64_t)(chunk % BODY_SHORT_FIRST) * body_chunk_full(chunk);
}

static bool is_chunk(struct slice key, uint32_t replica, uint64_t index, uint16_t ordinal, uint32_t chunk)
{
    struct repl_key want = key_chunk(replica, index, ordinal, chunk);
    return slice_eq(key, repl_key_slice(&want));
}

static enum err chunks_write(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, uint32_t chunk,
                             struct slice bytes)
{
    size_t full = body_chunk_full(chunk);
    for (size_t at = 0; at < bytes.n; at += full) {
        struct slice part = slice_sub(bytes, at, at + full);
        struct repl_key k = key_chunk(replica, index, ordinal, chunk++);
        uint8_t *row;
        TRY(kv_reserve(t, repl_key_slice(&k), CRC_BYTES + part.n, &row));
        put_le32(row, row_chunk_crc(k.b, part));
        memcpy(row + CRC_BYTES, part.p, part.n);
    }
    return OK;
}

enum err body_write(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, uint64_t off,
                    struct slice bytes)
{
    ASSERT(off % REPL_BODY_CHUNK_DATA == 0 && off / REPL_BODY_CHUNK_DATA < BODY_SHORT_FIRST);
    return chunks_write(t, replica, index, ordinal, (uint32_t)(off / REPL_BODY_CHUNK_DATA), bytes);
}

enum err body_write_entry(struct kv_txn *t, uint32_t replica, const struct repl_entry *entry, bool may_cut)
{
    uint16_t ordinal = repl_entry_ordinal(entry->head.type);
    if (may_cut && entry->body.n > BODY_SHORT_DATA && entry->body.n <= BODY_SHORT_BYTES_MAX) {
        return chunks_write(t, replica, entry->head.index, ordinal, BODY_SHORT_FIRST, entry->body);
    }
    return body_write(t, replica, entry->head.index, ordinal, 0, entry->body);
}

enum err body_chunk_decode(struct slice key, struct slice row, struct slice *out_data)
{
    if (key.n != KEY_BODY_BYTES + 4 || row.n <= CRC_BYTES || row.n - CRC_BYTES > body_chunk_full(chunk_of(key))) {
        return ERR_HERE(ERR_CORRUPT);
    }
    struct slice data = slice_sub(row, CRC_BYTES, row.n);
    if (get_le32(row.p) != row_chunk_crc(key.p, data)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out_data = data;
    return OK;
}

enum err body_chunk_read(struct kv_txn *t, struct slice key, struct slice row, struct slice *out_data)
{
    enum err e = body_chunk_decode(key, row, out_data);
    if (e != OK) {
        kv_checked_report(t, DAMAGE_ROW, key);
    }
    return e;
}

bool body_chunk_follows(struct slice before, struct slice key)
{
    return chunk_of(key) % BODY_SHORT_FIRST == 0 ||
           (row_same_body(before, key) && chunk_of(before) + 1 == chunk_of(key));
}

void repl_body_report(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal)
{
    const struct repl_key k = key_chunk(get_be32(prefix), index, ordinal, 0);
    uint32_t sound_chunks;
    enum body_condition condition;
    const enum err e = body_examine(t, get_be32(prefix), index, ordinal, &condition, &sound_chunks);
    kv_checked_report_missing(t, repl_key_slice(&k), e == OK ? sound_chunks : UINT32_MAX);
}

/* The cursor stands at the first of them. */
static enum err gather_short(struct kv_cursor *c, struct slice key, struct slice row,
                             uint8_t scratch[BODY_SHORT_BYTES_MAX], struct slice *out)
{
    struct repl_key next = {.n = (uint8_t)key.n};
    size_t n = 0;
    memcpy(next.b, key.p, key.n);
    for (bool more = true; more && slice_eq(key, repl_key_slice(&next));) {
        struct slice data;
        TRY(body_chunk_read(c->txn, key, row, &data));
        memcpy(scratch + n, data.p, data.n);
        n += data.n;
        if (data.n < BODY_SHORT_DATA || n == BODY_SHORT_BYTES_MAX) {
            break;
        }
        put_be32(next.b + KEY_BODY_BYTES, chunk_of(key) + 1);
        TRY(row_optional(kv_cursor_next(c, &key, &row), &more));
    }
    *out = slice_make(scratch, n);
    return OK;
}

enum err repl_body_start(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                         uint8_t scratch[BODY_SHORT_BYTES_MAX], struct slice *out)
{
    uint32_t replica = get_be32(prefix);
    struct repl_key first = key_chunk(replica, index, ordinal, 0);
    struct slice key;
    struct slice row;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    TRY(kv_cursor_seek(c, repl_key_slice(&first), &key, &row));
    if (is_chunk(key, replica, index, ordinal, BODY_SHORT_FIRST)) {
        return gather_short(c, key, row, scratch, out);
    }
    if (!slice_eq(key, repl_key_slice(&first))) {
        return ERR_NOTFOUND;
    }
    return body_chunk_read(t, key, row, out);
}

/* Appends the part of one chunk that lies in [from, to) of the body. */
static enum err read_chunk(struct kv_txn *t, struct slice key, struct slice row, uint64_t from, uint64_t to,
                           struct buf *out)
{
    struct slice data;
    TRY(body_chunk_read(t, key, row, &data));
    uint64_t chunk_off = chunk_offset(chunk_of(key));
    uint64_t end = chunk_off + data.n;
    if (end < to && data.n < body_chunk_full(chunk_of(key))) {
        return ERR_NOTFOUND; /* the body ends here */
    }
    return buf_append_slice(out, slice_sub(data, u64_minus(from, chunk_off), u64_min(end, to) - chunk_off));
}

enum err body_range_read(struct kv_cursor *c, uint32_t replica, uint64_t index, uint16_t ordinal, uint64_t from,
                         uint64_t to, struct buf *out)
{
    uint32_t chunk = (uint32_t)(from / REPL_BODY_CHUNK_DATA);
    struct repl_key want = key_chunk(replica, index, ordinal, chunk);
    struct slice key;
    struct slice row;
    TRY(kv_cursor_seek(c, repl_key_slice(&want), &key, &row));
    if (is_chunk(key, replica, index, ordinal, BODY_SHORT_FIRST)) {
        chunk = BODY_SHORT_FIRST;
    } else if (is_chunk(key, replica, index, ordinal, chunk)) {
        kv_cursor_prefetch(c, (to - 1) / REPL_BODY_CHUNK_DATA - chunk + 1);
    }
    for (; is_chunk(key, replica, index, ordinal, chunk); chunk++) {
        TRY(read_chunk(c->txn, key, row, from, to, out));
        if (chunk_offset(chunk) + body_chunk_full(chunk) >= to) {
            return OK;
        }
        TRY(kv_cursor_next(c, &key, &row));
    }
    return ERR_NOTFOUND;
}

static bool is_chunk_of(struct slice key, uint32_t replica, uint64_t index, uint16_t ordinal)
{
    struct repl_key body = key_body(replica, 'B', index, ordinal);
    return key.n == KEY_BODY_BYTES + 4 && memcmp(key.p, body.b, KEY_BODY_BYTES) == 0;
}

enum err body_chunk_bytes(struct kv_cursor *c, uint32_t replica, uint64_t index, uint16_t ordinal, uint64_t *out_bytes)
{
    struct repl_key past = key_chunk(replica, index, ordinal, UINT32_MAX);
    struct slice key;
    struct slice row;
    bool found;
    TRY(row_optional(row_before(c, &past, &key, &row), &found));
    if (!found || !is_chunk_of(key, replica, index, ordinal)) {
        *out_bytes = 0;
        return OK;
    }
    if (row.n <= CRC_BYTES || row.n > KV_CHUNK_BYTES) {
        kv_checked_report(c->txn, DAMAGE_ROW, key);
        return ERR_HERE(ERR_CORRUPT);
    }
    *out_bytes = chunk_offset(chunk_of(key)) + row.n - CRC_BYTES;
    return OK;
}

enum err body_examine(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, enum body_condition *out,
                      uint32_t *out_sound)
{
    const struct repl_key from = key_chunk(replica, index, ordinal, 0);
    uint32_t n = 0;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct row_walk w = {.c = c, .replica = replica, .letter = 'B'};
    *out = BODY_ABSENT;
    TRY(row_walk_seek(&w, &from));
    for (; w.more && is_chunk_of(w.key, replica, index, ordinal) && *out != BODY_DAMAGED; n++) {
        struct slice data;
        if (chunk_of(w.key) % BODY_SHORT_FIRST != n || body_chunk_decode(w.key, w.row, &data) != OK) {
            *out = BODY_DAMAGED;
        } else {
            *out = data.n < body_chunk_full(chunk_of(w.key)) ? BODY_WHOLE : BODY_ENDS_FULL;
        }
        TRY(row_walk_next(&w));
    }
    *out_sound = n - (*out == BODY_DAMAGED);
    return OK;
}

enum err body_chunks_delete(struct kv_cursor *c, uint32_t replica, uint64_t index, uint16_t ordinal, size_t *rows_left,
                            size_t *deleted)
{
    struct repl_key from = key_chunk(replica, index, ordinal, 0);
    struct row_walk w = {.c = c, .replica = replica, .letter = 'B'};
    TRY(row_walk_seek(&w, &from));
    while (w.more && is_chunk_of(w.key, replica, index, ordinal)) {
        *rows_left -= *rows_left > 0;
        (*deleted)++;
        TRY(kv_cursor_del(c));
        TRY(row_walk_next(&w));
    }
    return OK;
}

enum err body_drop(struct kv_txn *t, uint32_t replica, uint64_t index)
{
    size_t rows_left = 0;
    size_t deleted = 0;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    TRY(body_chunks_delete(c, replica, index, 0, &rows_left, &deleted));
    return body_chunks_delete(c, replica, index, REPL_ORDINAL_PIECE, &rows_left, &deleted);
}

enum err body_is_dead(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, bool *out_dead)
{
    struct repl_key k = key_body(replica, 'Q', index, ordinal);
    struct slice row;
    return row_optional(kv_get(t, repl_key_slice(&k), &row), out_dead);
}

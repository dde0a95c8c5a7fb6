/* The chunk rows of a body, and the mark that it is dead. */
#include "proto/base/assert.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "replication/log/body_run.h"
#include "replication/log/rows.h"

#define CRC_BYTES 4
#define PLACE_BYTES 14 /* index, ordinal, chunk: what the checksum covers besides the data */

static uint32_t chunk_crc(const uint8_t *key, const uint8_t *p, size_t n)
{
    return crc32c(crc32c(0, key + KEY_HEAD_BYTES, PLACE_BYTES), p, n);
}

enum err body_write(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, uint64_t off,
                    struct slice bytes)
{
    ASSERT(off % REPL_BODY_CHUNK_DATA == 0 && off / REPL_BODY_CHUNK_DATA < UINT32_MAX);
    uint32_t chunk = (uint32_t)(off / REPL_BODY_CHUNK_DATA);
    for (size_t at = 0; at < bytes.n; at += REPL_BODY_CHUNK_DATA) {
        struct slice part = slice_sub(bytes, at, at + REPL_BODY_CHUNK_DATA);
        struct repl_key k = key_chunk(replica, index, ordinal, chunk++);
        uint8_t *row;
        TRY(kv_reserve(t, key_slice(&k), CRC_BYTES + part.n, &row));
        put_le32(row, chunk_crc(k.b, part.p, part.n));
        memcpy(row + CRC_BYTES, part.p, part.n);
    }
    return OK;
}

enum err body_chunk_decode(struct slice key, struct slice row, struct slice *out_data)
{
    if (key.n != KEY_BODY_BYTES + 4 || row.n <= CRC_BYTES || row.n > KV_CHUNK_BYTES) {
        return ERR_CORRUPT;
    }
    struct slice data = slice_sub(row, CRC_BYTES, row.n);
    if (get_le32(row.p) != chunk_crc(key.p, data.p, data.n)) {
        return ERR_CORRUPT;
    }
    *out_data = data;
    return OK;
}

enum err repl_body_first_chunk(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                               struct slice *out)
{
    struct repl_key k = key_chunk(get_be32(prefix), index, ordinal, 0);
    struct slice row;
    TRY(kv_get(t, key_slice(&k), &row));
    return body_chunk_decode(key_slice(&k), row, out);
}

/* Appends the part of one chunk that lies in [from, to) of the body. */
static enum err read_chunk(struct slice key, struct slice row, uint64_t chunk_off, uint64_t from, uint64_t to,
                           struct buf *out)
{
    struct slice data;
    TRY(body_chunk_decode(key, row, &data));
    uint64_t end = chunk_off + data.n;
    if (end < to && data.n < REPL_BODY_CHUNK_DATA) {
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
    TRY(kv_cursor_seek(c, key_slice(&want), &key, &row));
    for (;;) {
        uint64_t off = (uint64_t)chunk * REPL_BODY_CHUNK_DATA;
        want = key_chunk(replica, index, ordinal, chunk++);
        if (!slice_eq(key, key_slice(&want))) {
            return ERR_NOTFOUND;
        }
        TRY(read_chunk(key, row, off, from, to, out));
        if (off + REPL_BODY_CHUNK_DATA >= to) {
            return OK;
        }
        TRY(kv_cursor_next(c, &key, &row));
    }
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
        return ERR_CORRUPT;
    }
    *out_bytes = (uint64_t)get_be32(key.p + KEY_BODY_BYTES) * REPL_BODY_CHUNK_DATA + row.n - CRC_BYTES;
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
    return row_optional(kv_get(t, key_slice(&k), &row), out_dead);
}

/* Staged bodies: pieces that CHUNK entries bring, found by piece rows index(8) offset(8) -> piece's index(8) bytes(4)
 * [raw bytes(4)] crc(4). Decided at apply, so every replica has the same pieces at the same index, and a log that is
 * cut back takes nothing with it that was applied. */
#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "replication/log/body_run.h"
#include "replication/log/rows.h"

#define CRC_BYTES 4
#define PLAIN_ROW_BYTES 16
#define PACKED_ROW_BYTES 20

size_t body_piece_put(const struct body_piece *p, uint8_t out[BODY_PIECE_BYTES_MAX])
{
    put_le64(out, p->staged);
    put_le64(out + 8, p->offset);
    if (p->raw_bytes == 0) {
        return BODY_PIECE_BYTES;
    }
    put_le32(out + BODY_PIECE_BYTES, p->raw_bytes);
    return BODY_PIECE_BYTES_MAX;
}

enum err body_piece_get(struct slice data, struct body_piece *out)
{
    if (data.n != BODY_PIECE_BYTES && data.n != BODY_PIECE_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct body_piece){.staged = get_le64(data.p), .offset = get_le64(data.p + 8)};
    if (data.n == BODY_PIECE_BYTES_MAX) {
        out->raw_bytes = get_le32(data.p + BODY_PIECE_BYTES);
    }
    return OK;
}

static uint32_t row_crc(const uint8_t *key, const uint8_t *row, size_t row_bytes)
{
    return crc32c(crc32c(0, key + KEY_HEAD_BYTES, KEY_PIECE_BYTES - KEY_HEAD_BYTES), row, row_bytes - CRC_BYTES);
}

enum err body_piece_row_decode(struct slice key, struct slice row, struct repl_piece *out)
{
    if (key.n != KEY_PIECE_BYTES || (row.n != PLAIN_ROW_BYTES && row.n != PACKED_ROW_BYTES) ||
        get_le32(row.p + row.n - CRC_BYTES) != row_crc(key.p, row.p, row.n) || get_le32(row.p + 8) == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct repl_piece){
        .offset = get_be64(key.p + KEY_INDEX_BYTES), .index = get_le64(row.p), .bytes = get_le32(row.p + 8)};
    if (row.n == PACKED_ROW_BYTES) {
        out->raw_bytes = get_le32(row.p + 12);
    }
    return OK;
}

bool body_piece_is_of(struct slice key, uint32_t replica, uint64_t staged)
{
    return key.n == KEY_PIECE_BYTES && key_under(key, replica, 'P') && get_be64(key.p + KEY_HEAD_BYTES) == staged;
}

static uint64_t end_of(const struct repl_piece *piece)
{
    return piece->offset + repl_piece_span(piece->bytes, piece->raw_bytes);
}

/* The last piece that begins at or before `offset`. ERR_NOTFOUND. */
static enum err piece_at(struct kv_cursor *c, uint32_t replica, uint64_t staged, uint64_t offset,
                         struct repl_piece *out)
{
    struct repl_key want = key_piece(replica, staged, offset);
    struct slice key;
    struct slice row;
    bool found;
    TRY(row_optional(kv_cursor_seek(c, repl_key_slice(&want), &key, &row), &found));
    if (!found || !slice_eq(key, repl_key_slice(&want))) {
        TRY(kv_cursor_prev(c, &key, &row));
    }
    if (!body_piece_is_of(key, replica, staged)) {
        return ERR_NOTFOUND;
    }
    return body_piece_row_decode(key, row, out);
}

static enum err piece_holding(struct kv_cursor *c, uint32_t replica, uint64_t staged, uint64_t offset,
                              struct repl_piece *out)
{
    struct repl_piece piece;
    TRY(piece_at(c, replica, staged, offset, &piece));
    if (offset >= end_of(&piece)) {
        return ERR_NOTFOUND;
    }
    *out = piece;
    return OK;
}

enum err repl_body_piece(struct kv_txn *t, const uint8_t prefix[5], uint64_t staged, uint64_t offset,
                         struct repl_piece *out)
{
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    return piece_holding(c, get_be32(prefix), staged, offset, out);
}

enum err body_pieces_bytes(struct kv_cursor *c, uint32_t replica, uint64_t staged, uint64_t *out_bytes)
{
    struct repl_piece piece;
    bool found;
    TRY(row_optional(piece_at(c, replica, staged, UINT64_MAX, &piece), &found));
    if (found) {
        *out_bytes = end_of(&piece);
    }
    return OK;
}

enum err body_pieces_read(struct kv_cursor *c, uint32_t replica, uint64_t staged, uint64_t from, uint64_t to,
                          struct buf *out)
{
    while (from < to) {
        struct repl_piece piece;
        TRY(piece_holding(c, replica, staged, from, &piece));
        if (piece.raw_bytes != 0) {
            return ERR_UNSUPPORTED;
        }
        uint64_t upto = u64_min(to, end_of(&piece));
        TRY(body_range_read(c, replica, piece.index, REPL_ORDINAL_PIECE, from - piece.offset, upto - piece.offset,
                            out));
        from = upto;
    }
    return OK;
}

enum err body_piece_store(struct kv_txn *t, uint32_t replica, uint64_t index, const struct body_piece *p,
                          uint32_t bytes)
{
    struct repl_key k = key_piece(replica, p->staged, p->offset);
    uint8_t row[PACKED_ROW_BYTES];
    size_t n = PLAIN_ROW_BYTES;
    put_le64(row, index);
    put_le32(row + 8, bytes);
    if (p->raw_bytes != 0) {
        put_le32(row + 12, p->raw_bytes);
        n = PACKED_ROW_BYTES;
    }
    put_le32(row + n - CRC_BYTES, row_crc(k.b, row, n));
    return kv_put(t, repl_key_slice(&k), slice_make(row, n));
}

/* Compares the piece with those that the body has: it continues them, repeats one, or is refused. A repetition covers
 * the same bytes of the body, in either form. */
static enum err check_piece(struct kv_cursor *c, uint32_t replica, const struct body_piece *p, uint32_t bytes,
                            bool *out_adds, enum err *out_status)
{
    struct repl_piece before;
    uint64_t have = 0;
    TRY(body_pieces_bytes(c, replica, p->staged, &have));
    bool found;
    TRY(row_optional(piece_at(c, replica, p->staged, p->offset, &before), &found));
    bool repeats =
        found && before.offset == p->offset && end_of(&before) == p->offset + repl_piece_span(bytes, p->raw_bytes);
    *out_adds = p->offset == have && !repeats;
    *out_status = *out_adds || repeats ? OK : ERR_INVAL;
    return OK;
}

enum err body_piece_place(struct kv_txn *t, uint32_t replica, const struct body_piece *p, uint32_t bytes,
                          bool *out_adds, enum err *out_status)
{
    bool dead = false;
    *out_adds = false;
    *out_status = ERR_STALE;
    TRY(body_is_dead(t, replica, p->staged, 0, &dead));
    if (dead) {
        return OK;
    }
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    return check_piece(c, replica, p, bytes, out_adds, out_status);
}

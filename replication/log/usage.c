#include "replication/log/usage.h"

#include "proto/base/hash.h"
#include "proto/base/scope.h"
#include "replication/log/body_load.h"
#include "replication/log/body_run.h"
#include "replication/log/replica_load.h"
#include "replication/log/row_checksum.h"
#include "replication/log/rows.h"

/* A write of the state has to look its row's old size up. So only one key in so many is counted, that many times. */
#define STATE_SAMPLE 8
#define PAGE_BYTES 4096
#define INLINE_BYTES_MAX 2000 /* LMDB gives a larger value a page of its own */
#define NODE_BYTES 14         /* of a leaf for each row, with the replica's number */
#define CHUNK_KEY_BYTES (KEY_BODY_BYTES + 4 - KEY_REPLICA_BYTES)
#define CHUNK_CRC_BYTES 4
#define ROW_FIELDS 6
#define FIELDS_BYTES ((size_t)8 * ROW_FIELDS)

static uint64_t not_negative(int64_t n)
{
    return n < 0 ? 0 : (uint64_t)n;
}

uint64_t usage_live_bytes(const struct usage *u)
{
    return not_negative(u->state) + not_negative(u->bodies - u->dead);
}

uint64_t usage_log_bytes(const struct usage *u)
{
    return not_negative(u->log) + not_negative(u->dead);
}

/* --- what rows take --- */

/* Leaves are about four fifths full. */
static int64_t row_bytes(size_t key_n, size_t value_n)
{
    if (value_n == KV_WRITE_NO_ROW) {
        return 0;
    }
    if (value_n > INLINE_BYTES_MAX) {
        return (int64_t)(NODE_BYTES + key_n + (value_n + PAGE_BYTES - 1) / PAGE_BYTES * PAGE_BYTES);
    }
    return (int64_t)(NODE_BYTES + key_n + value_n) * 5 / 4;
}

/* Adds the chunks of a body: all but the last one are full. */
static enum err add_chunks(struct kv_cursor *c, uint32_t replica, uint64_t index, uint16_t ordinal, int64_t *io_bytes)
{
    struct repl_key past = key_chunk(replica, index, ordinal, UINT32_MAX);
    struct slice key;
    struct slice row;
    bool found;
    TRY(row_optional(row_before(c, &past, &key, &row), &found));
    if (found && key.n == past.n && memcmp(key.p, past.b, KEY_BODY_BYTES) == 0) {
        uint32_t last = get_be32(key.p + KEY_BODY_BYTES);
        *io_bytes += (last % BODY_SHORT_FIRST) * row_bytes(CHUNK_KEY_BYTES, CHUNK_CRC_BYTES + body_chunk_full(last)) +
                     row_bytes(CHUNK_KEY_BYTES, row.n);
    }
    return OK;
}

static enum err add_pieces(struct kv_cursor *c, uint32_t replica, uint64_t staged, int64_t *io_bytes)
{
    struct repl_key from = key_piece(replica, staged, 0);
    struct row_walk w = {.c = c, .replica = replica, .letter = 'P'};
    TRY(row_walk_seek(&w, &from));
    while (w.more && body_piece_is_of(w.key, replica, staged)) {
        struct repl_piece piece;
        TRY(body_piece_row_decode(w.key, w.row, &piece));
        TRY(add_chunks(c, replica, piece.index, REPL_ORDINAL_PIECE, io_bytes));
        from = key_piece(replica, staged, piece.offset + 1);
        TRY(row_walk_seek(&w, &from));
    }
    return OK;
}

/* Adds the body that a 'Q' row names. */
static enum err add_dead(struct kv_txn *t, uint32_t replica, struct slice rest, struct usage *u)
{
    int64_t bytes = 0;
    if (rest.n != KEY_BODY_BYTES - KEY_REPLICA_BYTES) {
        return OK; /* the purge finds it corrupt */
    }
    uint64_t index = get_be64(rest.p + 1);
    uint16_t ordinal = get_be16(rest.p + 9);
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    TRY(add_chunks(c, replica, index, ordinal, &bytes));
    if (bytes == 0 && ordinal == 0) {
        TRY(add_pieces(c, replica, index, &bytes));
    }
    u->dead += bytes;
    return OK;
}

static bool is_sampled(struct slice rest)
{
    return crc32c(0, rest.p, rest.n) * 0x9e3779b1u <= UINT32_MAX / STATE_SAMPLE;
}

/* --- writes --- */

/* By how much the write changes its row's bytes. */
static enum err row_growth(const struct kv_write *w, bool is_new, int64_t *out)
{
    size_t key_n = w->key.n - KEY_REPLICA_BYTES;
    size_t old_bytes = is_new ? KV_WRITE_NO_ROW : w->old_bytes;
    if (old_bytes == KV_WRITE_UNKNOWN) {
        struct slice row;
        bool found;
        TRY(row_optional(kv_get(w->txn, w->key, &row), &found));
        old_bytes = found ? row.n : KV_WRITE_NO_ROW;
    }
    *out = row_bytes(key_n, w->new_bytes) - row_bytes(key_n, old_bytes);
    return OK;
}

static enum err chunk_wrote(struct usage *u, const struct kv_write *w, uint64_t applied)
{
    bool deleted = w->new_bytes == KV_WRITE_NO_ROW;
    bool with_entry = w->key.n >= KEY_INDEX_BYTES && get_be64(w->key.p + KEY_HEAD_BYTES) > applied;
    int64_t growth;
    TRY(row_growth(w, with_entry && !deleted, &growth));
    u->bodies += growth;
    if (deleted && !with_entry) {
        u->dead += growth;
    }
    return OK;
}

enum err usage_wrote(struct usage *u, const struct kv_write *w, uint64_t applied)
{
    struct slice rest = key_without_replica(w->key);
    bool deleted = w->new_bytes == KV_WRITE_NO_ROW;
    int64_t growth = 0;
    if (rest.p[0] == 'B') {
        return chunk_wrote(u, w, applied);
    }
    if (rest.p[0] == 'Q' && !deleted) {
        return add_dead(w->txn, get_be32(w->key.p), rest, u);
    }
    if (rest.p[0] == 'L') {
        TRY(row_growth(w, !deleted, &growth));
        u->log += growth;
    } else if (rest.p[0] == 'S' && is_sampled(rest)) {
        TRY(row_growth(w, false, &growth));
        u->state += STATE_SAMPLE * growth;
    }
    return OK;
}

enum err usage_copied(struct usage *u, const struct kv_write *w)
{
    const int64_t dead = u->dead;
    if (key_without_replica(w->key).p[0] == 'Q') {
        return OK;
    }
    TRY(usage_wrote(u, w, UINT64_MAX));
    u->dead = dead;
    return OK;
}

/* --- counting again --- */

static bool has_row_before(const struct replica_rows *w, struct slice end)
{
    return w->more && (end.n == 0 || slice_cmp(w->rest, end) < 0);
}

static enum err count_row(struct usage *u, struct kv_txn *t, const struct replica_rows *w)
{
    int64_t bytes = row_bytes(w->rest.n, w->row.n);
    if (w->rest.p[0] == 'Q') {
        return add_dead(t, w->replica, w->rest, u);
    }
    if (w->rest.p[0] == 'S' && u->has_digest) {
        u->digest += row_digest(w->rest, w->row);
    }
    if (w->rest.p[0] == 'B') {
        u->bodies += bytes;
    } else if (w->rest.p[0] == 'L') {
        u->log += bytes;
    } else if (w->rest.p[0] == 'S' && is_sampled(w->rest)) {
        u->state += STATE_SAMPLE * bytes;
    }
    return OK;
}

enum err usage_count(struct usage *u, struct kv_txn *t, uint32_t replica, struct key_rest *io_from, struct slice end,
                     size_t *io_rows_left, bool *out_done)
{
    struct usage sum = *u;
    size_t rows_left = *io_rows_left;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct replica_rows w = {.c = c, .replica = replica};
    TRY(replica_rows_seek(&w, key_rest_slice(io_from)));
    for (; has_row_before(&w, end) && rows_left > 0; rows_left--) {
        TRY(count_row(&sum, t, &w));
        TRY(replica_rows_next(&w));
    }
    if (w.more) {
        key_rest_set(io_from, w.rest);
    }
    *u = sum;
    *io_rows_left = rows_left;
    *out_done = !has_row_before(&w, end);
    return OK;
}

/* Lists the dead bodies among the next rows, and loads each letter's rows before it goes over them. */
static enum err dead_bodies_list(struct replica_rows *w, struct slice end, size_t rows, struct buf *out)
{
    for (uint8_t letter = 0; has_row_before(w, end) && rows > 0; rows--) {
        if (w->rest.p[0] != letter) {
            letter = w->rest.p[0];
            replica_load_letter(w->c->txn, w->replica, w->rest, rows + 1, 0);
        }
        if (letter == 'Q' && w->rest.n == KEY_BODY_BYTES - KEY_REPLICA_BYTES) {
            const struct body_part part = {get_be64(w->rest.p + 1), get_be16(w->rest.p + 9), 0, UINT32_MAX};
            TRY(body_parts_add(out, part));
        }
        TRY(replica_rows_next(w));
    }
    return OK;
}

enum err usage_count_load(struct kv_txn *t, uint32_t replica, struct key_rest from, struct slice end, size_t rows)
{
    SCOPED_BUF(dead, SIZE_MAX / 2);
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct replica_rows w = {.c = c, .replica = replica};
    TRY(replica_rows_seek(&w, key_rest_slice(&from)));
    TRY(dead_bodies_list(&w, end, rows, &dead));
    body_parts_load(t, replica, &dead, KV_LOAD_KEYS);
    return OK;
}

/* --- its row: applied, the log's last index, the four numbers, the digest if there is one, crc --- */

static struct repl_key usage_key(uint32_t replica)
{
    return key_beside_meta(replica, 'b');
}

struct slice usage_encode(const struct repl_meta *m, const struct usage *u, uint8_t row[USAGE_ROW_BYTES_MAX])
{
    _Static_assert(FIELDS_BYTES + 8 == USAGE_ROW_BYTES_MAX, "the fields, the digest and the crc");
    const uint64_t fields[ROW_FIELDS] = {m->applied,          m->log_last,       (uint64_t)u->state,
                                         (uint64_t)u->bodies, (uint64_t)u->dead, (uint64_t)u->log};
    const size_t n = FIELDS_BYTES + (u->has_digest ? 4 : 0);
    for (size_t i = 0; i < ROW_FIELDS; i++) {
        put_le64(row + 8 * i, fields[i]);
    }
    put_le32(row + FIELDS_BYTES, u->digest);
    put_le32(row + n, crc32c(0, row, n));
    return slice_make(row, n + 4);
}

enum err usage_put(struct kv_txn *t, uint32_t replica, const struct repl_meta *m, const struct usage *u)
{
    struct repl_key k = usage_key(replica);
    uint8_t row[USAGE_ROW_BYTES_MAX];
    return kv_put(t, repl_key_slice(&k), usage_encode(m, u, row));
}

enum err usage_drop(struct kv_txn *t, uint32_t replica)
{
    struct repl_key k = usage_key(replica);
    bool found;
    return row_optional(kv_del(t, repl_key_slice(&k)), &found);
}

bool usage_is_dropped_by(const struct kv_write *w)
{
    if (w->new_bytes != KV_WRITE_NO_ROW) {
        return false;
    }
    const struct repl_key k = usage_key(0);
    return slice_eq(key_without_replica(w->key), key_without_replica(repl_key_slice(&k)));
}

enum err usage_get(struct kv_txn *t, uint32_t replica, const struct repl_meta *m, struct usage *out)
{
    struct repl_key k = usage_key(replica);
    struct slice row;
    TRY(kv_get(t, repl_key_slice(&k), &row));
    const bool has_digest = row.n == FIELDS_BYTES + 8;
    if ((row.n != FIELDS_BYTES + 4 && !has_digest) || get_le32(row.p + row.n - 4) != crc32c(0, row.p, row.n - 4) ||
        get_le64(row.p) != m->applied || get_le64(row.p + 8) != m->log_last) {
        return ERR_NOTFOUND;
    }
    *out = (struct usage){.state = (int64_t)get_le64(row.p + 16),
                          .bodies = (int64_t)get_le64(row.p + 24),
                          .dead = (int64_t)get_le64(row.p + 32),
                          .log = (int64_t)get_le64(row.p + 40),
                          .digest = has_digest ? get_le32(row.p + FIELDS_BYTES) : 0,
                          .has_digest = has_digest};
    return OK;
}

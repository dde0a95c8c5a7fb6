#include "replication/log/log.h"

#include "proto/base/assert.h"
#include "proto/base/hash.h"
#include "proto/base/minmax.h"
#include "replication/log/row_checksum.h"
#include "replication/log/rows.h"

/* Log row: term(8) type(1) zero(3) body bytes(4) data bytes(4) crc32c(4), then data. crc32c: over index(8, big-endian
 * as in the key), the header without the crc, and all the data. */
#define ROW_HEAD_BYTES 24
#define ROW_CRC_AT 20
#define ROW_DATA_MAX (KV_CHUNK_BYTES - ROW_HEAD_BYTES)
#define PART_BYTES (KV_CHUNK_BYTES - ROW_TRAILER_BYTES) /* of the rest, which is read in parts of any size */

#define META_VERSION 1
#define META_VERSION_FLOOR 2 /* with the two fields of the floor */
#define META_FIELDS 11
#define META_FIELDS_FLOOR 13
#define META_BYTES(fields) (4 + (size_t)(fields)*8 + 4)

/* --- meta --- */

static uint32_t meta_version(size_t n_fields)
{
    return n_fields == META_FIELDS ? META_VERSION : META_VERSION_FLOOR;
}

enum err log_meta_put(struct kv_txn *t, uint32_t replica, const struct repl_meta *m)
{
    const uint64_t fields[] = {
        m->node,      m->term,        m->vote,           m->applied,       m->log_first,
        m->log_last,  m->last_term,   m->snapshot_index, m->snapshot_term, m->snapshot_configuration,
        m->log_bytes, m->floor_index, m->floor_term};
    const size_t n = m->floor_index == 0 ? META_FIELDS : META_FIELDS_FLOOR;
    uint8_t row[META_BYTES(META_FIELDS_FLOOR)];
    struct repl_key k = key_head(replica, 'M');
    put_le32(row, meta_version(n));
    for (size_t i = 0; i < n; i++) {
        put_le64(row + 4 + 8 * i, fields[i]);
    }
    put_le32(row + META_BYTES(n) - 4, crc32c(0, row, META_BYTES(n) - 4));
    return kv_put(t, repl_key_slice(&k), slice_make(row, META_BYTES(n)));
}

/* Fields of a row of its version and size; 0: it is none. */
static size_t meta_fields(struct slice row)
{
    size_t n = row.n == META_BYTES(META_FIELDS) ? META_FIELDS : META_FIELDS_FLOOR;
    if (row.n != META_BYTES(n) || get_le32(row.p) != meta_version(n) ||
        get_le32(row.p + row.n - 4) != crc32c(0, row.p, row.n - 4)) {
        return 0;
    }
    return n;
}

static bool log_is_sane(const struct repl_meta *m)
{
    if (m->log_first == m->log_last + 1 && m->last_term != m->snapshot_term) {
        return false; /* an empty log ends with the snapshot */
    }
    return m->log_first >= 1 && m->log_first <= m->log_last + 1 && m->applied <= m->log_last &&
           m->applied + 1 >= m->log_first && m->snapshot_index + 1 >= m->log_first && m->snapshot_index <= m->applied &&
           m->last_term <= m->term && m->log_last < UINT64_MAX / 2 && m->term < UINT64_MAX / 2;
}

static bool meta_is_sane(const struct repl_meta *m)
{
    return m->node != 0 && log_is_sane(m) && (m->snapshot_index == 0) == (m->snapshot_configuration == 0) &&
           (m->snapshot_index == 0) == (m->snapshot_term == 0) && m->snapshot_configuration <= m->snapshot_index &&
           (m->floor_index == 0) == (m->floor_term == 0) && m->floor_term <= m->term;
}

enum err log_meta_get(struct kv_txn *t, uint32_t replica, struct repl_meta *out)
{
    struct repl_meta m;
    uint64_t *const fields[] = {
        &m.node,      &m.term,        &m.vote,           &m.applied,       &m.log_first,
        &m.log_last,  &m.last_term,   &m.snapshot_index, &m.snapshot_term, &m.snapshot_configuration,
        &m.log_bytes, &m.floor_index, &m.floor_term};
    struct slice row;
    struct repl_key k = key_head(replica, 'M');
    TRY(kv_get(t, repl_key_slice(&k), &row));
    const size_t n = meta_fields(row);
    if (n == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memset(&m, 0, sizeof(m));
    for (size_t i = 0; i < n; i++) {
        *fields[i] = get_le64(row.p + 4 + 8 * i);
    }
    if (!meta_is_sane(&m)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = m;
    return OK;
}

/* --- entries --- */

static uint32_t log_row_crc(uint64_t index, const uint8_t *head)
{
    uint8_t place[8];
    put_be64(place, index);
    return crc32c(crc32c(0, place, sizeof(place)), head, ROW_CRC_AT);
}

enum err log_entry_put(struct kv_txn *t, uint32_t replica, const struct log_entry *e)
{
    size_t first = u64_min(e->data.n, ROW_DATA_MAX);
    struct repl_key k = key_index(replica, 'L', e->index);
    uint8_t *row;
    ASSERT(e->data.n <= REPL_ENTRY_BYTES_MAX);
    TRY(kv_reserve(t, repl_key_slice(&k), ROW_HEAD_BYTES + first, &row));
    memset(row, 0, ROW_HEAD_BYTES);
    put_le64(row, e->term);
    row[8] = (uint8_t)e->type;
    put_le32(row + 12, e->body_bytes);
    put_le32(row + 16, (uint32_t)e->data.n);
    put_le32(row + ROW_CRC_AT, crc32c(log_row_crc(e->index, row), e->data.p, e->data.n));
    if (first > 0) {
        memcpy(row + ROW_HEAD_BYTES, e->data.p, first);
    }
    uint16_t chunk = 1;
    for (size_t at = first; at < e->data.n; at += PART_BYTES) {
        k = key_log_chunk(replica, e->index, chunk++);
        TRY(kv_put(t, repl_key_slice(&k), slice_sub(e->data, at, at + PART_BYTES)));
    }
    return OK;
}

struct row_head {
    struct log_entry entry; /* without data */
    uint32_t data_bytes;
};

/* ERR_CORRUPT when the row cannot be one; the checksum is not looked at. */
static enum err row_head_decode(struct slice row, uint64_t index, struct row_head *out)
{
    if (row.n < ROW_HEAD_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    uint8_t type = row.p[8];
    uint32_t data_bytes = get_le32(row.p + 16);
    size_t first = u64_min(data_bytes, ROW_DATA_MAX);
    if (type < REPL_ENTRY_COMMAND || type > REPL_ENTRY_TYPE_MAX || data_bytes > REPL_ENTRY_BYTES_MAX ||
        row.n != ROW_HEAD_BYTES + first) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memset(out, 0, sizeof(*out));
    out->entry.index = index;
    out->entry.term = get_le64(row.p);
    out->entry.type = (enum repl_entry_type)type;
    out->entry.body_bytes = get_le32(row.p + 12);
    out->data_bytes = data_bytes;
    return OK;
}

static enum err read_continuations(struct kv_txn *t, uint32_t replica, uint64_t index, size_t data_bytes,
                                   struct buf *data)
{
    for (uint16_t chunk = 1; data->len < data_bytes; chunk++) {
        struct repl_key k = key_log_chunk(replica, index, chunk);
        struct slice part;
        TRY(row_required(kv_get(t, repl_key_slice(&k), &part)));
        if (part.n == 0 || part.n > data_bytes - data->len) {
            return ERR_HERE(ERR_CORRUPT);
        }
        TRY(buf_append_slice(data, part));
    }
    return OK;
}

enum err log_entry_get(struct kv_txn *t, uint32_t replica, uint64_t index, struct log_entry *out, struct buf *scratch)
{
    struct repl_key k = key_index(replica, 'L', index);
    struct row_head head;
    struct slice row;
    TRY(kv_get(t, repl_key_slice(&k), &row));
    TRY(row_head_decode(row, index, &head));
    uint32_t stored = get_le32(row.p + ROW_CRC_AT);
    uint32_t crc = log_row_crc(index, row.p);
    buf_reset(scratch);
    TRY(buf_append_slice(scratch, slice_sub(row, ROW_HEAD_BYTES, row.n)));
    TRY(read_continuations(t, replica, index, head.data_bytes, scratch));
    head.entry.data = buf_slice(scratch);
    if (crc32c(crc, head.entry.data.p, head.entry.data.n) != stored) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = head.entry;
    return OK;
}

/* --- trim --- */

/* Deletes the rows of a letter below `below`, but keeps the newest of them: the range that reaches into the log, or the
 * configuration in force. Not bounded: there are few such rows (terms and membership changes). *out_kept is the index
 * of the one that is kept, 0 when there is none. */
static enum err trim_older(struct kv_txn *t, struct kv_cursor *c, uint32_t replica, char letter, uint64_t below,
                           uint64_t *out_kept)
{
    struct repl_key from = key_head(replica, letter);
    struct row_walk w = {.c = c, .replica = replica, .letter = letter};
    uint64_t kept = 0;
    TRY(row_walk_seek(&w, &from));
    while (w.more) {
        if (w.key.n != KEY_INDEX_BYTES) {
            return ERR_HERE(ERR_CORRUPT);
        }
        uint64_t index = get_be64(w.key.p + KEY_HEAD_BYTES);
        if (index >= below) {
            break;
        }
        if (kept != 0) {
            struct repl_key older = key_index(replica, letter, kept);
            TRY(kv_del(t, repl_key_slice(&older)));
        }
        kept = index;
        from = key_index(replica, letter, index + 1);
        TRY(row_walk_seek(&w, &from));
    }
    *out_kept = kept;
    return OK;
}

enum err log_row_make_trimmable(struct kv_txn *t, uint32_t replica, uint64_t index, uint8_t *row, size_t n)
{
    const struct repl_key past = key_index(replica, 'T', index + 1);
    struct log_range range;
    struct row_head head;
    struct slice key;
    struct slice value;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    TRY(row_required(row_before(c, &past, &key, &value)));
    if (n < ROW_HEAD_BYTES || n > KV_CHUNK_BYTES || !key_under(key, replica, 'T')) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(log_range_decode(key, value, &range));
    put_le64(row, range.term);
    if (row_head_decode(slice_make(row, n), index, &head) != OK) {
        row[8] = REPL_ENTRY_COMMAND;
        put_le32(row + 16, (uint32_t)(n - ROW_HEAD_BYTES));
    }
    return OK;
}

/* The log's head is the entry after this one, whose first row is given. */
static enum err trim_head(struct repl_meta *m, uint64_t index, struct slice row)
{
    struct row_head head;
    if (index != m->log_first) {
        return ERR_HERE(ERR_CORRUPT);
    }
    TRY(row_head_decode(row, index, &head));
    m->log_bytes = u64_minus(m->log_bytes, (uint64_t)head.data_bytes + head.entry.body_bytes);
    m->log_first = index + 1;
    m->snapshot_index = index;
    m->snapshot_term = head.entry.term;
    return OK;
}

/* Deletes entry rows from the head. Once rows_max rows are gone it stops in front of the next entry. */
static enum err trim_entries(struct kv_cursor *c, uint32_t replica, struct repl_meta *m, uint64_t last_index,
                             size_t rows_max, size_t *rows)
{
    struct repl_key from = key_index(replica, 'L', m->log_first);
    struct row_walk w = {.c = c, .replica = replica, .letter = 'L'};
    TRY(row_walk_seek(&w, &from));
    while (w.more && w.key.n >= KEY_INDEX_BYTES) {
        uint64_t index = get_be64(w.key.p + KEY_HEAD_BYTES);
        if (w.key.n == KEY_INDEX_BYTES) {
            if (index > last_index || *rows >= rows_max) {
                return OK;
            }
            TRY(trim_head(m, index, w.row));
        }
        TRY(kv_cursor_del(c));
        (*rows)++;
        TRY(row_walk_next(&w));
    }
    return ERR_HERE(ERR_CORRUPT); /* the log's last entry always stays: the walk ends in front of it */
}

enum err log_trim(struct kv_txn *t, uint32_t replica, struct repl_meta *m, uint64_t last_index, size_t rows_max,
                  size_t *out_rows)
{
    uint64_t kept;
    size_t rows = 0;
    ASSERT(last_index < m->log_last && last_index <= m->applied);
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    TRY(trim_entries(c, replica, m, last_index, rows_max, &rows));
    *out_rows = rows;
    if (rows == 0) {
        return OK;
    }
    TRY(trim_older(t, c, replica, 'T', m->log_first + 1, &kept));
    TRY(trim_older(t, c, replica, 'C', m->log_first, &kept));
    if (kept == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    m->snapshot_configuration = kept;
    return OK;
}

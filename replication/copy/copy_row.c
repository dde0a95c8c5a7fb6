#include "replication/copy/copy_row.h"

#include "replication/log/rows.h"

enum err copy_row_put(struct buf *out, struct slice key, struct slice value, uint8_t flags)
{
    uint8_t *p;
    TRY(buf_reserve(out, COPY_ROW_HEAD_BYTES + key.n + value.n, &p));
    put_le16(p, (uint16_t)key.n);
    p[2] = flags;
    put_le32(p + 3, (uint32_t)value.n);
    memcpy(p + COPY_ROW_HEAD_BYTES, key.p, key.n);
    if (value.n > 0) {
        memcpy(p + COPY_ROW_HEAD_BYTES + key.n, value.p, value.n);
    }
    buf_commit(out, COPY_ROW_HEAD_BYTES + key.n + value.n);
    return OK;
}

static enum err write_row(struct kv_txn *t, uint32_t replica, struct slice rest, struct slice value, bool gone)
{
    uint8_t key[KV_KEY_BYTES_MAX];
    put_be32(key, replica);
    memcpy(key + 4, rest.p, rest.n);
    if (!gone) {
        return kv_put(t, slice_make(key, 4 + rest.n), value);
    }
    enum err e = kv_del(t, slice_make(key, 4 + rest.n));
    return e == ERR_NOTFOUND ? OK : e;
}

enum err copy_row_get_any(struct reader *r, struct slice *out_key, struct slice *out_value, bool *out_gone)
{
    uint16_t key_n = reader_le16(r);
    uint8_t flags = reader_u8(r);
    uint32_t value_n = reader_le32(r);
    *out_key = reader_bytes(r, key_n);
    *out_value = reader_bytes(r, value_n);
    *out_gone = (flags & COPY_ROW_GONE) != 0;
    if (r->failed || out_key->n == 0 || out_key->n > KEY_REST_BYTES_MAX) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err copy_row_get(struct reader *r, struct slice *out_key, struct slice *out_value, bool *out_gone)
{
    TRY(copy_row_get_any(r, out_key, out_value, out_gone));
    if (!copy_has_letter(out_key->p[0])) {
        return ERR_HERE(ERR_CORRUPT);
    }
    return OK;
}

enum err copy_rows_write(struct kv_txn *t, uint32_t replica, struct slice rows, uint64_t *out_n)
{
    struct reader r = reader_make(rows);
    uint64_t n = 0;
    for (; reader_left(&r) > 0; n++) {
        struct slice key;
        struct slice value;
        bool gone;
        TRY(copy_row_get(&r, &key, &value, &gone));
        if (t != NULL) {
            TRY(write_row(t, replica, key, value, gone));
        }
    }
    *out_n = n;
    return OK;
}

enum err copy_drop_later_bodies(struct kv_txn *t, uint32_t replica, uint64_t index)
{
    struct repl_key from = key_index(replica, 'B', index + 1);
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct row_walk w = {.c = c, .replica = replica, .letter = 'B'};
    TRY(row_walk_seek(&w, &from));
    while (w.more) {
        TRY(kv_cursor_del(c));
        TRY(row_walk_next(&w));
    }
    return OK;
}

#include "replication/log/body.h"

#include "replication/log/body_run.h"
#include "replication/log/rows.h"

static _Thread_local uint64_t kills;

static enum err body_read(struct kv_txn *t, uint32_t replica, uint64_t index, uint16_t ordinal, uint64_t from,
                          uint64_t to, struct buf *out)
{
    size_t len = out->len;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    enum err e = body_range_read(c, replica, index, ordinal, from, to, out);
    if (e != ERR_NOTFOUND || ordinal != 0) {
        return e;
    }
    buf_truncate(out, len);
    return body_pieces_read(c, replica, index, from, to, out); /* a staged body has no chunks of its own */
}

enum err repl_body_read(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal, uint64_t off,
                        size_t n, struct buf *out)
{
    size_t len = out->len;
    if (n == 0) {
        return OK;
    }
    if (off > UINT64_MAX - n || (off + n) / REPL_BODY_CHUNK_DATA >= BODY_SHORT_FIRST) {
        return ERR_NOTFOUND;
    }
    enum err e = body_read(t, get_be32(prefix), index, ordinal, off, off + n, out);
    if (e != OK) {
        buf_truncate(out, len);
    }
    return e;
}

enum err repl_body_bytes(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal,
                         uint64_t *out_bytes)
{
    uint32_t replica = get_be32(prefix);
    uint64_t bytes = 0;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    TRY(body_chunk_bytes(c, replica, index, ordinal, &bytes));
    if (bytes == 0 && ordinal == 0) {
        TRY(body_pieces_bytes(c, replica, index, &bytes));
    }
    *out_bytes = bytes;
    return OK;
}

enum err repl_body_kill(struct kv_txn *t, const uint8_t prefix[5], uint64_t index, uint16_t ordinal, uint64_t now_ms)
{
    struct repl_key k = key_body(get_be32(prefix), 'Q', index, ordinal);
    struct slice row;
    uint8_t time[BODY_DEAD_ROW_BYTES];
    enum err e = kv_get(t, repl_key_slice(&k), &row);
    if (e != ERR_NOTFOUND) {
        return e; /* a body dies once: the first time counts */
    }
    kills++;
    put_le64(time, now_ms);
    return kv_put(t, repl_key_slice(&k), slice_make(time, sizeof(time)));
}

uint64_t body_kills(void)
{
    return kills;
}

/* Reading the log after a start. The log ends at a record that is not whole: the power went while it was written, and
 * its commit was not answered. Only the last record can be torn, as each is flushed before the next one is written. So
 * a later whole record behind a torn one means that the disk lost flushed data: ERR_CORRUPT. */
#include "storage/kv/wal_internal.h"

#include <errno.h>
#include <unistd.h>

#include "proto/base/assert.h"
#include "proto/base/bytes.h"
#include "proto/base/hash.h"
#include "proto/base/kv.h"
#include "proto/base/scope.h"

#define SCAN_BYTES ((size_t)1 << 20)

struct replay {
    struct wal *w;
    uint64_t after;
    uint64_t next; /* number of the next record */
    enum err (*apply)(void *ctx, struct slice payload);
    void *ctx;
    struct buf read;    /* the current record */
    struct buf pending; /* the payload of the record before, which the current one may take back */
    bool holds;
};

/* --- one record --- */

static enum err read_at(int fd, uint8_t *p, size_t n, uint64_t at)
{
    while (n > 0) {
        ssize_t done = pread(fd, p, n, (off_t)at);
        if (done < 0 && errno == EINTR) {
            continue;
        }
        if (done < 0) {
            return ERR_HERE(ERR_IO);
        }
        if (done == 0) {
            return ERR_NOTFOUND;
        }
        p += done;
        n -= (size_t)done;
        at += (uint64_t)done;
    }
    return OK;
}

static bool head_read(const struct wal *w, const uint8_t *p, struct wal_head *out)
{
    uint32_t kind = get_le32(p + 24);
    out->seq = get_le64(p + 16);
    out->payload_n = get_le32(p + 28);
    out->kind = (enum wal_kind)kind;
    return get_le32(p) == WAL_MAGIC && get_le64(p + 8) == w->store && out->seq > 0 &&
           (kind == WAL_COMMIT || kind == WAL_VOID) && out->payload_n <= WAL_RECORD_BYTES_MAX - WAL_HEAD_BYTES;
}

/* Reads the record at `at` into r->read. ERR_NOTFOUND: there is no whole record. */
static enum err record_read(struct replay *r, int file, uint64_t at, struct wal_head *out)
{
    uint8_t head[WAL_HEAD_BYTES];
    uint8_t *p;
    int fd = r->w->fds[file];
    TRY(read_at(fd, head, sizeof(head), at));
    if (!head_read(r->w, head, out) || at + wal_record_bytes(out->payload_n) > r->w->filled[file]) {
        return ERR_NOTFOUND;
    }
    size_t n = WAL_HEAD_BYTES + out->payload_n;
    buf_reset(&r->read);
    TRY(buf_reserve(&r->read, n, &p));
    TRY(read_at(fd, p, n, at));
    buf_commit(&r->read, n);
    if (crc32c(0, p + WAL_CRC_FROM, n - WAL_CRC_FROM) != get_le32(p + WAL_CRC_AT)) {
        return ERR_NOTFOUND;
    }
    return OK;
}

/* --- one file --- */

/* Applies the pending payload: no record took it back. */
static enum err pending_apply(struct replay *r)
{
    if (!r->holds) {
        return OK;
    }
    r->holds = false;
    return r->apply(r->ctx, buf_slice(&r->pending));
}

static enum err record_take(struct replay *r, const struct wal_head *h)
{
    if (h->seq != r->next) {
        return ERR_HERE(ERR_CORRUPT); /* a gap behind the checkpoint */
    }
    r->next++;
    if (h->kind == WAL_VOID) {
        if (!r->holds) {
            return ERR_HERE(ERR_CORRUPT);
        }
        r->holds = false;
        return OK;
    }
    TRY(pending_apply(r));
    struct buf spare = r->pending;
    r->pending = r->read;
    r->read = spare;
    buf_consume(&r->pending, WAL_HEAD_BYTES);
    r->holds = true;
    return OK;
}

/* ERR_CORRUPT: the block in `p` begins a whole record that is later than the log's end. */
static enum err block_check(struct replay *r, int file, uint64_t at, const uint8_t *p)
{
    struct wal_head h;
    if (!head_read(r->w, p, &h) || h.seq < r->next) {
        return OK;
    }
    enum err e = record_read(r, file, at, &h);
    if (e == ERR_NOTFOUND) {
        return OK;
    }
    TRY(e);
    return ERR_HERE(ERR_CORRUPT);
}

/* Records behind the log's end must be older ones: see the top of this file. */
static enum err tail_check(struct replay *r, int file, uint64_t at)
{
    uint8_t *p;
    SCOPED_BUF(scan, SCAN_BYTES);
    TRY(buf_reserve(&scan, SCAN_BYTES, &p));
    while (at + WAL_BLOCK_BYTES <= r->w->filled[file]) {
        uint64_t left = r->w->filled[file] - at;
        size_t n = left < SCAN_BYTES ? (size_t)left / WAL_BLOCK_BYTES * WAL_BLOCK_BYTES : SCAN_BYTES;
        TRY(read_at(r->w->fds[file], p, n, at));
        for (size_t i = 0; i < n; i += WAL_BLOCK_BYTES) {
            TRY(block_check(r, file, at + i, p + i));
        }
        at += n;
    }
    return OK;
}

static enum err file_replay(struct replay *r, int file)
{
    uint64_t at = 0;
    uint64_t before = 0;
    for (;;) {
        struct wal_head h;
        enum err e = record_read(r, file, at, &h);
        if (e != OK && e != ERR_NOTFOUND) {
            return e;
        }
        if (e == ERR_NOTFOUND || (before != 0 && h.seq != before + 1)) {
            return tail_check(r, file, at);
        }
        before = h.seq;
        at += wal_record_bytes(h.payload_n);
        if (h.seq > r->after) {
            TRY(record_take(r, &h));
        }
    }
}

/* --- both files --- */

/* The number of a file's first record; UINT64_MAX when it has none. */
static enum err first_seq(struct replay *r, int file, uint64_t *out)
{
    struct wal_head h;
    enum err e = record_read(r, file, 0, &h);
    if (e == ERR_NOTFOUND) {
        *out = UINT64_MAX;
        return OK;
    }
    TRY(e);
    *out = h.seq;
    return OK;
}

static enum err files_replay(struct replay *r)
{
    uint64_t first[WAL_FILES];
    for (int i = 0; i < WAL_FILES; i++) {
        TRY(first_seq(r, i, &first[i]));
    }
    int older = first[0] <= first[1] ? 0 : 1;
    TRY(file_replay(r, older));
    TRY(file_replay(r, 1 - older));
    return pending_apply(r);
}

static void replay_fini(struct replay *r)
{
    buf_fini(&r->read);
    buf_fini(&r->pending);
}

enum err wal_replay(struct wal *w, uint64_t after, enum err (*apply)(void *ctx, struct slice payload), void *ctx)
{
    SCOPED(replay_fini) struct replay r = {.w = w, .after = after, .next = after + 1, .apply = apply, .ctx = ctx};
    buf_init(&r.read, WAL_RECORD_BYTES_MAX);
    buf_init(&r.pending, WAL_RECORD_BYTES_MAX);
    TRY(files_replay(&r));
    w->seq = r.next - 1;
    w->at = 0;
    return OK;
}

/* --- changes --- */

enum err wal_change_next(struct slice *io_payload, struct wal_change *out)
{
    struct reader r = reader_make(*io_payload);
    if (io_payload->n == 0) {
        return ERR_NOTFOUND;
    }
    uint8_t kind = reader_u8(&r);
    uint8_t zero = reader_u8(&r);
    uint16_t key_n = reader_le16(&r);
    uint32_t value_n = reader_le32(&r);
    out->key = reader_bytes(&r, key_n);
    out->value = reader_bytes(&r, value_n);
    out->del = kind == WAL_DEL;
    if (r.failed || zero != 0 || key_n == 0 || key_n > KV_KEY_BYTES_MAX || (kind != WAL_PUT && kind != WAL_DEL) ||
        (kind == WAL_DEL && value_n != 0)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *io_payload = slice_make(r.p, (size_t)(r.end - r.p));
    return OK;
}

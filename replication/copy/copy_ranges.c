#include "replication/copy/copy_ranges.h"

#include "proto/base/hash.h"
#include "proto/base/plant.h"
#include "replication/copy/copy_row.h"

#define RANGE_ROWS 16
#define RANGES_MAX (COPY_RANGES_ROWS_MAX / RANGE_ROWS) /* of a pull, */
#define READ_BYTES_MAX ((size_t)1 << 20)               /* and what is read for them */
#define RANGE_HEAD_BYTES 10

/* --- digests --- */

static struct slice digested_value(const struct replica_rows *w)
{
    if (w->rest.p[0] == 'B' || planted(PLANT_RESUME_BLIND)) {
        return slice_make("", 0);
    }
    return w->row;
}

static uint64_t digest_row(uint64_t digest, uint64_t copy, const struct replica_rows *w)
{
    struct slice value = digested_value(w);
    uint8_t secret[16];
    put_le64(secret, copy);
    put_le64(secret + 8, digest);
    put_le64(secret + 8, siphash24(secret, w->rest.p, w->rest.n) + w->row.n);
    return siphash24(secret, value.p, value.n);
}

/* --- the receiver --- */

/* Makes it the least key that is greater. */
static void key_after(struct key_rest *k)
{
    if (k->n < KEY_REST_BYTES_MAX) {
        k->b[k->n++] = 0;
        return;
    }
    while (k->n > 1 && k->b[k->n - 1] == UINT8_MAX) {
        k->n--;
    }
    k->b[k->n - 1]++;
}

static enum err list_range(struct replica_rows *w, uint64_t copy, size_t *io_read, struct buf *out)
{
    struct key_rest end = {.n = 0};
    uint8_t head[RANGE_HEAD_BYTES];
    uint64_t digest = 0;
    for (size_t rows = 0; w->more && rows < RANGE_ROWS; rows++) {
        digest = digest_row(digest, copy, w);
        *io_read += digested_value(w).n;
        key_rest_set(&end, w->rest);
        TRY(replica_rows_next(w));
    }
    key_after(&end);
    put_le64(head, digest);
    put_le16(head + 8, end.n);
    TRY(buf_append(out, head, sizeof(head)));
    return buf_append_slice(out, key_rest_slice(&end));
}

enum err copy_ranges_list(struct kv_txn *t, uint32_t replica, uint64_t copy, struct slice from, struct buf *out)
{
    size_t read = 0;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct replica_rows w = {.c = c, .replica = replica};
    TRY(replica_rows_seek(&w, from));
    for (size_t n = 0; w.more && n < RANGES_MAX && read < READ_BYTES_MAX; n++) {
        TRY(list_range(&w, copy, &read, out));
    }
    return OK;
}

static enum err clear_range(struct kv_txn *t, uint32_t replica, struct slice from, struct slice end)
{
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct replica_rows w = {.c = c, .replica = replica};
    TRY(replica_rows_seek(&w, from));
    while (w.more && slice_cmp(w.rest, end) < 0) {
        TRY(kv_cursor_del(c));
        TRY(replica_rows_next(&w));
    }
    return OK;
}

enum err copy_ranges_write(struct kv_txn *t, uint32_t replica, struct slice rows, struct copy_marks *out)
{
    struct reader r = reader_make(rows);
    out->cursor.n = 0;
    out->has_digest = false;
    while (reader_left(&r) > 0) {
        const uint8_t *row = r.p;
        uint16_t key_n = reader_le16(&r);
        uint8_t flags = reader_u8(&r);
        uint32_t value_n = reader_le32(&r);
        struct slice key = reader_bytes(&r, key_n);
        struct slice value = reader_bytes(&r, value_n);
        uint64_t n;
        if (r.failed || key.n == 0 || key.n > KEY_REST_BYTES_MAX) {
            return ERR_HERE(ERR_CORRUPT);
        }
        if (flags == COPY_ROW_CURSOR) {
            key_rest_set(&out->cursor, key);
        } else if (flags == COPY_ROW_DIGEST && value.n == sizeof(out->digest)) {
            out->has_digest = true;
            out->digest = get_le32(value.p);
        } else if (flags == COPY_ROW_CLEAR) {
            TRY(clear_range(t, replica, key, value));
        } else {
            TRY(copy_rows_write(t, replica, slice_make(row, (size_t)(r.p - row)), &n));
        }
    }
    return OK;
}

/* --- the source --- */

enum err copy_range_get(struct reader *r, struct slice from, struct copy_range *out)
{
    uint64_t digest = reader_le64(r);
    struct slice end = reader_bytes(r, reader_le16(r));
    if (r->failed || end.n == 0 || end.n > KEY_REST_BYTES_MAX || slice_cmp(end, from) <= 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out = (struct copy_range){.digest = digest, .end = end};
    return OK;
}

enum err copy_range_compare(struct copy_walk *w, uint64_t copy, const struct copy_range *range, bool *out_equal)
{
    uint64_t digest = 0;
    *out_equal = false;
    for (size_t rows = 0; w->at.more && slice_cmp(w->at.rest, range->end) < 0; rows++) {
        if (rows == 4 * (size_t)RANGE_ROWS) { /* dead bodies count too */
            return OK;
        }
        if (!w->dead) {
            digest = digest_row(digest, copy, &w->at);
        }
        TRY(copy_walk_next(w));
    }
    *out_equal = digest == range->digest;
    return OK;
}

enum err copy_range_put_clear(struct buf *rows, struct slice from, struct slice end)
{
    return copy_row_put(rows, from, end, COPY_ROW_CLEAR);
}

enum err copy_ranges_put_cursor(struct buf *rows, struct slice cursor)
{
    return copy_row_put(rows, cursor, slice_make("", 0), COPY_ROW_CURSOR);
}

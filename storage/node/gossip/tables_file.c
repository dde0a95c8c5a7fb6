#include "storage/node/gossip/tables_file.h"

#include <string.h>

#include "proto/base/bytes.h"
#include "proto/base/hash.h"

#define MAGIC "pillarbox-tables 1\n"
#define CLUSTER_AT (sizeof(MAGIC) - 1)
#define VERSION_AT (CLUSTER_AT + 16)
#define HEAD_BYTES (VERSION_AT + 8)
#define ROW_HEAD_BYTES 16
#define CHECKSUM_BYTES 4

static enum err row_encode(const struct tables_row *row, struct buf *out)
{
    uint8_t head[ROW_HEAD_BYTES];
    put_le32(head, (uint32_t)row->kind);
    put_le64(head + 4, row->id);
    put_le32(head + 12, (uint32_t)row->value.n);
    TRY(buf_append(out, head, sizeof(head)));
    return buf_append_slice(out, row->value);
}

enum err tables_file_encode(const struct tables *t, uint64_t version, const struct u128 *cluster, struct buf *out)
{
    uint8_t number[8];
    put_le64(number, version);
    TRY(buf_append_str(out, MAGIC));
    TRY(buf_append(out, cluster->b, sizeof(cluster->b)));
    TRY(buf_append(out, number, sizeof(number)));
    for (size_t i = 0; i < t->n; i++) {
        if (!t->rows[i].gone) {
            TRY(row_encode(&t->rows[i], out));
        }
    }
    put_le32(number, crc32c(0, buf_slice(out).p, out->len));
    return buf_append(out, number, CHECKSUM_BYTES);
}

static enum err rows_decode(struct slice rest, struct tables *out)
{
    while (rest.n > 0) {
        if (rest.n < ROW_HEAD_BYTES || get_le32(rest.p + 12) > rest.n - ROW_HEAD_BYTES) {
            return ERR_HERE(ERR_CORRUPT);
        }
        const struct slice value = slice_make(rest.p + ROW_HEAD_BYTES, get_le32(rest.p + 12));
        TRY(tables_append(out, (Pb__TableKind)get_le32(rest.p), get_le64(rest.p + 4), value));
        rest = slice_make(value.p + value.n, rest.n - ROW_HEAD_BYTES - value.n);
    }
    return OK;
}

enum err tables_file_decode(struct slice bytes, const struct u128 *cluster, struct tables *out, uint64_t *out_version)
{
    if (bytes.n < HEAD_BYTES + CHECKSUM_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    const size_t end = bytes.n - CHECKSUM_BYTES;
    if (memcmp(bytes.p, MAGIC, CLUSTER_AT) != 0 || crc32c(0, bytes.p, end) != get_le32(bytes.p + end) ||
        get_le64(bytes.p + VERSION_AT) == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (memcmp(bytes.p + CLUSTER_AT, cluster->b, sizeof(cluster->b)) != 0) {
        return ERR_STALE;
    }
    TRY(rows_decode(slice_make(bytes.p + HEAD_BYTES, end - HEAD_BYTES), out));
    *out_version = get_le64(bytes.p + VERSION_AT);
    return OK;
}

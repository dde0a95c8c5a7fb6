#include "replication/volume_owner.h"

#include "proto/base/hash.h"
#include "replication/log/rows.h"

#define OWNER_VERSION 1
#define OWNER_ROW_BYTES 32

enum err volume_owner_decode(struct slice row, struct volume_owner *out)
{
    if (row.n != OWNER_ROW_BYTES || get_le32(row.p + 28) != crc32c(0, row.p, 28) || get_le32(row.p) != OWNER_VERSION ||
        get_le64(row.p + 20) == 0) {
        return ERR_HERE(ERR_CORRUPT);
    }
    memcpy(out->cluster.b, row.p + 4, sizeof(out->cluster.b));
    out->node.v = get_le64(row.p + 20);
    return OK;
}

enum err volume_owner_get(struct kv_txn *t, struct volume_owner *out)
{
    struct repl_key k = key_head(0, 'I');
    struct slice row;
    TRY(kv_get(t, repl_key_slice(&k), &row));
    return volume_owner_decode(row, out);
}

enum err volume_owner_put(struct kv_txn *t, const struct volume_owner *o)
{
    struct repl_key k = key_head(0, 'I');
    uint8_t row[OWNER_ROW_BYTES];
    put_le32(row, OWNER_VERSION);
    memcpy(row + 4, o->cluster.b, sizeof(o->cluster.b));
    put_le64(row + 20, o->node.v);
    put_le32(row + 28, crc32c(0, row, 28));
    return kv_put(t, repl_key_slice(&k), slice_make(row, sizeof(row)));
}

enum err volume_replicas_stored(struct kv_txn *t, uint32_t *out)
{
    struct repl_key from = key_head(0, 'R');
    uint32_t n = 0;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct row_walk w = {.c = c, .letter = 'R'};
    TRY(row_walk_seek(&w, &from));
    while (w.more) {
        n++;
        TRY(row_walk_next(&w));
    }
    *out = n;
    return OK;
}

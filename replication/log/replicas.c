#include "replication/log/replicas.h"

#include "proto/base/hash.h"
#include "replication/log/rows.h"

#define FORMAT_VERSION 1
#define VOLUME_ROW_BYTES 12
#define VOTE_ROW_BYTES 16
#define COPY_ROW_BYTES 5 /* shard(4) resumable(1) */

enum err replicas_next_put(struct kv_txn *t, uint32_t next)
{
    struct repl_key k = key_head(0, 'V');
    uint8_t row[VOLUME_ROW_BYTES];
    put_le32(row, FORMAT_VERSION);
    put_le32(row + 4, next);
    put_le32(row + 8, crc32c(0, row, 8));
    return kv_put(t, repl_key_slice(&k), slice_make(row, sizeof(row)));
}

enum err replicas_next_decode(struct slice row, uint32_t *out_next)
{
    if (row.n != VOLUME_ROW_BYTES || get_le32(row.p + 8) != crc32c(0, row.p, 8)) {
        return ERR_HERE(ERR_CORRUPT);
    }
    if (get_le32(row.p) != FORMAT_VERSION) {
        return ERR_UNSUPPORTED;
    }
    *out_next = get_le32(row.p + 4);
    return OK;
}

enum err replicas_shard_put(struct kv_txn *t, struct shard_id shard, uint32_t replica)
{
    struct repl_key k = repl_key_shard(shard.v);
    uint8_t number[4];
    put_be32(number, replica);
    return kv_put(t, repl_key_slice(&k), slice_make(number, sizeof(number)));
}

enum err replicas_shard_get(struct kv_txn *t, struct shard_id shard, uint32_t *out_replica)
{
    struct repl_key k = repl_key_shard(shard.v);
    struct slice row;
    TRY(kv_get(t, repl_key_slice(&k), &row));
    if (row.n != 4) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out_replica = get_be32(row.p);
    return OK;
}

static struct repl_key vote_key(struct shard_id shard)
{
    struct repl_key k = repl_key_shard(shard.v);
    k.b[4] = 'H';
    return k;
}

enum err replicas_vote_put(struct kv_txn *t, struct shard_id shard, uint64_t term, uint64_t vote)
{
    const struct repl_key k = vote_key(shard);
    uint8_t row[VOTE_ROW_BYTES];
    put_le64(row, term);
    put_le64(row + 8, vote);
    return kv_put(t, repl_key_slice(&k), slice_make(row, sizeof(row)));
}

enum err replicas_vote_get(struct kv_txn *t, struct shard_id shard, uint64_t *out_term, uint64_t *out_vote)
{
    static const uint8_t none[VOTE_ROW_BYTES];
    const struct repl_key k = vote_key(shard);
    struct slice row = slice_make(none, sizeof(none));
    bool found;
    TRY(row_optional(kv_get(t, repl_key_slice(&k), &row), &found));
    if (row.n != VOTE_ROW_BYTES) {
        return ERR_HERE(ERR_CORRUPT);
    }
    *out_term = get_le64(row.p);
    *out_vote = get_le64(row.p + 8);
    return OK;
}

enum err replicas_garbage_put(struct kv_txn *t, uint32_t replica)
{
    struct repl_key k = key_garbage(replica);
    return kv_put(t, repl_key_slice(&k), slice_make("", 0));
}

enum err replicas_copy_put(struct kv_txn *t, uint32_t replica, struct shard_id shard, bool resumable)
{
    struct repl_key k = key_garbage(replica);
    uint8_t row[COPY_ROW_BYTES];
    put_le32(row, shard.v);
    row[4] = resumable;
    return kv_put(t, repl_key_slice(&k), slice_make(row, sizeof(row)));
}

bool replicas_copy_shard(struct slice row, struct shard_id *out)
{
    if (row.n != COPY_ROW_BYTES) {
        return false;
    }
    out->v = get_le32(row.p);
    return true;
}

enum err replicas_resumable_get(struct kv_txn *t, struct shard_id shard, uint32_t *out_replica)
{
    struct repl_key from = key_garbage(0);
    uint32_t newest = 0;
    SCOPED_CURSOR(c);
    TRY(kv_cursor_open(t, &c));
    struct row_walk w = {.c = c, .letter = 'G'};
    TRY(row_walk_seek(&w, &from));
    while (w.more && w.key.n == from.n) {
        struct shard_id of;
        if (replicas_copy_shard(w.row, &of) && of.v == shard.v && w.row.p[4] != 0) {
            newest = get_be32(w.key.p + KEY_HEAD_BYTES);
        }
        TRY(row_walk_next(&w));
    }
    *out_replica = newest;
    return OK;
}

enum err replicas_garbage_del(struct kv_txn *t, uint32_t replica)
{
    struct repl_key k = key_garbage(replica);
    return kv_del(t, repl_key_slice(&k));
}

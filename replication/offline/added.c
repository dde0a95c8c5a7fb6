#include "replication/offline/added.h"

#include "proto/base/kv_scope.h"
#include "replication/log/log.h"
#include "replication/log/replicas.h"
#include "replication/log/rows.h"

static enum err has_state(struct kv_txn *t, uint32_t replica, bool *out)
{
    uint8_t prefix[5];
    struct slice key;
    struct slice row;
    bool found;
    SCOPED_CURSOR(c);
    key_state_prefix(replica, prefix);
    TRY(kv_cursor_open(t, &c));
    TRY(row_optional(kv_cursor_seek(c, slice_make(prefix, sizeof(prefix)), &key, &row), &found));
    *out = found && key.n >= sizeof(prefix) && memcmp(key.p, prefix, sizeof(prefix)) == 0;
    return OK;
}

static enum err replica_counts(struct kv_txn *t, uint32_t replica, bool follows, bool *out)
{
    struct repl_meta meta;
    TRY(row_required(log_meta_get(t, replica, &meta)));
    *out = follows && meta.applied > 0;
    if (*out) {
        return OK;
    }
    return has_state(t, replica, out);
}

enum err added_replicas_settle(struct kv *kv, uint32_t *io_shards)
{
    uint32_t shards = *io_shards;
    uint32_t replica;
    bool found;
    SCOPED_TXN(t);
    TRY(kv_begin(kv, true, &t));
    for (struct shard_id shard = {shards + 1}; shard.v <= SHARDS_MAX; shard.v++) {
        bool counts = false;
        TRY(row_optional(replicas_shard_get(t, shard, &replica), &found));
        if (found) {
            TRY(replica_counts(t, replica, shard.v == shards + 1, &counts));
        }
        shards = counts ? shard.v : shards;
    }
    for (struct shard_id shard = {shards + 1}; shard.v <= SHARDS_MAX; shard.v++) {
        const struct repl_key k = repl_key_shard(shard.v);
        TRY(row_optional(replicas_shard_get(t, shard, &replica), &found));
        if (found) {
            TRY(kv_del(t, repl_key_slice(&k)));
            TRY(replicas_garbage_put(t, replica));
        }
    }
    TRY(kv_commit(kv_txn_take(&t)));
    *io_shards = shards;
    return OK;
}

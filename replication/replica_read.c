#include "replication/replica_read.h"

#include "proto/base/kv_scope.h"
#include "proto/base/minmax.h"
#include "proto/base/plant.h"
#include "proto/base/scope.h"
#include "replication/log/key.h"
#include "replication/volume_run.h"

#define HEARD_MS 1000
#define UNAPPLIED_MAX 16 /* entries that are looked at */

static bool hears_leader(const struct volume *v, const struct group *g)
{
    uint64_t heard_ms = __atomic_load_n(&g->heard_ms, __ATOMIC_ACQUIRE);
    return __atomic_load_n(&g->leader, __ATOMIC_ACQUIRE) != 0 &&
           u64_minus(clock_mono_ms(v->cfg.clock), heard_ms) < HEARD_MS;
}

/* sent: the last index that raft has, also if it is not in the store yet. */
static enum err snapshot_check(struct kv_txn *t, uint32_t replica, const struct replica_read *r, uint64_t sent)
{
    struct repl_meta meta;
    SCOPED_BUF(scratch, REPL_ENTRY_BYTES_MAX);
    TRY(log_meta_get(t, replica, &meta));
    if (meta.applied < r->index && !planted(PLANT_STALE_REPLICA)) {
        return ERR_STALE;
    }
    if (meta.log_last < sent || meta.log_last > meta.applied + UNAPPLIED_MAX) {
        return ERR_STALE;
    }
    for (uint64_t index = meta.applied + 1; index <= meta.log_last; index++) {
        struct log_entry entry;
        TRY(log_entry_get(t, replica, index, &entry, &scratch));
        if (entry.type == REPL_ENTRY_COMMAND && r->matters(entry.data)) {
            return ERR_STALE;
        }
    }
    return OK;
}

enum err replica_read_begin(struct volume *v, const struct replica_read *r, struct kv_txn **out, uint8_t out_prefix[5])
{
    const struct group *g = volume_group(v, r->shard);
    if (g == NULL || !hears_leader(v, g)) {
        return ERR_STALE;
    }
    uint64_t sent = __atomic_load_n(&g->last_index, __ATOMIC_ACQUIRE);
    uint32_t replica = __atomic_load_n(&g->replica, __ATOMIC_ACQUIRE);
    SCOPED_TXN(t);
    TRY(volume_snapshot(v, r->shard, &t));
    /* The rows of a replica that was replaced or emptied are deleted in steps, after its number has changed. */
    if (__atomic_load_n(&g->replica, __ATOMIC_ACQUIRE) != replica) {
        return ERR_STALE;
    }
    enum err e = snapshot_check(t, replica, r, sent);
    if (e != OK) {
        return e == ERR_NOTFOUND ? ERR_STALE : e;
    }
    key_state_prefix(replica, out_prefix);
    *out = kv_txn_take(&t);
    return OK;
}

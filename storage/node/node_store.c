#include "storage/node/node_store.h"

#include <stdio.h>

#include "proto/base/kv_scope.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/cluster/level.h"
#include "replication/log/kv_checked.h"
#include "replication/volume_owner.h"
#include "storage/kv/kv_lmdb.h"
#include "storage/node/cluster/cluster.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/cluster/peers.h"
#include "storage/node/local/node_config.h"
#include "storage/node/local/index_share.h"

#define LOG_ENTRIES_MAX                                                                                                \
    500000000 /* the library counts a log's entries in 32 bits, and it may hold four times these                       \
               */
/* A sole voter's log serves only backups. Without them it only delays the deletion of dead bodies. */
#define SOLE_LOG_BYTES ((uint64_t)4 << 20)
#define SOLE_LOG_BYTES_MIN ((uint64_t)1 << 20)
#define SOLE_LOG_ENTRY_BYTES 16384 /* smaller entries count as this much: each delays a walk, whatever its size */

METRIC_GAUGE(metric_reserve, "pillarbox_store_reserve_bytes",
             "Value of storage.reserve. Mail is refused when less space than this is free.");

static uint64_t disk_free(void *ctx)
{
    return index_share_disk_left(ctx);
}

/* Other nodes have the data and go on without this one. A node that is alone serves what it still can. */
static void store_broken(void *ctx)
{
    const struct cluster *c = ctx;
    if (!node_table_is_alone(c->table)) {
        kv_lmdb_stop_damaged();
    }
    log_error("store.broken", "the structure of volume.mdb is damaged, and some data cannot be reached: stop the "
                              "server, and restore a backup into an empty data directory");
}

static enum err owner_put(struct kv *kv, const struct volume_owner *o)
{
    SCOPED_TXN(t);
    TRY(kv_begin(kv, true, &t));
    TRY(volume_owner_put(t, o));
    return kv_commit(kv_txn_take(&t));
}

static enum err owner_get(struct kv *kv, struct volume_owner *out)
{
    SCOPED_TXN(t);
    TRY(kv_begin(kv, false, &t));
    return volume_owner_get(t, out);
}

/* The store must be this node's. One that does not say whose it is, as an older program left it, becomes this node's.
 */
static enum err owner_check(const struct node_common *n, struct kv *kv, struct buf *why)
{
    struct volume_owner want = {.cluster = n->cluster, .node = n->self};
    struct volume_owner have = {0};
    enum err e = owner_get(kv, &have);
    if (e == ERR_NOTFOUND) {
        return owner_put(kv, &want);
    }
    if (e != OK) {
        (void)!buf_printf(why, "%s: cannot read from volume.mdb which node it belongs to: %s", n->data_dir,
                          err_text(e));
        return e;
    }
    if (u128_eq(&have.cluster, &want.cluster) && have.node.v == want.node.v) {
        return OK;
    }
    char hex[33];
    u128_hex(&have.cluster, hex);
    (void)!buf_printf(why,
                      "%s: volume.mdb is the store of node %llu of cluster %s, not of the node in node.id: put the "
                      "right one back in this directory",
                      n->data_dir, (unsigned long long)have.node.v, hex);
    return ERR_HERE(ERR_CORRUPT);
}

static enum err checked_open(const struct node_common *n, const struct node_config *cfg, struct kv **out,
                             struct buf *why)
{
    char path[1100];
    struct kv *inner;
    snprintf(path, sizeof(path), "%s/volume.mdb", n->data_dir);
    struct kv_lmdb_config kc = {.path = path,
                                .map_bytes = cfg->map_bytes,
                                .flush_delay_ms = cfg->flush_delay_ms,
                                .checkpoint_ms = cfg->checkpoint_ms};
    TRY(kv_lmdb_open(&kc, &inner, why));
    enum err e = kv_checked_open(inner, out);
    if (e != OK) {
        kv_close(inner);
    }
    if (e == ERR_CORRUPT) {
        (void)!buf_printf(why,
                          "%s is damaged beyond repair; empty the directory and let the node rejoin (`pillarbox ctl "
                          "node add --replace`), or restore a backup",
                          path);
    }
    return e;
}

static enum err store_prepare(const struct node_common *n, uint8_t level, struct kv *kv, struct buf *why)
{
    if (level >= LEVEL_CHECKSUMS) {
        TRY(kv_checked_start(kv));
    }
    return owner_check(n, kv, why);
}

enum err node_store_open(const struct node_common *n, const struct node_config *cfg, uint8_t level, struct kv **out,
                         struct buf *why)
{
    struct kv *kv;
    TRY(checked_open(n, cfg, &kv, why));
    enum err e = store_prepare(n, level, kv, why);
    if (e != OK) {
        kv_close(kv);
        return e;
    }
    *out = kv;
    return OK;
}

enum err node_store_volume(const struct node_common *n, const struct node_config *cfg, struct cluster *c,
                           struct volume **out)
{
    uint64_t sole = cfg->sole_log_bytes == 0 ? SOLE_LOG_BYTES : u64_max(cfg->sole_log_bytes, SOLE_LOG_BYTES_MIN);
    struct volume_config vc = {.kv = n->kv,
                               .clock = n->clock,
                               .rng = n->rng,
                               .log_entries_max = cfg->log_entries == 0 ? LOG_ENTRIES_MAX : cfg->log_entries,
                               .log_bytes_max = cfg->log_bytes == 0 ? UINT64_MAX : cfg->log_bytes,
                               .log_age_ms = cfg->log_ms,
                               .sole_entries_max = sole / SOLE_LOG_ENTRY_BYTES,
                               .sole_bytes_max = sole,
                               .sole_until_backup = cfg->sole_log_bytes == 0,
                               .keeps_shard_0 = true, /* the node finds the others there */
                               .copy_bytes_per_s = cfg->copy_bytes_per_s,
                               .reserve_bytes = cfg->reserve_bytes,
                               .lease_drift_percent = cfg->lease_drift_percent,
                               .send = peers_send,
                               .flush = peers_flush,
                               .send_ctx = c->peers,
                               .disk_free = disk_free,
                               .disk_ctx = (void *)(uintptr_t)n,
                               .broken = store_broken,
                               .broken_ctx = c};
    metric_set(&metric_reserve, (int64_t)cfg->reserve_bytes);
    return volume_open(&vc, out);
}

enum err node_store_whole(const struct node_common *n, struct buf *why)
{
    size_t found;
    volume_found(n->volume, &found);
    if (found >= n->replicas_always) {
        return OK;
    }
    enum err e = buf_printf(
        why,
        "%s: the store has %zu of %u replicas, and this node's Raft votes in the missing replicas are lost; put the "
        "store back, or empty the directory and let the node rejoin (`pillarbox ctl node add --replace`)",
        n->data_dir, found, n->replicas_always);
    (void)e; /* a courtesy */
    return ERR_HERE(ERR_CORRUPT);
}

#include "storage/node/indexer/index_host.h"

#include <sys/resource.h>

#include "proto/base/minmax.h"
#include "storage/node/local/node_common.h"
#include "storage/node/local/node_config.h"
#include "storage/node/local/node_dir.h"

#define MAP_BYTES_MIN ((uint64_t)16 << 20)
#define MAP_BYTES_DISK_MIN ((uint64_t)256 << 30)

static uint64_t cpu_ms(int who)
{
    struct rusage r = {0};
    (void)getrusage(who, &r);
    return (uint64_t)((r.ru_utime.tv_sec + r.ru_stime.tv_sec) * 1000 +
                      (r.ru_utime.tv_usec + r.ru_stime.tv_usec) / 1000);
}

static uint64_t entries_applied(const struct node_common *n)
{
    uint64_t sum = 0;
    for (struct shard_id shard = {0}; shard.v < node_n_shards(n); shard.v++) {
        sum += volume_applied(n->volume, shard);
    }
    return sum;
}

static void host_facts(const void *ctx, struct index_facts *out)
{
    const struct node_common *n = ctx;
    struct volume_stats stats;
    struct kv_stat store;
    volume_stats(n->volume, &stats);
    kv_stat(n->kv, &store);
    *out = (struct index_facts){
        .load = {.entries = entries_applied(n), .cpu_ms = u64_minus(cpu_ms(RUSAGE_SELF), cpu_ms(RUSAGE_THREAD))},
        .disk_free_bytes = node_dir_free_bytes(n->data_dir),
        .store_free_bytes = u64_minus(store.file_bytes, store.used_bytes),
        .above_watermark = stats.above_watermark};
}

static enum err host_prefix(const void *ctx, struct shard_id shard, uint8_t out[STORE_PREFIX_BYTES])
{
    const struct node_common *n = ctx;
    return volume_state_prefix(n->volume, shard, out);
}

/* A quarter of the store's bound. A disk may be enlarged while the node runs, so a small one does not lower it. */
static uint64_t index_bytes_max(const struct node_common *n, const struct node_config *cfg)
{
    struct kv_stat st;
    if (cfg->map_bytes != 0) {
        return u64_max(cfg->map_bytes / 4, MAP_BYTES_MIN);
    }
    kv_stat(n->kv, &st);
    return u64_max(st.map_bytes / 4, MAP_BYTES_DISK_MIN);
}

struct index_host index_host_of(const struct node_common *n, const struct node_config *cfg)
{
    return (struct index_host){.enabled = cfg->text_index,
                               .cluster = n->cluster,
                               .self = n->self,
                               .n_shards = n->shard_count,
                               .data_dir = n->data_dir,
                               .map_bytes = index_bytes_max(n, cfg),
                               .reserve_bytes = cfg->reserve_bytes,
                               .volume = n->kv,
                               .clock = n->clock,
                               .ctx = n,
                               .facts = host_facts,
                               .prefix = host_prefix};
}

#include "storage/node/writer/store_metrics.h"

#include "proto/base/metrics.h"
#include "proto/base/metrics_process.h"
#include "proto/base/minmax.h"
#include "storage/node/local/index_share.h"
#include "storage/node/local/node_dir.h"

#define CHECK_MS 5000

METRIC_GAUGE(metric_map, "pillarbox_store_map_bytes", "Upper bound of the store: its file system, or storage.map_size");
METRIC_GAUGE(metric_file, "pillarbox_store_file_bytes", "Size of the store's file");
METRIC_GAUGE(metric_used, "pillarbox_store_used_bytes", "Bytes of the file in use; the rest is used again");
METRIC_GAUGE(metric_disk, "pillarbox_store_disk_free_bytes", "Free bytes of the file system that holds the store");
METRIC_GAUGE(metric_free, "pillarbox_store_free_bytes", "Bytes that the store can still take, the reserve included");
METRIC_GAUGE(metric_full, "pillarbox_store_full", "1: less than storage.reserve is left, mail is refused");
METRIC_GAUGE(metric_refusals, "pillarbox_store_full_refusals", "Writes refused since the start for want of space");
METRIC_GAUGE(metric_commits, "pillarbox_store_commits", "Synced commits since the start");
METRIC_GAUGE(metric_entries, "pillarbox_store_entries", "Log entries stored and applied since the start");
METRIC_GAUGE(metric_elections, "pillarbox_elections",
             "Elections begun here since the start, also those that the other voters refuse");
METRIC_GAUGE(metric_copied, "pillarbox_copy_sent_bytes", "Bytes sent of copies of replicas since the start");
METRIC_GAUGE(metric_caught_up, "pillarbox_catch_up_sent_bytes", "Bytes sent from logs to replicas that were behind");
METRIC_GAUGE(metric_log, "pillarbox_store_log_bytes",
             "Approximate space used by the shards' logs, deleted mail included");
METRIC_GAUGE(metric_log_cut, "pillarbox_store_logs_cut", "1: room is short, logs end before storage.log_retention");
METRIC_GAUGE(metric_shards, "pillarbox_shards", "Shards of the cluster, the directory included");
METRIC_DURATION(metric_longest_turn, "pillarbox_storage_longest_turn_cpu_seconds",
                "The most CPU time that one turn of the writer has taken since the start");

static void turn_count(const struct node_common *n, const struct volume_stats *v)
{
    metric_set(&metric_full, v->above_watermark);
    metric_set(&metric_refusals, (int64_t)v->full_refusals);
    metric_set(&metric_commits, (int64_t)v->commits);
    metric_set(&metric_entries, (int64_t)v->entries);
    metric_set(&metric_elections, (int64_t)v->elections);
    metric_set(&metric_copied, (int64_t)v->copy_bytes);
    metric_set(&metric_caught_up, (int64_t)v->catch_up_bytes);
    metric_set(&metric_log, (int64_t)v->log_bytes);
    metric_set(&metric_log_cut, v->logs_cut);
    metric_set(&metric_shards, node_n_shards(n));
}

uint64_t store_free_bytes(const struct kv_stat *st, uint64_t disk_bytes)
{
    uint64_t growth_bytes = u64_min(u64_minus(st->map_bytes, st->file_bytes), disk_bytes);
    return growth_bytes + u64_minus(st->file_bytes, st->used_bytes);
}

static void space_check(const struct node_common *n)
{
    struct kv_stat st;
    kv_stat(n->kv, &st);
    metric_set(&metric_free, (int64_t)store_free_bytes(&st, index_share_disk_left(n)));
    metric_set(&metric_map, (int64_t)st.map_bytes);
    metric_set(&metric_file, (int64_t)st.file_bytes);
    metric_set(&metric_used, (int64_t)st.used_bytes);
    metric_set(&metric_disk, (int64_t)node_dir_free_bytes(n->data_dir));
}

void store_metrics_update(const struct node_common *n, uint64_t now_ms, struct store_metrics *m)
{
    struct volume_stats v;
    volume_stats(n->volume, &v);
    if (m->checked_ms == 0 || now_ms - m->checked_ms >= CHECK_MS || m->full != v.above_watermark) {
        space_check(n);
        m->checked_ms = now_ms;
        m->full = v.above_watermark;
    }
    turn_count(n, &v);
}

void store_metrics_count_turn(struct store_metrics *m)
{
    const uint64_t cpu_us = process_thread_cpu_us();
    m->longest_turn_us = u64_max(m->longest_turn_us, u64_minus(cpu_us, m->cpu_us));
    m->cpu_us = cpu_us;
    metric_set(&metric_longest_turn, (int64_t)m->longest_turn_us);
}

#include "storage/node/writer/store_metrics.h"

#include "proto/base/metrics.h"
#include "proto/base/metrics_process.h"
#include "proto/base/minmax.h"
#include "storage/node/local/index_share.h"
#include "storage/node/local/node_dir.h"

#define CHECK_MS 5000

METRIC_GAUGE(metric_map, "pillarbox_store_map_bytes",
             "Maximum size of the store: the size of its file system, or storage.map_size.");
METRIC_GAUGE(metric_file, "pillarbox_store_file_bytes", "Size of the store's file.");
METRIC_GAUGE(metric_used, "pillarbox_store_used_bytes",
             "Bytes of the store's file that are in use. The rest of the file is reused for new data.");
METRIC_GAUGE(metric_disk, "pillarbox_store_disk_free_bytes", "Free space on the file system that holds the store.");
METRIC_GAUGE(metric_free, "pillarbox_store_free_bytes",
             "Bytes that can still be added to the store, including storage.reserve.");
METRIC_GAUGE(metric_full, "pillarbox_store_full",
             "1 while less than storage.reserve is free and mail is therefore refused.");
METRIC_GAUGE(metric_refusals, "pillarbox_store_full_refusals",
             "Number of writes refused for lack of space since the process started.");
METRIC_GAUGE(metric_commits, "pillarbox_store_commits", "Number of commits synced to disk since the process started.");
METRIC_GAUGE(metric_entries, "pillarbox_store_entries",
             "Number of Raft log entries stored and applied since the process started.");
METRIC_GAUGE(metric_elections, "pillarbox_elections",
             "Number of elections that this node has begun since the process started, including those that the other "
             "voters rejected.");
METRIC_GAUGE(metric_copied, "pillarbox_copy_sent_bytes",
             "Bytes sent to copy whole replicas to other nodes since the process started.");
METRIC_GAUGE(metric_caught_up, "pillarbox_catch_up_sent_bytes",
             "Bytes of Raft log entries sent to replicas that were behind.");
METRIC_GAUGE(metric_log, "pillarbox_store_log_bytes",
             "Approximate space used by the shards' Raft logs, including deleted mail that the logs still contain.");
METRIC_GAUGE(metric_log_cut, "pillarbox_store_logs_cut",
             "1 while the shards' Raft logs are trimmed earlier than storage.log_retention because disk space is low.");
METRIC_GAUGE(metric_shards, "pillarbox_shards", "Number of shards in the cluster, including the directory shard.");
METRIC_DURATION(metric_longest_turn, "pillarbox_storage_longest_turn_cpu_seconds",
                "Longest CPU time that one iteration of the writer thread's loop has taken since the process started.");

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

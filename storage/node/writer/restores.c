#include "storage/node/writer/restores.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "storage/apply/failover/failover_row.h"

METRIC_GAUGE(metric_restoring, "pillarbox_cluster_restoring",
             "1 while a backup is being restored into the cluster. The cluster serves no clients during that time.");
METRIC_GAUGE(metric_lag, "pillarbox_standby_site_lag_seconds",
             "How far a standby site (a second cluster that loads the backups) is behind the primary cluster. -1 until "
             "its first load is complete, and 0 if this cluster is not a standby site.");
METRIC_GAUGE(
    metric_lag_max, "pillarbox_standby_site_lag_max_seconds",
    "Maximum lag that was configured for this standby site with --lag-max. 0 if this cluster is not a standby site.");
METRIC_GAUGE(metric_replaced, "pillarbox_cluster_replaced",
             "1 once the cluster has learned that a standby site was promoted to replace it.");
METRIC_GAUGE(metric_drill, "pillarbox_cluster_drill",
             "1 on a standby site that is serving clients as a failover drill.");

static void failover_export(const struct node_common *n, const struct dir_cluster *c)
{
    int64_t lag_s = 0;
    int64_t lag_max_s = 0;
    if (c->failover == FAILOVER_STANDBY_SITE) {
        lag_s = c->reach_ms == 0 ? -1 : (int64_t)(u64_minus(clock_wall_ms(n->clock), c->reach_ms) / 1000);
        lag_max_s = (int64_t)(c->lag_max_ms / 1000);
    }
    metric_set(&metric_lag, lag_s);
    metric_set(&metric_lag_max, lag_max_s);
    metric_set(&metric_replaced, c->failover == FAILOVER_REPLACED);
    metric_set(&metric_drill, c->failover == FAILOVER_DRILL);
}

void restores_set(const struct node_common *n, struct node_table *table)
{
    const struct dir_cluster c = node_table_cluster(table);
    enum volume_restore restore = VOLUME_RESTORE_NONE;
    if (c.restoring && c.failover != FAILOVER_REPLACED) {
        restore = dir_cluster_is_loading(&c) ? VOLUME_RESTORE_LOADS : VOLUME_RESTORE_FOLLOWS;
    } else if (c.failover == FAILOVER_PROMOTED) {
        restore = VOLUME_RESTORE_CONTINUES;
    }
    volume_restoring(n->volume, restore);
    metric_set(&metric_restoring, c.restoring);
    failover_export(n, &c);
}

static enum err skip_step(const struct node_common *n, struct shard_id shard)
{
    struct restoring_row row;
    struct store s;
    TRY(volume_state_prefix(n->volume, shard, s.prefix));
    TRY(kv_begin(n->kv, false, &s.t));
    enum err e = restoring_get(&s, &row);
    kv_abort(s.t);
    if (e != OK || row.phase != RESTORING_WIPING) {
        return e;
    }
    return volume_skip(n->volume, shard, row.floor);
}

bool restores_skip(const struct node_common *n, struct shard_id shard)
{
    enum err e = skip_step(n, shard);
    if (e != OK && e != ERR_LOCKED && e != ERR_NOT_LEADER) {
        log_warn("restore.skip",
                 "cannot advance a shard's Raft log past the indexes used in the restored backup; this will be retried",
                 LOG_U64("shard", shard.v), LOG_ERR(e));
    }
    return e != OK;
}

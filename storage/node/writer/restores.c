#include "storage/node/writer/restores.h"

#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "storage/apply/restoring.h"

METRIC_GAUGE(metric_restoring, "pillarbox_cluster_restoring",
             "1 while a backup is being restored into the cluster, which serves nobody then");

void restores_set(const struct node_common *n, bool restoring)
{
    metric_set(&metric_restoring, restoring);
    volume_restoring(n->volume, restoring);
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
        log_warn("restore.skip", "a shard's log cannot go on above the backup's indexes; it will be tried again",
                 LOG_U64("shard", shard.v), LOG_ERR(e));
    }
    return e != OK;
}

#include "storage/node/jobs/housekeeper/ownership_gauges.h"

#include "proto/base/kv_scope.h"
#include "proto/base/metrics.h"
#include "proto/base/minmax.h"
#include "proto/base/scope.h"
#include "storage/directory/settings.h"
#include "storage/mailbox/pb.h"

#define ABANDONED_MS (UINT64_C(8) * 24 * 3600 * 1000) /* A place without a run for this long no longer counts. */

METRIC_GAUGE(metric_is_copy, "pillarbox_cluster_copy",
             "1 if the configuration key cluster.copy declares that this node belongs to a test copy of a cluster.");
METRIC_GAUGE(metric_backup_doubt, "pillarbox_backup_owner_in_doubt",
             "Number of backup locations that hold backups of several clusters, so that a restore cannot tell which to "
             "use. Reported by the directory shard's leader.");

/* ERR_NOTFOUND: no run is recorded, or another node leads the directory. */
static enum err doubts_count(const struct worker *by, int64_t *io_count)
{
    const struct slice cluster = slice_make(by->node->cluster.b, sizeof(by->node->cluster.b));
    Pb__Setting *setting;
    struct store s = {.t = NULL};
    SCOPED_ARENA(arena, 4 * SETTING_BYTES_MAX);
    SCOPED_TXN(t);
    if (worker_led_prefix(by, (struct shard_id){0}, s.prefix) != OK) {
        return ERR_NOTFOUND;
    }
    TRY(kv_begin(by->node->kv, false, &t));
    s.t = t;
    TRY(dir_setting_get(&s, PB__SETTING_KIND__SETTING_BRANCHES, "*", &arena, &setting));
    for (size_t i = 0; i < setting->branches->n_branches; i++) {
        const Pb__BranchRuns *r = setting->branches->branches[i];
        *io_count += r->in_doubt && slice_eq(pb_slice(r->cluster), cluster) &&
                     u64_minus(clock_wall_ms(by->node->clock), r->used_ms) < ABANDONED_MS;
    }
    return OK;
}

void ownership_gauges_tick(const struct worker *by)
{
    int64_t doubts = 0;
    metric_set(&metric_is_copy, by->node->origin->is_copy);
    if (store_optional(doubts_count(by, &doubts)) == OK) {
        metric_set(&metric_backup_doubt, doubts);
    }
}

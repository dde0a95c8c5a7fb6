#include "storage/node/cluster/own_damage.h"

#include <inttypes.h>

#include "proto/base/metrics.h"
#include "replication/log/kv_checked.h"
#include "replication/volume_health.h"

METRIC_GAUGE(
    metric_found, "pillarbox_damage_found",
    "Number of damaged database rows, damaged message bodies and diverged replicas found since the process started.");
METRIC_GAUGE(metric_repaired, "pillarbox_damage_repaired",
             "Number of damaged database rows and message bodies repaired since the process started.");
METRIC_GAUGE(metric_rebuilt, "pillarbox_replicas_rebuilt",
             "Number of replicas rebuilt from another node since the process started.");
METRIC_GAUGE(metric_unrepaired, "pillarbox_damage_unrepaired",
             "Number of damaged database rows and message bodies for which no intact copy is available.");
METRIC_GAUGE(metric_checksums, "pillarbox_store_checksums", "1 if all rows of the store have checksums.");
METRIC_GAUGE_L(metric_repairing, "pillarbox_replicas_unsound",
               "Number of this node's replicas that are not healthy, by state.", "health=\"repairing\"");
METRIC_GAUGE_L(metric_rebuilding, "pillarbox_replicas_unsound",
               "Number of this node's replicas that are not healthy, by state.", "health=\"rebuilding\"");
METRIC_GAUGE_L(metric_damaged, "pillarbox_replicas_unsound",
               "Number of this node's replicas that are not healthy, by state.", "health=\"damaged\"");
METRIC_GAUGE_L(metric_disputed, "pillarbox_replicas_unsound",
               "Number of this node's replicas that are not healthy, by state.", "health=\"disputed\"");

static const struct health_kind {
    Pb__ReplicaHealth wire;
    struct metric *metric;
    const char *note;
} kinds[] = {
    [VOLUME_REPLICA_SOUND] = {PB__REPLICA_HEALTH__REPLICA_SOUND, NULL, NULL},
    [VOLUME_REPLICA_REPAIRING] = {PB__REPLICA_HEALTH__REPLICA_REPAIRING, &metric_repairing,
                                  "damage in this node's replica is being repaired"},
    [VOLUME_REPLICA_REBUILDING] = {PB__REPLICA_HEALTH__REPLICA_REBUILDING, &metric_rebuilding,
                                   "this node's replica was damaged, and is being rebuilt from another node"},
    [VOLUME_REPLICA_DAMAGED] = {PB__REPLICA_HEALTH__REPLICA_DAMAGED, &metric_damaged,
                                "this node's replica is damaged, and no good copy is available"},
    [VOLUME_REPLICA_DISPUTED] = {PB__REPLICA_HEALTH__REPLICA_DISPUTED, &metric_disputed,
                                 "the replicas differ, and no majority of them agrees"},
};

Pb__ReplicaHealth own_damage_of(const struct node_common *n, struct shard_id shard)
{
    return kinds[volume_replica_health(n->volume, shard)].wire;
}

Pb__ReplicaHealth own_damage_worst(const struct node_common *n)
{
    struct volume_health health;
    volume_health(n->volume, &health);
    health.replicas[VOLUME_REPLICA_DAMAGED] += health.unrepaired;
    size_t worst = VOLUME_REPLICA_DISPUTED;
    while (worst > VOLUME_REPLICA_SOUND && health.replicas[worst] == 0) {
        worst--;
    }
    return kinds[worst].wire;
}

void own_damage_metrics_update(const struct node_common *n)
{
    struct volume_health health;
    volume_health(n->volume, &health);
    metric_set(&metric_found, (int64_t)health.found);
    metric_set(&metric_repaired, (int64_t)health.repaired);
    metric_set(&metric_rebuilt, (int64_t)health.rebuilt);
    metric_set(&metric_unrepaired, (int64_t)health.unrepaired);
    metric_set(&metric_checksums, kv_checked_is_complete(n->kv));
    for (size_t i = VOLUME_REPLICA_REPAIRING; i <= VOLUME_REPLICA_DISPUTED; i++) {
        metric_set(kinds[i].metric, (int64_t)health.replicas[i]);
    }
}

/* Names the first of `count` replicas. */
static enum err kind_note(const struct node_common *n, const struct health_kind *kind, uint64_t count, struct buf *out)
{
    for (struct shard_id shard = {0}; count > 0 && shard.v < node_n_shards(n); shard.v++) {
        if (own_damage_of(n, shard) != kind->wire) {
            continue;
        }
        TRY(buf_printf(out, "shard %u", shard.v));
        if (count > 1) {
            TRY(buf_printf(out, " and %" PRIu64 " more", count - 1));
        }
        return buf_printf(out, ": %s\n", kind->note);
    }
    return OK;
}

enum err own_damage_notes(const struct node_common *n, struct buf *out)
{
    struct volume_health health;
    volume_health(n->volume, &health);
    for (size_t i = VOLUME_REPLICA_DISPUTED; i > VOLUME_REPLICA_SOUND; i--) {
        TRY(kind_note(n, &kinds[i], health.replicas[i], out));
    }
    if (volume_abstains(n->volume)) {
        TRY(buf_append_str(
            out, "the data directory is an older copy: this node does not vote until its replicas have caught up\n"));
    }
    if (health.unrepaired == 0) {
        return OK;
    }
    return buf_printf(out, "damaged rows and bodies: %" PRIu64 " (see `pillarbox ctl scrub status`)\n",
                      health.unrepaired);
}

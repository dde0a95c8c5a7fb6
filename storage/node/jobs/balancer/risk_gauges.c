#include "storage/node/jobs/balancer/risk_gauges.h"

#include "proto/base/metrics.h"
#include "proto/base/metrics_top.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/node_table.h"

#define REDUNDANT(var, over)                                                                                           \
    METRIC_GAUGE_L(var, "pillarbox_cluster_redundant",                                                                 \
                   "1 if shards have several voters and the cluster spans several failure domains. The label says "    \
                   "whether zones or hosts are meant. Reported by the directory shard's leader.",                      \
                   "over=\"" over "\"")

METRIC_TOP(
    metric_zones, "pillarbox_zone_shards_at_risk",
    "Number of shards that would stop if the zone in the label were lost. Reported by the directory shard's leader.",
    "zone");
METRIC_TOP(
    metric_hosts, "pillarbox_host_shards_at_risk",
    "Number of shards that would stop if the host in the label were lost. Reported by the directory shard's leader.",
    "host");
REDUNDANT(metric_over_zones, "zones");
REDUNDANT(metric_over_hosts, "hosts");

static void domains_set(const struct failure_domains *d, struct metric_top *shards, struct metric *redundant)
{
    struct metric_top_value values[METRIC_TOP_MAX] = {{0}};
    size_t n = 0;
    for (; n < METRIC_TOP_MAX && n < d->n; n++) {
        values[n] = (struct metric_top_value){d->at[n].name, d->at[n].shards};
    }
    metric_top_set(shards, values, n);
    metric_set(redundant, d->redundant);
}

static void risk_metrics_set(const struct shards_at_risk *r)
{
    domains_set(&r->zones, &metric_zones, &metric_over_zones);
    domains_set(&r->hosts, &metric_hosts, &metric_over_hosts);
}

enum err risk_gauges_set(const struct cluster *c, const struct shard_voters *shards, size_t n, struct arena *a)
{
    Pb__ReadMapResult map = PB__READ_MAP_RESULT__INIT;
    struct shards_at_risk risk;
    TRY(node_table_unpack(c->table, a, &map));
    bool *down = arena_calloc(a, map.n_nodes + 1, sizeof(*down));
    TRY_ALLOC(down);
    for (size_t i = 0; i < map.n_nodes; i++) {
        down[i] = conditions_get(c->conditions, (struct node_id){map.nodes[i]->node}).down;
    }
    const struct shards_at_risk_input in = {map.nodes, map.n_nodes, down, shards, n};
    TRY(shards_at_risk_count(&in, a, &risk));
    risk_metrics_set(&risk);
    return OK;
}

void risk_gauges_clear(void)
{
    static const struct shards_at_risk none;
    risk_metrics_set(&none);
}

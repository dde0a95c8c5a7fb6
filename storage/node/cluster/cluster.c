#include "storage/node/cluster/cluster.h"

#include "proto/base/minmax.h"
#include "proto/base/thread.h"
#include "proto/base/metrics.h"
#include "proto/base/metrics_find.h"
#include "proto/cluster/figures.h"
#include "storage/node/cluster/conditions.h"
#include "storage/node/cluster/leaders.h"
#include "storage/node/cluster/left_replicas.h"
#include "storage/node/cluster/maps.h"
#include "storage/node/cluster/node_rpc.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/cluster/own_damage.h"
#include "storage/node/cluster/peers.h"

#define TICK_MS 1000

METRIC_COUNTER(metric_losses, "pillarbox_leader_losses_total",
               "Number of outages in which this node held Raft elections because shards had no leader. An outage is "
               "counted when all shards have a leader again.");

/* Values of pillarbox_elections. */
struct elections {
    int64_t seen;    /* at the last tick */
    int64_t counted; /* when the last loss ended */
};

enum err cluster_open(struct cluster *c, const struct node_config *cfg)
{
    TRY(node_rpc_open(c->node, c->table, c->peers, cfg, &c->rpc));
    TRY(maps_new(c->node, c->table, c->peers, c->rpc, &c->maps));
    TRY(conditions_new(c->node, c->maps, c->peers, &c->conditions));
    TRY(leaders_new(c->node, c->maps, &c->leaders));
    return left_replicas_new(c->node, c->table, c->rpc, c->leaders, &c->left_replicas);
}

/* The calls end first: their callbacks use the rest. */
void cluster_close(struct cluster *c)
{
    node_rpc_close(c->rpc);
    left_replicas_free(c->left_replicas);
    leaders_free(c->leaders);
    conditions_free(c->conditions);
    maps_free(c->maps);
}

static bool all_shards_are_led(const struct cluster *c)
{
    for (struct shard_id shard = {0}; shard.v < node_n_shards(c->node); shard.v++) {
        const struct node_id leader = leaders_get(c->leaders, shard, NULL);
        if (leader.v == 0 || conditions_get(c->conditions, leader).down) {
            return false;
        }
    }
    return true;
}

/* An outage has many elections that fail, so it counts once, at its end. */
static void leader_losses_count(const struct cluster *c, struct elections *e)
{
    int64_t begun = 0;
    (void)metrics_find("pillarbox_elections", NULL, &begun); /* stays 0 until the writer's first turn */
    metric_register(&metric_losses);
    if (begun == e->seen && begun != e->counted && all_shards_are_led(c)) {
        metric_inc(&metric_losses);
        e->counted = begun;
    }
    e->seen = begun;
}

static void cluster_tick(const struct cluster *c, struct elections *elections)
{
    maps_tick(c->maps);
    maps_run(c->maps);
    conditions_tick(c->conditions);
    own_damage_metrics_update(c->node);
    leader_losses_count(c, elections);
    figures_sample(clock_mono_ms(c->node->clock));
    node_table_save(c->table); /* long before a replica of the directory is deleted */
    left_replicas_tick(c->left_replicas);
    peers_stamp(c->peers, clock_mono_ms(c->node->clock));
}

static void *cluster_run(void *arg)
{
    const struct cluster *c = arg;
    struct elections elections = {0, 0};
    uint64_t tick_ms = 0;
    while (!__atomic_load_n(&c->stop, __ATOMIC_ACQUIRE)) {
        maps_run(c->maps);
        if (clock_mono_ms(c->node->clock) >= tick_ms) {
            tick_ms = clock_mono_ms(c->node->clock) + TICK_MS;
            cluster_tick(c, &elections);
        }
        maps_wait(c->maps, u64_minus(tick_ms, clock_mono_ms(c->node->clock)));
    }
    return NULL;
}

enum err cluster_start(struct cluster *c)
{
    TRY(thread_create("pb-cluster", cluster_run, c, &c->thread));
    c->started = true;
    return OK;
}

void cluster_stop(struct cluster *c)
{
    if (!c->started) {
        return;
    }
    __atomic_store_n(&c->stop, true, __ATOMIC_RELEASE);
    maps_wake(c->maps);
    pthread_join(c->thread, NULL);
    c->started = false;
}

#include "storage/node/jobs/growth/growth.h"

#include "proto/base/job.h"
#include "proto/base/mem.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/growth/founding.h"
#include "storage/node/jobs/growth/large_shards.h"
#include "storage/node/jobs/growth/splits.h"

#define REST_MS 1000
#define BUSY_MS 100 /* while shards are added, or split here */

struct growth {
    struct worker worker;
    struct balancer *balancer;
    struct job job;
    uint64_t sizes_ms; /* when they are looked at next */
    struct splits splits;
    struct large_shard sizes[]; /* by shard */
};

/* Returns how long the thread may rest. */
static uint64_t growth_tick(struct growth *g)
{
    const struct dir_cluster c = node_table_cluster(g->worker.cluster->table);
    const uint64_t now_ms = clock_mono_ms(g->worker.node->clock);
    if (c.level < LEVEL_GROWTH) {
        return REST_MS;
    }
    founding_tick(&g->worker, g->balancer, &c);
    if (!c.restoring) {
        splits_tick(&g->splits, &g->worker, &c);
    }
    if (!c.restoring && now_ms >= g->sizes_ms) {
        g->sizes_ms = now_ms + REST_MS - BUSY_MS;
        large_shards_tick(g->sizes, &g->worker, &c);
    }
    if (c.growth.wanted > c.shards || g->splits.n > 0) {
        return BUSY_MS;
    }
    return REST_MS;
}

static void growth_main(void *arg)
{
    struct growth *g = arg;
    while (job_sleep(&g->job, growth_tick(g)) == OK) {
    }
}

enum err growth_open(const struct worker *by, struct balancer *balancer, struct growth **out)
{
    struct growth *g = mem_sparse(1, sizeof(*g) + (SHARDS_MAX + 1) * sizeof(g->sizes[0]));
    TRY_ALLOC(g);
    g->worker = *by;
    g->balancer = balancer;
    if (job_start(&g->job, "pb-growth", growth_main, g) != OK) {
        mem_sparse_free(g);
        return ERR_NOMEM;
    }
    *out = g;
    return OK;
}

void growth_close(struct growth *g)
{
    if (g == NULL) {
        return;
    }
    job_stop(&g->job);
    mem_sparse_free(g);
}

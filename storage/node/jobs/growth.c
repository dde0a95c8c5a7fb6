#include "storage/node/jobs/growth.h"

#include "proto/base/cond.h"
#include "proto/base/mem.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/founding.h"
#include "storage/node/jobs/large_shards.h"
#include "storage/node/jobs/splits.h"

#define REST_MS 1000
#define BUSY_MS 100 /* while shards are added, or split here */

struct growth {
    struct worker worker;
    struct balancer *balancer;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;
    bool stop;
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

/* False: the thread is to end. */
static bool growth_rest(struct growth *g, uint64_t ms)
{
    pthread_mutex_lock(&g->lock);
    if (!g->stop) {
        cond_wait_ms(&g->wake, &g->lock, ms);
    }
    const bool goes_on = !g->stop;
    pthread_mutex_unlock(&g->lock);
    return goes_on;
}

static void *growth_run(void *arg)
{
    struct growth *g = arg;
    while (growth_rest(g, growth_tick(g))) {
    }
    return NULL;
}

static void growth_free(struct growth *g)
{
    pthread_cond_destroy(&g->wake);
    pthread_mutex_destroy(&g->lock);
    mem_sparse_free(g);
}

enum err growth_open(const struct worker *by, struct balancer *balancer, struct growth **out)
{
    struct growth *g = mem_sparse(1, sizeof(*g) + (SHARDS_MAX + 1) * sizeof(g->sizes[0]));
    if (g == NULL) {
        return ERR_NOMEM;
    }
    g->worker = *by;
    g->balancer = balancer;
    pthread_mutex_init(&g->lock, NULL);
    pthread_cond_init(&g->wake, NULL);
    if (pthread_create(&g->thread, NULL, growth_run, g) != 0) {
        growth_free(g);
        return ERR_NOMEM;
    }
    (void)pthread_setname_np(g->thread, "pb-growth"); /* for operators' eyes only */
    *out = g;
    return OK;
}

void growth_close(struct growth *g)
{
    if (g == NULL) {
        return;
    }
    pthread_mutex_lock(&g->lock);
    g->stop = true;
    pthread_cond_signal(&g->wake);
    pthread_mutex_unlock(&g->lock);
    pthread_join(g->thread, NULL);
    growth_free(g);
}

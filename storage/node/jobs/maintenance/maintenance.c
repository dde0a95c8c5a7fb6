#include "storage/node/jobs/maintenance/maintenance.h"

#include "proto/base/job.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "storage/node/cluster/node_table.h"
#include "storage/node/jobs/handoff/handoff_replies.h"
#include "storage/node/jobs/handoff/handoffs.h"
#include "storage/node/jobs/maintenance/backup_time.h"
#include "storage/node/jobs/maintenance/dead_nodes.h"
#include "storage/node/jobs/maintenance/identity.h"
#include "storage/node/jobs/maintenance/level.h"
#include "storage/node/jobs/maintenance/own_row.h"
#include "storage/node/jobs/maintenance/service_watch.h"
#include "storage/node/jobs/own_location.h"

#define TICK_MS 1000 /* the node's own state, and retries of what could not be delivered */

struct maintenance {
    struct worker worker;
    const struct node_common *node;
    struct job job;
    pthread_mutex_t lock;
    struct handoff_replies *replies;
    uint64_t last_reply; /* the shards of the replies up to this one have been marked dirty */
    bool *dirty;         /* by shard: handoffs may be there */
    /* The maintenance thread only: */
    struct handoffs_walk *walks; /* by shard */
    struct node_identity identity;
    struct own_row row;
    struct own_location *location;
    uint32_t first_replicas;
    struct dead_nodes *dead_nodes;
};

/* --- work arrives --- */

static void mark_dirty(struct maintenance *c, struct shard_id shard, uint64_t reply)
{
    pthread_mutex_lock(&c->lock);
    c->dirty[shard.v] = true;
    c->last_reply = u64_max(c->last_reply, reply);
    pthread_mutex_unlock(&c->lock);
    job_wake(&c->job);
}

void maintenance_reply_after_handoffs(struct maintenance *c, struct rpc_request *r, struct slice result)
{
    struct shard_id shard = r->head.shard;
    mark_dirty(c, shard, handoff_replies_add(c->replies, r, result));
}

void maintenance_scan_handoffs(struct maintenance *c, struct shard_id shard)
{
    mark_dirty(c, shard, 0);
}

/* --- one pass --- */

/* A tick looks at all handoffs if some are left from before, or a release has come. Otherwise only new ones are looked
 * at. */
static void shard_pass(struct maintenance *c, uint32_t number, bool tick)
{
    struct handoffs_walk *p = &c->walks[number];
    uint64_t now_ms = clock_wall_ms(c->node->clock);
    p->from.v = number;
    if (tick && (p->left || p->release_ms <= now_ms)) {
        p->after = 0;
    }
    enum err e = handoffs_deliver(&c->worker, p, &c->job.stopping);
    if (tick) {
        p->last_ms = now_ms;
    }
    p->left = p->left || e != OK;
    if (!p->left) {
        return;
    }
    if (e != OK && e != ERR_UNAVAILABLE && e != ERR_QUOTA) {
        log_warn("courier.retry", "mail deliveries between shards failed and will be retried", LOG_U64("shard", number),
                 LOG_ERR(e));
    }
    pthread_mutex_lock(&c->lock);
    c->dirty[number] = true; /* looked at again with the next tick */
    pthread_mutex_unlock(&c->lock);
}

static bool take_dirty(struct maintenance *c, uint32_t number)
{
    pthread_mutex_lock(&c->lock);
    bool dirty = c->dirty[number];
    c->dirty[number] = false;
    pthread_mutex_unlock(&c->lock);
    return dirty;
}

static void handoffs_pass(struct maintenance *c, bool tick)
{
    for (uint32_t i = 1; i < node_n_shards(c->node) && !job_stopping(&c->job); i++) {
        if (take_dirty(c, i) || (tick && c->walks[i].release_ms <= clock_wall_ms(c->node->clock))) {
            shard_pass(c, i, tick);
        }
    }
}

static uint64_t last_reply_of(struct maintenance *c)
{
    pthread_mutex_lock(&c->lock);
    const uint64_t last_reply = c->last_reply;
    pthread_mutex_unlock(&c->lock);
    return last_reply;
}

/* What a node sees to once a second. */
static void once_a_second(struct maintenance *c)
{
    const struct cluster *cluster = c->worker.cluster;
    (void)identity_save_made(c->node, &c->identity);
    own_location_tick(c->location, &c->worker);
    own_row_tick(&c->row, &c->worker);
    dead_nodes_tick(c->dead_nodes, &c->worker);
    level_tick(&c->worker, c->first_replicas);
    service_watch_tick(&c->worker);
    backup_time_tick(cluster->table);
    identity_save_level(c->node, node_table_level(cluster->table), &c->identity);
}

static void maintenance_main(void *arg)
{
    struct maintenance *c = arg;
    uint64_t tick_ms = 0;
    while (job_sleep(&c->job, u64_minus(tick_ms, clock_mono_ms(c->node->clock))) == OK) {
        const bool tick = clock_mono_ms(c->node->clock) >= tick_ms;
        const uint64_t last_reply = last_reply_of(c);
        handoffs_pass(c, tick);
        handoff_replies_send(c->replies, last_reply); /* delivered, or put off: either way the commit stands */
        if (tick) {
            once_a_second(c);
            tick_ms = clock_mono_ms(c->node->clock) + TICK_MS;
        }
    }
}

/* --- life --- */

static enum err components_new(struct maintenance *c, const struct maintenance_config *cfg)
{
    c->dirty = mem_sparse(SHARDS_MAX + 1, sizeof(*c->dirty));
    c->walks = mem_sparse(SHARDS_MAX + 1, sizeof(*c->walks));
    if (c->dirty == NULL || c->walks == NULL) {
        return ERR_NOMEM;
    }
    for (uint32_t i = 0; i < node_n_shards(c->node); i++) {
        c->dirty[i] = true; /* what a crash left */
    }
    TRY(handoff_replies_new(c->node->clock, &c->replies));
    return dead_nodes_new(cfg->replace_after_ms, &c->dead_nodes);
}

enum err maintenance_new(const struct maintenance_config *cfg, struct maintenance **out)
{
    struct maintenance *c = mem_zalloc(sizeof(*c));
    TRY_ALLOC(c);
    c->worker = cfg->worker;
    c->node = cfg->worker.node;
    c->identity = cfg->identity;
    c->first_replicas = cfg->first_replicas;
    c->row = (struct own_row){.peer = cfg->peer_address, .rpc = cfg->rpc_address, .events = cfg->events_address};
    c->location = cfg->location;
    pthread_mutex_init(&c->lock, NULL);
    enum err e = components_new(c, cfg);
    if (e != OK) {
        maintenance_free(c);
        return e;
    }
    *out = c;
    return OK;
}

enum err maintenance_start(struct maintenance *c)
{
    identity_save_first(c->node, &c->identity);
    return job_start(&c->job, "pb-maintenance", maintenance_main, c);
}

void maintenance_stop(struct maintenance *c)
{
    if (c == NULL) {
        return;
    }
    job_stop(&c->job);
    handoff_replies_stop(c->replies);
}

void maintenance_free(struct maintenance *c)
{
    if (c == NULL) {
        return;
    }
    mem_sparse_free(c->dirty);
    mem_sparse_free(c->walks);
    handoff_replies_free(c->replies);
    dead_nodes_free(c->dead_nodes);
    pthread_mutex_destroy(&c->lock);
    mem_free(c);
}

#include "frontend/relay/relay.h"

#include "frontend/backend/backend_node.h"
#include "frontend/net/fiber.h"
#include "frontend/relay/local/relay_local.h"
#include "frontend/relay/local/relay_source.h"
#include "frontend/relay/notices/relay_notify.h"
#include "frontend/relay/relay_dead.h"
#include "frontend/relay/relay_id.h"
#include "frontend/relay/relay_intake.h"
#include "frontend/relay/relay_poller.h"
#include "frontend/relay/sending/relay_commit.h"
#include "frontend/relay/sending/relay_domain.h"
#include "frontend/relay/sending/relay_scheduler.h"
#include "frontend/relay/sending/relay_slowdown.h"
#include "frontend/relay/state/relay_metrics.h"
#include "frontend/relay/state/relay_top.h"
#include "frontend/sieve_host/script_config.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/base/thread.h"

#define DRAIN_TICK_MS 10
#define LAST_COMMITS_MS 2000 /* after transactions were cancelled */
#define WHY_BYTES 1024
#define NOTIFYING_FIBERS 8
#define STORING_FIBERS 64
#define PASSING_FIBERS 32 /* each may have a connection to a source */
#define COUNTING_FIBERS 8
#define FIBERS_BESIDE_CONNECTIONS (8192 + NODES_MAX + SHARDS_MAX) /* the pools, and one for each node and shard */

struct relays {
    struct router *router;
    struct relay_lock_dir lock_dir;
    bool draining;
    unsigned n; /* that have a thread */
    struct relay each[];
};

static void relay_tick(struct relay *r)
{
    relay_scheduler_tick(r);
    relay_throttle_tick(&r->throttle, relay_mono_ms(r));
    relay_top_tick(relay_mono_ms(r));
    relay_pool_start(&r->routing);
    relay_pool_start(&r->notifying);
    relay_pool_start(&r->storing);
    relay_pool_start(&r->passing);
    relay_pool_start(&r->counting);
}

static void relay_drain(struct relay *r)
{
    while (r->n_parcels > 0 || loop_fibers(r->loop) > 1) {
        if (!r->abandoned && r->n_parcels > 0 && relay_mono_ms(r) >= r->drain_deadline_ms + LAST_COMMITS_MS) {
            log_warn("relay.unreported",
                     "the relay is stopping before storage has recorded the results of some delivery attempts "
                     "(`parcels` is their number), so those messages may be sent again",
                     LOG_U64("parcels", r->n_parcels));
            r->abandoned = true;
        }
        relay_tick(r);
        fiber_sleep(DRAIN_TICK_MS);
    }
}

static void relay_main(void *arg)
{
    struct relay *r = arg;
    while (!r->draining) {
        relay_dead_start(r);
        relay_pollers_start(r);
        relay_tick(r);
        relay_wait(&r->sleepers, relay_tick_ms(r));
    }
    relay_drain(r);
    relay_domains_free(r);
    relay_sites_free(r);
    relay_shards_free(r);
    relay_senders_fini(&r->senders);
    relay_throttle_fini(&r->throttle);
    relay_pollers_free(r);
    queue_orphans_fini(&r->orphans);
    loop_stop(r->loop);
}

static void relay_on_start(struct loop *l, struct loop_task *t)
{
    if (fiber_spawn(l, relay_main, LIST_ENTRY(t, struct relay, start_task)) != OK) {
        log_error("relay.start", "a relay (outgoing SMTP client) cannot allocate its stack, and sends no mail");
        loop_stop(l);
    }
}

static void relay_on_drain(struct loop *l, struct loop_task *t)
{
    struct relay *r = LIST_ENTRY(t, struct relay, drain_task);
    r->draining = true;
    r->drain_deadline_ms = loop_mono_ms(l) + r->config.drain_ms;
    relay_wake_all(&r->sleepers);
    relay_wake_all(&r->idle_fibers);
    relay_pollers_wake(r);
}

static void *relay_thread(void *arg)
{
    struct relay *r = arg;
    loop_post(r->loop, &r->start_task);
    loop_run(r->loop);
    return NULL;
}

static void relay_init(struct relay *r)
{
    struct list *const lists[] = {&r->sleepers,   &r->parcels,     &r->active_sites,
                                  &r->idle_sites, &r->connections, &r->idle_fibers};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        list_init(lists[i]);
    }
    queue_orphans_init(&r->orphans);
    r->reached = 1;
    r->start_task.fn = relay_on_start;
    r->drain_task.fn = relay_on_drain;
    rng_seeded_init(&r->rng, rng_u64(rng_system()));
    list_init(&r->local_limits.waiting);
    hmap_init(&r->pollers);
    hmap_init(&r->shards);
    hmap_init(&r->domains);
    hmap_init(&r->sites);
    relay_senders_init(&r->senders, r->config.connections_max);
    relay_slowdown_init(r);
    relay_pool_init(&r->routing, r->loop, RELAY_LOOKUPS_MAX, relay_intake_route);
    relay_pool_init(&r->notifying, r->loop, NOTIFYING_FIBERS, relay_notify);
    relay_pool_init(&r->storing, r->loop, STORING_FIBERS, relay_local_deliver);
    relay_pool_init(&r->passing, r->loop, PASSING_FIBERS, relay_source_deliver);
    relay_pool_init(&r->counting, r->loop, COUNTING_FIBERS, relay_commit_count_failed);
}

static enum err relay_start(struct relays *all, const struct relay_config *config, unsigned index)
{
    struct relay *r = &all->each[index];
    r->config = *config;
    r->config.connections_max = u32_max(config->connections_max / config->threads, 1);
    r->session_config = (struct relay_session_config){.hostname = config->hostname,
                                                      .router = config->router,
                                                      .spool = config->scripts->spool,
                                                      .connect_timeout_ms = config->connect_timeout_ms,
                                                      .timeout_ms = config->timeout_ms};
    struct loop_config loop = {
        .backend = config->io, .fibers_max = r->config.connections_max + FIBERS_BESIDE_CONNECTIONS, .index = index};
    TRY(loop_new(&loop, &r->loop));
    relay_init(r);
    r->lock_dir = index == 0 ? &all->lock_dir : NULL;
    relay_id_take(r, &all->lock_dir);
    if (thread_create("pb-relay", relay_thread, r, &r->thread) != OK) {
        relay_lock_release(&r->lock, false);
        loop_free(r->loop);
        return ERR_LIMIT;
    }
    return OK;
}

enum err relays_start(const struct relay_config *config, struct relays **out)
{
    struct relays *all = mem_zalloc(sizeof(*all) + config->threads * sizeof(struct relay));
    TRY_ALLOC(all);
    all->router = config->router;
    SCOPED_BUF(why, WHY_BYTES);
    if (relay_lock_dir_open(&all->lock_dir, config->lock_dir, &why) != OK) {
        relay_id_warn_no_lock(config, &why);
    }
    relay_metrics_register();
    for (; all->n < config->threads; all->n++) {
        enum err e = relay_start(all, config, all->n);
        if (e != OK) {
            relays_stop(all);
            return e;
        }
    }
    *out = all;
    return OK;
}

void relays_drain(struct relays *all)
{
    if (all == NULL || all->draining) {
        return;
    }
    all->draining = true;
    for (unsigned i = 0; i < all->n; i++) {
        loop_post(all->each[i].loop, &all->each[i].drain_task);
    }
    if (all->router != NULL) {
        router_stop(all->router);
    }
}

void relays_stop(struct relays *all)
{
    if (all == NULL) {
        return;
    }
    relays_drain(all);
    for (unsigned i = 0; i < all->n; i++) {
        (void)pthread_join(all->each[i].thread, NULL);
        loop_free(all->each[i].loop);
        relay_lock_release(&all->each[i].lock, all->each[i].abandoned);
    }
    relay_lock_dir_close(&all->lock_dir);
    mem_free(all);
}

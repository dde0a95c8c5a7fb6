#include "frontend/relay/relay.h"

#include "frontend/relay/relay_internal.h"
#include "frontend/relay/relay_top.h"
#include "proto/base/clock.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

#define TICK_MS_MAX 250
#define TICKS_PER_LEASE 20
#define DRAIN_TICK_MS 10
#define LAST_REPORTS_MS 2000 /* after transactions were cut */
#define NOTIFYING_FIBERS 8
#define STORING_FIBERS 64
#define COUNTING_FIBERS 8
#define FIBERS_BESIDE_COURIERS (8192 + NODES_MAX + SHARDS_MAX) /* the crews, and one for each node and shard */

struct relays {
    struct router *router;
    bool draining;
    unsigned n; /* that have a thread */
    struct relay each[];
};

uint64_t relay_wall_ms(const struct relay *r)
{
    return clock_wall_ms(clock_system()) - (uint64_t)backend_clock_ahead_ms(r->config.backend);
}

uint64_t relay_tick_ms(const struct relay *r)
{
    return u64_min(r->config.lease_ms / TICKS_PER_LEASE, TICK_MS_MAX);
}

static void relay_tick(struct relay *r)
{
    relay_parcels_tick(r);
    relay_domains_tick(r);
    relay_sites_tick(r);
    relay_senders_run(r);
    relay_couriers_tick(r);
    relay_throttle_tick(&r->throttle, relay_now_ms(r));
    relay_top_tick(relay_now_ms(r));
    relay_crew_start(&r->routing);
    relay_crew_start(&r->notifying);
    relay_crew_start(&r->storing);
    relay_crew_start(&r->counting);
}

static void relay_drain(struct relay *r)
{
    while (r->n_parcels > 0 || loop_fibers(r->loop) > 1) {
        if (!r->abandoned && r->n_parcels > 0 && relay_now_ms(r) >= r->cut_ms + LAST_REPORTS_MS) {
            log_warn("relay.unreported", "storage does not take these results, so their mail may be sent again",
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
    loop_stop(r->loop);
}

static void relay_on_start(struct loop *l, struct loop_task *t)
{
    if (fiber_spawn(l, relay_main, LIST_ENTRY(t, struct relay, start_task)) != OK) {
        log_error("relay.start", "a relay has no memory for its stack, and sends nothing");
        loop_stop(l);
    }
}

static void relay_on_drain(struct loop *l, struct loop_task *t)
{
    struct relay *r = LIST_ENTRY(t, struct relay, drain_task);
    r->draining = true;
    r->cut_ms = loop_now_ms(l) + r->config.drain_ms;
    relay_wake_all(&r->sleepers);
    relay_wake_all(&r->idle_couriers);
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
    struct list *const lists[] = {&r->sleepers,   &r->parcels,  &r->active_sites,
                                  &r->idle_sites, &r->couriers, &r->idle_couriers};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        list_init(lists[i]);
    }
    r->id = rng_u64(rng_system()) | 1;
    r->reached = 1;
    r->start_task.fn = relay_on_start;
    r->drain_task.fn = relay_on_drain;
    rng_seeded_init(&r->rng, r->id);
    list_init(&r->shares.waiting);
    hmap_init(&r->pollers);
    hmap_init(&r->shards);
    hmap_init(&r->domains);
    hmap_init(&r->sites);
    relay_senders_init(&r->senders);
    relay_slowdown_init(r);
    relay_crew_init(&r->routing, r->loop, RELAY_LOOKUPS_MAX, relay_parcel_route);
    relay_crew_init(&r->notifying, r->loop, NOTIFYING_FIBERS, relay_notify);
    relay_crew_init(&r->storing, r->loop, STORING_FIBERS, relay_local_deliver);
    relay_crew_init(&r->counting, r->loop, COUNTING_FIBERS, relay_report_count_failed);
}

static enum err relay_start(struct relay *r, const struct relay_config *config, unsigned index)
{
    r->config = *config;
    r->config.connections_max = u32_max(config->connections_max / config->threads, 1);
    struct loop_config loop = {
        .backend = config->io, .fibers_max = r->config.connections_max + FIBERS_BESIDE_COURIERS, .index = index};
    TRY(loop_new(&loop, &r->loop));
    relay_init(r);
    if (pthread_create(&r->thread, NULL, relay_thread, r) != 0) {
        loop_free(r->loop);
        return ERR_LIMIT;
    }
    (void)pthread_setname_np(r->thread, "pb-relay"); /* for operators' eyes only */
    return OK;
}

enum err relays_start(const struct relay_config *config, struct relays **out)
{
    struct relays *all = mem_zalloc(sizeof(*all) + config->threads * sizeof(struct relay));
    if (all == NULL) {
        return ERR_NOMEM;
    }
    all->router = config->router;
    relay_metrics_register();
    for (; all->n < config->threads; all->n++) {
        enum err e = relay_start(&all->each[all->n], config, all->n);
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
    }
    mem_free(all);
}

#include "frontend/relay/state/relay_site.h"

#include "proto/base/mem.h"

#define IDLE_SITES_MAX 4096
#define IDLE_AFTER_MS (2 * RELAY_THROUGHPUT_MS)
#define FORGET_AFTER_MS 600000
#define FAILURE_ARENA_BYTES 4096
#define BACKLOG_WANTED_MAX (2 * QUEUE_BATCH_MAX) /* one batch is sent while the next is leased */

/* --- the table --- */

static enum err site_new(struct relay *r, uint64_t id, struct hmap_node **out)
{
    struct relay_site *s = mem_zalloc(sizeof(*s));
    if (s == NULL || hmap_insert(&r->sites, &s->by_id, id) != OK) {
        mem_free(s);
        return ERR_NOMEM;
    }
    s->relay = r;
    s->id = id;
    list_push_back(&r->active_sites, &s->node);
    list_init(&s->waiting);
    list_init(&s->idle_connections);
    loop_timer_init(&s->timer, NULL);
    relay_concurrency_init(&s->concurrency);
    arena_init(&s->failure_arena, FAILURE_ARENA_BYTES);
    *out = &s->by_id;
    return OK;
}

static void site_free(struct relay_site *s)
{
    struct relay *r = s->relay;
    r->n_idle_sites -= s->idle;
    hmap_remove(&r->sites, &s->by_id);
    list_remove(&s->node);
    loop_timer_cancel(r->loop, &s->timer);
    arena_fini(&s->failure_arena);
    mem_free(s);
}

enum err relay_site_get(struct relay *r, uint64_t id, struct relay_site **out)
{
    struct hmap_node *found = hmap_first(&r->sites, id);
    if (found == NULL) {
        TRY(site_new(r, id, &found));
    }
    struct relay_site *s = HMAP_ENTRY(found, struct relay_site, by_id);
    if (s->idle) {
        s->idle = false;
        r->n_idle_sites--;
        list_remove(&s->node);
        list_push_back(&r->active_sites, &s->node);
    }
    s->used_ms = relay_mono_ms(r);
    *out = s;
    return OK;
}

void relay_site_check_idle(struct relay_site *s)
{
    struct relay *r = s->relay;
    uint64_t now_ms = relay_mono_ms(r);
    if (s->backlog == 0 && s->connections == 0 && now_ms >= s->used_ms + IDLE_AFTER_MS &&
        relay_rate_wait_ms(&s->rate, now_ms) == 0) {
        s->idle = true;
        r->n_idle_sites++;
        list_remove(&s->node);
        list_push_back(&r->idle_sites, &s->node);
    }
}

void relay_sites_expire(struct relay *r)
{
    uint64_t now_ms = relay_mono_ms(r);
    LIST_FOREACH_SAFE (it, &r->idle_sites) {
        struct relay_site *s = LIST_ENTRY(it, struct relay_site, node);
        if (r->n_idle_sites <= IDLE_SITES_MAX && now_ms < s->used_ms + FORGET_AFTER_MS) {
            break;
        }
        site_free(s);
    }
}

void relay_sites_free(struct relay *r)
{
    struct hmap_iter it = hmap_iter_make(&r->sites);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        site_free(HMAP_ENTRY(n, struct relay_site, by_id));
    }
    hmap_fini(&r->sites);
}

/* --- the backlog --- */

/* Storage serves senders round robin, and the queue here does not. So the relay asks for no more than what begins
 * within RELAY_THROUGHPUT_MS, or for one parcel for each connection. */
uint32_t relay_site_backlog_wanted(const struct relay_site *s)
{
    uint32_t least = QUEUE_SITE_CREDIT;
    if (!list_empty(&s->waiting)) {
        least = u32_max(s->connections, 1);
    }
    if (s->limits.messages_minute != 0) {
        least = u32_min(least, s->limits.messages_minute / (60000 / RELAY_THROUGHPUT_MS) + 1);
    }
    return u32_min(u32_max(least, relay_throughput_get(&s->throughput, relay_mono_ms(s->relay))), BACKLOG_WANTED_MAX);
}

void relay_site_backlog_remove(struct relay_site *s)
{
    s->backlog--;
    s->used_ms = relay_mono_ms(s->relay);
    relay_throughput_count(&s->throughput, s->used_ms);
}

/* --- connections --- */

enum relay_site_health relay_site_health_of(const struct relay_site *s)
{
    if (relay_mono_ms(s->relay) < s->known_good_until_ms) {
        return RELAY_SITE_KNOWN_GOOD;
    }
    return s->busy_connections == 0 ? RELAY_SITE_UNTESTED_IDLE : RELAY_SITE_UNTESTED_BUSY;
}

bool relay_site_may_connect(const struct relay_site *s)
{
    uint32_t most = s->limits.connections_max;
    if (most == 0) {
        most = s->relay->config.site_connections_max;
    }
    return s->connections < most && relay_concurrency_allows(&s->concurrency, s->connections, relay_mono_ms(s->relay));
}

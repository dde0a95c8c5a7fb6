/* The sites that a relay knows, and the parcels that wait for them. */
#include "frontend/relay/relay_internal.h"
#include "proto/base/mem.h"

#define IDLE_SITES_MAX 4096
#define IDLE_AFTER_MS (2 * RELAY_PACE_MS)
#define FORGET_AFTER_MS 600000
#define FAILURE_ARENA_BYTES 4096
#define APPETITE_MAX (2 * QUEUE_BATCH_MAX) /* one batch is sent while the next is leased */

/* --- the table --- */

static void site_on_timer(struct loop *l, struct loop_timer *t)
{
    (void)l;
    relay_site_run(LIST_ENTRY(t, struct relay_site, timer));
}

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
    list_init(&s->idle_couriers);
    loop_timer_init(&s->timer, site_on_timer);
    relay_window_init(&s->window);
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
    s->used_ms = relay_now_ms(r);
    *out = s;
    return OK;
}

static bool site_is_idle(const struct relay_site *s, uint64_t now_ms)
{
    return s->backlog == 0 && s->connections == 0 && now_ms >= s->used_ms + IDLE_AFTER_MS &&
           relay_rate_wait_ms(&s->rate, now_ms) == 0;
}

void relay_sites_tick(struct relay *r)
{
    uint64_t now_ms = relay_now_ms(r);
    LIST_FOREACH_SAFE (it, &r->active_sites) {
        struct relay_site *s = LIST_ENTRY(it, struct relay_site, node);
        relay_site_run(s);
        if (site_is_idle(s, now_ms)) {
            s->idle = true;
            r->n_idle_sites++;
            list_remove(&s->node);
            list_push_back(&r->idle_sites, &s->node);
        }
    }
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

/* Storage takes turns between senders, and the line here does not. So it asks for no more than what begins within
 * RELAY_PACE_MS, or one parcel for each connection. */
uint32_t relay_site_appetite(const struct relay_site *s)
{
    uint32_t least = QUEUE_SITE_CREDIT;
    if (!list_empty(&s->waiting)) {
        least = u32_max(s->connections, 1);
    }
    if (s->limits.messages_minute != 0) {
        least = u32_min(least, s->limits.messages_minute / (60000 / RELAY_PACE_MS) + 1);
    }
    return u32_min(u32_max(least, relay_pace_get(&s->pace, relay_now_ms(s->relay))), APPETITE_MAX);
}

static void leave_backlog(struct relay_site **io_site)
{
    struct relay_site *s = *io_site;
    if (s != NULL) {
        s->backlog--;
        s->used_ms = relay_now_ms(s->relay);
        relay_pace_count(&s->pace, s->used_ms);
        *io_site = NULL;
    }
}

void relay_site_make_room(struct relay_parcel *p)
{
    if (p->site != NULL) {
        p->site->guests--;
    }
    leave_backlog(&p->lane);
    leave_backlog(&p->site);
}

void relay_site_leave(struct relay_parcel *p)
{
    list_remove(&p->node);
    p->waits_since_ms = 0;
    p->awaits_share = false;
    relay_site_make_room(p);
}

void relay_site_add(struct relay_parcel *p)
{
    struct relay_site *s;
    if (relay_site_get(p->relay, p->route.site, &s) != OK) {
        relay_parcel_release(p, RELAY_TROUBLE_RETRY_MS);
        return;
    }
    if (p->lane == NULL && s->id == p->work->parcel->site) { /* it had given up its room while it waited elsewhere */
        p->lane = s;
        s->backlog++;
    } else if (s != p->lane) {
        p->site = s;
        s->backlog++;
        s->guests++;
    }
    p->waits_since_ms = s->used_ms;
    if (p->returns > 0) {
        list_push_front(&s->waiting, &p->node);
    } else {
        list_push_back(&s->waiting, &p->node);
    }
    relay_site_run(s);
}

/* --- beginning --- */

/* A server that has refused one login or TLS policy may well take mail under another. */
static bool is_dead_for(const struct relay_site *s, const struct relay_parcel *p)
{
    return relay_window_is_dead(&s->window, relay_now_ms(s->relay)) &&
           (s->failure_reuse == 0 || relay_hop_for(p, s->failure_reuse) != NULL);
}

/* False: it has to wait. */
static bool begin_parcel(struct relay_site *s, struct relay_parcel *p)
{
    if (relay_gives_up(p)) {
        relay_parcel_release(p, 0);
        return true;
    }
    if (is_dead_for(s, p)) {
        const Pb__QueueReply *why = s->failure;
        relay_fates_note(p, relay_words(&p->arena, why->status, why->text, why->host, why->remote));
        relay_parcel_finish(p);
        return true;
    }
    if (relay_slowdown_defers(p)) {
        relay_parcel_finish(p);
        return true;
    }
    s->limits = p->route.site_limits;
    uint64_t wait_ms = relay_rate_wait_ms(&s->rate, relay_now_ms(s->relay));
    if (wait_ms > 0 && s->limits.messages_minute != 0) {
        loop_timer_arm(s->relay->loop, &s->timer, wait_ms);
        return false;
    }
    return relay_courier_assign(s, p);
}

void relay_site_run(struct relay_site *s)
{
    if (s->running) { /* a parcel that ends at once gives its domain's turn to the next, which comes here */
        return;
    }
    s->running = true;
    while (s->running && !list_empty(&s->waiting)) {
        s->running = begin_parcel(s, LIST_ENTRY(s->waiting.next, struct relay_parcel, node));
    }
    s->running = false;
}

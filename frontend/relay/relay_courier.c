/* Connections: which site gets one, how long it is kept, and what its site learns from it. */
#include "frontend/relay/relay_internal.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

#define KEEP_MS 5000
#define KEEP_TRANSACTIONS 100
#define PROVEN_MS 60000
#define DEAD_MS_MAX 60000
#define RETURNS_MAX 2

/* --- sharing the relay's connections --- */

static bool is_proven(const struct relay_site *s)
{
    return relay_now_ms(s->relay) < s->proven_until_ms;
}

/* Tarpits must not take all. Sites that have taken no mail lately share half of the connections, and half of that is
 * kept for each one's first. */
static bool relay_has_connection_for(const struct relay_site *s)
{
    const struct relay *r = s->relay;
    uint32_t unproven_max = (r->config.connections_max + 1) / 2;
    if (s->connections > 0) {
        unproven_max /= 2;
    }
    return r->connections < r->config.connections_max && (is_proven(s) || r->unproven_connections < unproven_max);
}

static bool site_bears_another(const struct relay_site *s)
{
    uint32_t most = s->limits.connections_max;
    if (most == 0) {
        most = s->relay->config.site_connections_max;
    }
    return s->connections < most && relay_window_allows(&s->window, s->connections, relay_now_ms(s->relay));
}

static void block_site(struct relay_site *s)
{
    struct relay *r = s->relay;
    struct list *line = is_proven(s) ? &r->blocked_proven : &r->blocked_unproven;
    if (s->connections > 0 || !list_empty(&s->blocked_node)) {
        return;
    }
    if (list_empty(line)) {
        relay_wake_all(&r->idle_couriers);
    }
    list_push_back(line, &s->blocked_node);
}

static void unblock_sites(struct list *line)
{
    while (!list_empty(line) && relay_has_connection_for(LIST_ENTRY(line->next, struct relay_site, blocked_node))) {
        relay_site_run(LIST_ENTRY(list_pop_front(line), struct relay_site, blocked_node));
    }
}

/* Whether a site without any connection waits for this one's place. */
static bool is_in_the_way(const struct relay_courier *c)
{
    const struct relay *r = c->site->relay;
    bool full = r->connections >= r->config.connections_max;
    return (full && !list_empty(&r->blocked_proven)) || ((full || c->unproven) && !list_empty(&r->blocked_unproven));
}

/* --- feedback --- */

static void learn_from_service(struct relay_courier *c, const struct relay_parcel *p)
{
    struct relay_site *s = c->site;
    uint64_t now_ms = relay_now_ms(s->relay);
    relay_window_answered(&s->window);
    if (p->delivered) {
        relay_window_succeeded(&s->window, s->connections, now_ms);
        s->proven_until_ms = now_ms + PROVEN_MS;
    }
    if (c->unproven && is_proven(s)) {
        c->unproven = false;
        s->relay->unproven_connections--;
        unblock_sites(&s->relay->blocked_unproven);
    }
}

static void learn_from_failure(struct relay_site *s, const struct relay_parcel *p, enum relay_reach reach)
{
    struct relay *r = s->relay;
    const Pb__QueueReply *why = p->fates[0].reply;
    bool was_dead = s->window.dead_ms != 0;
    relay_window_failed(&s->window, s->connections, u64_min(r->config.retry_first_ms, DEAD_MS_MAX), relay_now_ms(r));
    arena_reset(&s->failure_arena);
    s->failure = relay_words(&s->failure_arena, why->status, why->text, why->host, why->remote);
    s->failure_reuse = reach == RELAY_REFUSED ? p->route.hops[0].reuse : 0;
    if (!was_dead && s->window.dead_ms != 0) {
        log_warn("relay.site_dead", "a site takes no mail; it is probed now and then",
                 LOG_STR("site", p->route.site_name), LOG_STR("why", why->text));
    }
}

static void learn_from(struct relay_courier *c, const struct relay_parcel *p, enum relay_reach reach)
{
    if (reach == RELAY_UNREACHED) {
        relay_note_unreached(c->site, p->fates[0].reply->text);
    } else {
        relay_note_reached(c->site->relay);
    }
    if (reach == RELAY_SERVED) {
        learn_from_service(c, p);
    } else {
        learn_from_failure(c->site, p, reach);
    }
}

/* --- a courier's life --- */

static void carry_parcel(struct relay_courier *c)
{
    struct relay_parcel *p = c->parcel;
    enum relay_reach reach = relay_attempt(c);
    c->parcel = NULL;
    p->courier = NULL;
    if (!c->client.cancelled) {
        learn_from(c, p, reach);
    } else if (c->stage != RELAY_DOT_SENT && relay_fates_final(p) == 0 &&
               relay_now_ms(p->relay) < p->lease.taken_ms + QUEUE_LEASE_RENEW_MS_MAX) {
        relay_parcel_release(p, 0); /* the server is not to blame */
        return;
    }
    /* Servers refuse connections beyond a limit of theirs, and go on serving the others. */
    if (reach != RELAY_SERVED && c->site->connections > 1 && p->returns < RETURNS_MAX) {
        p->returns++;
        memset(p->fates, 0, p->work->parcel->n_rcpts * sizeof(*p->fates));
        relay_site_add(p);
        return;
    }
    c->domain = p->domain;
    p->domain = NULL;
    relay_parcel_finish(p);
}

static bool is_worth_keeping(const struct relay_courier *c)
{
    return c->client.in_step && !c->client.cancelled && c->client.transactions < KEEP_TRANSACTIONS &&
           !c->site->relay->draining && !is_in_the_way(c);
}

static void await_parcel(struct relay_courier *c)
{
    struct relay *r = c->site->relay;
    uint64_t until_ms = relay_now_ms(r) + KEEP_MS;
    list_push_front(&c->site->idle_couriers, &c->idle_node);
    relay_domain_leave(&c->domain);
    relay_site_run(c->site);
    while (c->parcel == NULL && is_worth_keeping(c) && relay_now_ms(r) < until_ms) {
        relay_wait(&r->idle_couriers, until_ms - relay_now_ms(r));
    }
    list_remove(&c->idle_node);
}

static void courier_free(struct relay_courier *c)
{
    c->site->connections--;
    c->site->relay->connections--;
    c->site->relay->unproven_connections -= c->unproven;
    relay_count_connections(-1);
    mem_free(c);
}

static void courier_main(void *arg)
{
    struct relay_courier *c = arg;
    struct relay_site *s = c->site;
    c->fiber = fiber_self();
    while (c->parcel != NULL) {
        carry_parcel(c);
        if (is_worth_keeping(c)) {
            await_parcel(c);
        }
    }
    relay_client_close(&c->client);
    struct relay_domain *domain = c->domain;
    courier_free(c);
    unblock_sites(&s->relay->blocked_unproven); /* first, since their share is bounded */
    unblock_sites(&s->relay->blocked_proven);
    relay_domain_leave(&domain);
    relay_site_run(s);
}

static void hand_over(struct relay_courier *c, struct relay_parcel *p)
{
    struct relay_site *s = c->site;
    relay_rate_spend(&s->rate, s->limits.messages_minute, relay_now_ms(s->relay));
    relay_site_leave(p);
    c->parcel = p;
    c->stage = RELAY_OPENING;
    p->courier = c;
}

static bool courier_start(struct relay_site *s, struct relay_parcel *p)
{
    struct relay *r = s->relay;
    struct relay_courier *c = mem_alloc(sizeof(*c));
    if (c == NULL) {
        return false;
    }
    *c = (struct relay_courier){.site = s, .client.config = &r->config, .unproven = !is_proven(s)};
    s->connections++;
    r->connections++;
    r->unproven_connections += c->unproven;
    relay_count_connections(1);
    list_remove(&s->blocked_node);
    hand_over(c, p);
    if (fiber_spawn(r->loop, courier_main, c) != OK) {
        courier_free(c);
        p->courier = NULL;
        relay_parcel_release(p, RELAY_TROUBLE_RETRY_MS);
    }
    return true;
}

static void courier_resume(struct list *idle_node, struct relay_parcel *p)
{
    struct relay_courier *c = LIST_ENTRY(idle_node, struct relay_courier, idle_node);
    list_remove(idle_node);
    hand_over(c, p);
    if (c->fiber != fiber_self()) {
        fiber_wake(c->fiber);
    }
}

bool relay_courier_assign(struct relay_site *s, struct relay_parcel *p)
{
    LIST_FOREACH (it, &s->idle_couriers) {
        if (relay_hop_for(p, LIST_ENTRY(it, struct relay_courier, idle_node)->client.reuse) != NULL) {
            courier_resume(it, p);
            return true;
        }
    }
    if (site_bears_another(s) && relay_has_connection_for(s)) {
        return courier_start(s, p);
    }
    if (!list_empty(&s->idle_couriers)) { /* it gives up its connection for another */
        courier_resume(s->idle_couriers.prev, p);
        return true;
    }
    block_site(s);
    return false;
}

void relay_courier_tick(struct relay_courier *c)
{
    const struct relay *r = c->site->relay;
    uint64_t now_ms = relay_now_ms(r);
    bool drained = r->draining && (c->stage == RELAY_OPENING || now_ms >= r->cut_ms);
    if (drained || (c->stage != RELAY_DOT_SENT && queue_lease_is_over(&c->parcel->lease, now_ms))) {
        relay_client_cancel(&c->client);
    }
}

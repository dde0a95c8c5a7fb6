/* Connections: which site gets one, how long it is kept, and what its site learns from it. */
#include "frontend/relay/relay_internal.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"

#define KEEP_MS 5000
#define KEEP_TRANSACTIONS 100
#define PROVEN_MS 60000
#define DEAD_MS_MAX 60000
#define RETURNS_MAX 2
#define STALLED_MS 2000          /* a wait this long gives way to a sender with fewer connections */
#define OPENING_STALLED_MS 30000 /* replaces relay.timeout before MAIL while mail waits for connections */

/* --- sharing the relay's connections --- */

static bool is_proven(const struct relay_site *s)
{
    return relay_now_ms(s->relay) < s->proven_until_ms;
}

static enum relay_claim claim_at(const struct relay_site *s)
{
    if (is_proven(s)) {
        return RELAY_CLAIM_PROVEN;
    }
    return s->busy_connections == 0 ? RELAY_CLAIM_UNPROVEN_FIRST : RELAY_CLAIM_UNPROVEN_FURTHER;
}

static bool site_bears_another(const struct relay_site *s)
{
    uint32_t most = s->limits.connections_max;
    if (most == 0) {
        most = s->relay->config.site_connections_max;
    }
    return s->connections < most && relay_window_allows(&s->window, s->connections, relay_now_ms(s->relay));
}

/* Idle connections are not kept then. */
static bool senders_lack_connections(const struct relay *r)
{
    return r->connections >= r->config.connections_max && !list_empty(&r->senders.await_connection);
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
    if (reach == RELAY_REACH_UNKNOWN) {
        return;
    }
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

static void put_down_parcel(struct relay_courier *c)
{
    relay_sender_disconnects(c->parcel, c->unproven);
    c->site->busy_connections--;
    c->parcel->courier = NULL;
    c->parcel = NULL;
}

static void carry_parcel(struct relay_courier *c)
{
    struct relay_parcel *p = c->parcel;
    enum relay_reach reach = relay_attempt(c);
    put_down_parcel(c);
    if (!c->client.cancelled) {
        learn_from(c, p, reach);
    } else if (c->stage != RELAY_DOT_SENT && relay_fates_final(p) == 0 &&
               relay_now_ms(p->relay) < p->lease.taken_ms + QUEUE_LEASE_RENEW_MS_MAX) {
        relay_parcel_release(p, 0); /* the server is not to blame */
        return;
    }
    /* Servers refuse connections beyond a limit of theirs, and go on serving the others. */
    if ((reach == RELAY_UNREACHED || reach == RELAY_REFUSED) && c->site->connections > 1 && p->returns < RETURNS_MAX) {
        p->returns++;
        p->ipv6_refused = false;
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
    return c->client.in_step && !c->client.cancelled && !c->client.interrupted &&
           c->client.transactions < KEEP_TRANSACTIONS && !c->site->relay->draining &&
           !senders_lack_connections(c->site->relay);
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
    list_remove(&c->of_relay);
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
        relay_senders_run(s->relay);
        if (is_worth_keeping(c)) {
            await_parcel(c);
        }
    }
    relay_client_close(&c->client);
    struct relay_domain *domain = c->domain;
    courier_free(c);
    relay_senders_run(s->relay);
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
    c->unproven = !is_proven(s);
    c->gave_way = false;
    p->courier = c;
    s->busy_connections++;
    relay_sender_connects(p, c->unproven);
}

static bool courier_start(struct relay_site *s, struct relay_parcel *p)
{
    struct relay *r = s->relay;
    struct relay_courier *c = mem_alloc(sizeof(*c));
    if (c == NULL) {
        return false;
    }
    *c = (struct relay_courier){.site = s, .client.config = &r->config};
    list_push_back(&r->couriers, &c->of_relay);
    s->connections++;
    r->connections++;
    relay_count_connections(1);
    hand_over(c, p);
    if (fiber_spawn(r->loop, courier_main, c) != OK) {
        put_down_parcel(c);
        courier_free(c);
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

/* False: the site has no idle courier, and may not or cannot have another one. */
static bool find_courier(struct relay_site *s, struct relay_parcel *p)
{
    LIST_FOREACH (it, &s->idle_couriers) {
        if (relay_hop_for(p, LIST_ENTRY(it, struct relay_courier, idle_node)->client.reuse) != NULL) {
            courier_resume(it, p);
            return true;
        }
    }
    if (site_bears_another(s) && s->relay->connections < s->relay->config.connections_max) {
        return courier_start(s, p);
    }
    if (!list_empty(&s->idle_couriers)) { /* it gives up its connection for another */
        courier_resume(s->idle_couriers.prev, p);
        return true;
    }
    return false;
}

bool relay_courier_assign(struct relay_site *s, struct relay_parcel *p)
{
    struct relay *r = s->relay;
    enum relay_claim claim = claim_at(s);
    bool within_share = relay_sender_may_connect(r, p->sender, claim);
    if (within_share && find_courier(s, p)) {
        return true;
    }
    bool site_is_full = !site_bears_another(s) && list_empty(&s->idle_couriers);
    bool line_moves = s->busy_connections > 0 && relay_now_ms(r) < p->waits_since_ms + STALLED_MS;
    if (site_is_full || line_moves || (within_share && r->connections < r->config.connections_max)) {
        return false;
    }
    relay_sender_await_connection(p, claim);
    return true;
}

/* --- time --- */

/* How long it has waited for its server. A message that may have arrived is waited for in any case. */
static uint64_t stalled_ms(const struct relay_courier *c)
{
    if (c->stage == RELAY_DOT_SENT || c->client.waits_since_ms == 0) {
        return 0;
    }
    return relay_now_ms(c->site->relay) - c->client.waits_since_ms;
}

void relay_courier_tick(struct relay_courier *c)
{
    const struct relay *r = c->site->relay;
    uint64_t now_ms = relay_now_ms(r);
    bool drained = r->draining && (c->stage == RELAY_OPENING || now_ms >= r->cut_ms);
    if (drained || (c->stage != RELAY_DOT_SENT && queue_lease_is_over(&c->parcel->lease, now_ms))) {
        relay_client_cancel(&c->client);
    } else if (c->stage == RELAY_OPENING && stalled_ms(c) > OPENING_STALLED_MS &&
               !list_empty(&r->senders.await_connection)) {
        relay_client_interrupt(&c->client);
    }
}

/* Among those of senders with more connections, the one that has stalled longest; NULL: none. */
static struct relay_courier *find_stalled(const struct relay *r, const struct relay_sender *waiting)
{
    struct relay_courier *found = NULL;
    LIST_FOREACH (it, &r->couriers) {
        struct relay_courier *c = LIST_ENTRY(it, struct relay_courier, of_relay);
        if (c->parcel != NULL && relay_sender_has_more(c->parcel->sender, waiting, 1) &&
            stalled_ms(c) > (found != NULL ? stalled_ms(found) : STALLED_MS)) {
            found = c;
        }
    }
    return found;
}

void relay_couriers_tick(struct relay *r)
{
    const struct relay_sender *waiting = relay_senders_next(r);
    if (!senders_lack_connections(r)) {
        return;
    }
    relay_wake_all(&r->idle_couriers);
    if (waiting == NULL || r->senders.used.connections < r->config.connections_max) {
        return;
    }
    struct relay_courier *c = find_stalled(r, waiting);
    if (c != NULL) {
        c->gave_way = true;
        relay_client_interrupt(&c->client);
    }
}

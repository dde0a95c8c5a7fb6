/* The functions here call each other recursively: a parcel that ends at once frees its domain's slot for the next one,
 * which goes to the same site. The `running` flags of domains and sites turn that recursion into a loop. */
#include "frontend/relay/sending/relay_scheduler.h"

#include "frontend/net/fiber.h"
#include "frontend/relay/sending/relay_commit.h"
#include "frontend/relay/sending/relay_connection.h"
#include "frontend/relay/sending/relay_domain.h"
#include "frontend/relay/sending/relay_result.h"
#include "frontend/relay/sending/relay_slowdown.h"
#include "frontend/relay/state/relay_ownership.h"

#define KEEP_IDLE_MS 5000
#define REQUEUES_MAX 2
#define WAIT_MS_MAX 60000     /* storage can hold or expire only mail that no relay has */
#define SHARE_WAIT_MS_MAX 100 /* then a parcel that waits for its sender's share leaves its site's credit to others */
#define MEMORY_FULL_WAIT_MS_MAX 1000
#define MEMORY_FULL_RETRY_MS 20000

static void domain_run(struct relay_domain *d);
static void site_add(struct relay_parcel *p);
static void site_run(struct relay_site *s);
static void senders_run(struct relay *r);

/* --- the end of a parcel --- */

static void domain_free_slot(struct relay_domain **io_domain)
{
    struct relay_domain *d = *io_domain;
    if (d != NULL) {
        *io_domain = NULL;
        d->slots--;
        domain_run(d);
    }
}

static void end_parcel(struct relay_parcel *p)
{
    relay_parcel_dequeue(p);
    domain_free_slot(&p->domain);
    relay_commit_result(p);
}

void relay_scheduler_finish(struct relay_parcel *p)
{
    relay_result_set_tried(p);
    end_parcel(p);
}

void relay_scheduler_release(struct relay_parcel *p, uint64_t retry_ms)
{
    relay_result_set_released(p, retry_ms);
    end_parcel(p);
}

void relay_scheduler_settled(struct relay_parcel *p)
{
    if (p->committing) { /* a renewal that is on its way still needs the parcel */
        relay_scheduler_release(p, 0);
    } else {
        relay_parcel_free(p);
    }
}

bool relay_scheduler_must_release(const struct relay_parcel *p)
{
    return p->relay->draining || relay_ownership_is_withdrawn(p->relay, p->owners) || relay_shard_fails(p->shard) ||
           queue_lease_is_over(&p->lease, relay_mono_ms(p->relay));
}

/* --- the fiber of a connection --- */

static void deliver_parcel(struct relay_connection *c)
{
    struct relay_parcel *p = c->parcel;
    enum relay_reach reach = relay_connection_deliver(c);
    if (c->session.cancelled && c->session.stage != RELAY_DOT_SENT && relay_status_count_final(&p->statuses) == 0 &&
        relay_mono_ms(p->relay) < p->lease.taken_ms + QUEUE_LEASE_RENEW_MS_MAX) {
        relay_scheduler_release(p, 0); /* the server is not to blame */
        return;
    }
    /* Servers refuse connections beyond a limit of theirs, and go on serving the others. */
    if ((reach == RELAY_UNREACHED || reach == RELAY_REFUSED) && c->site->connections > 1 &&
        p->requeues < REQUEUES_MAX) {
        p->requeues++;
        relay_status_clear(&p->statuses);
        site_add(p);
        return;
    }
    c->domain = p->domain;
    p->domain = NULL;
    relay_scheduler_finish(p);
}

static void await_parcel(struct relay_connection *c)
{
    struct relay *r = c->site->relay;
    uint64_t until_ms = relay_mono_ms(r) + KEEP_IDLE_MS;
    list_push_front(&c->site->idle_connections, &c->idle_node);
    domain_free_slot(&c->domain);
    site_run(c->site);
    while (c->parcel == NULL && relay_connection_is_reusable(c) && relay_mono_ms(r) < until_ms) {
        relay_wait(&r->idle_fibers, until_ms - relay_mono_ms(r));
    }
    list_remove(&c->idle_node);
}

static void connection_main(void *arg)
{
    struct relay_connection *c = arg;
    struct relay_site *s = c->site;
    c->fiber = fiber_self();
    while (c->parcel != NULL) {
        deliver_parcel(c);
        senders_run(s->relay);
        if (relay_connection_is_reusable(c)) {
            await_parcel(c);
        }
    }
    relay_session_close(&c->session);
    struct relay_domain *domain = c->domain;
    relay_connection_free(c);
    senders_run(s->relay);
    domain_free_slot(&domain);
    site_run(s);
}

/* --- choosing a connection --- */

static bool connection_start(struct relay_site *s, struct relay_parcel *p)
{
    struct relay_connection *c = relay_connection_new(s);
    if (c == NULL) {
        return false;
    }
    relay_connection_attach(c, p);
    if (fiber_spawn(s->relay->loop, connection_main, c) != OK) {
        relay_connection_detach(c);
        relay_connection_free(c);
        relay_scheduler_release(p, RELAY_TROUBLE_RETRY_MS);
    }
    return true;
}

static void connection_resume(struct list *idle_node, struct relay_parcel *p)
{
    struct relay_connection *c = LIST_ENTRY(idle_node, struct relay_connection, idle_node);
    list_remove(idle_node);
    relay_connection_attach(c, p);
    if (c->fiber != fiber_self()) {
        fiber_wake(c->fiber);
    }
}

/* False: the site has no idle connection, and may not or cannot have another one. */
static bool find_connection(struct relay_site *s, struct relay_parcel *p)
{
    LIST_FOREACH (it, &s->idle_connections) {
        if (relay_client_hop_for(&p->route, LIST_ENTRY(it, struct relay_connection, idle_node)->session.reuse) !=
            NULL) {
            connection_resume(it, p);
            return true;
        }
    }
    if (relay_site_may_connect(s) && s->relay->n_connections < s->relay->config.connections_max) {
        return connection_start(s, p);
    }
    if (!list_empty(&s->idle_connections)) { /* it closes its session, and opens one that fits */
        connection_resume(s->idle_connections.prev, p);
        return true;
    }
    return false;
}

/* Gives the parcel a connection, or moves it to its sender's queue, so that the parcels of other senders can pass.
 * False: it stays at the front of the site's queue. */
static bool assign_connection(struct relay_site *s, struct relay_parcel *p)
{
    struct relay *r = s->relay;
    enum relay_site_health health = relay_site_health_of(s);
    bool within_share = relay_sender_may_connect(&r->senders, p->sender, health);
    if (within_share && find_connection(s, p)) {
        return true;
    }
    bool site_is_full = !relay_site_may_connect(s) && list_empty(&s->idle_connections);
    bool queue_moves = s->busy_connections > 0 && relay_mono_ms(r) < p->waits_since_ms + RELAY_STALLED_MS;
    if (site_is_full || queue_moves || (within_share && r->n_connections < r->config.connections_max)) {
        return false;
    }
    list_remove(&p->node);
    relay_sender_await_connection(&r->senders, p->sender, health, &p->node);
    relay_parcel_await_share(p);
    domain_free_slot(&p->domain);
    return true;
}

/* --- the queue of a site --- */

static void on_site_timer(struct loop *l, struct loop_timer *t)
{
    (void)l;
    site_run(LIST_ENTRY(t, struct relay_site, timer));
}

/* A server that has refused one login or TLS policy may well take mail under another. */
static bool is_dead_for(const struct relay_site *s, const struct relay_parcel *p)
{
    return relay_concurrency_is_dead(&s->concurrency, relay_mono_ms(s->relay)) &&
           (s->failure_reuse == 0 || relay_client_hop_for(&p->route, s->failure_reuse) != NULL);
}

/* False: it has to wait. */
static bool start_parcel(struct relay_site *s, struct relay_parcel *p)
{
    if (relay_scheduler_must_release(p)) {
        relay_scheduler_release(p, 0);
        return true;
    }
    if (is_dead_for(s, p)) {
        const Pb__QueueReply *why = s->failure;
        relay_status_set_all(&p->statuses, why->status, why->text, why->host, why->remote);
        relay_scheduler_finish(p);
        return true;
    }
    if (relay_slowdown_defers(p)) {
        relay_scheduler_finish(p);
        return true;
    }
    s->limits = p->route.site_limits;
    uint64_t wait_ms = relay_rate_wait_ms(&s->rate, relay_mono_ms(s->relay));
    if (wait_ms > 0 && s->limits.messages_minute != 0) {
        s->timer.fn = on_site_timer;
        loop_timer_arm(s->relay->loop, &s->timer, wait_ms);
        return false;
    }
    return assign_connection(s, p);
}

static void site_run(struct relay_site *s)
{
    if (s->running) {
        return;
    }
    s->running = true;
    while (s->running && !list_empty(&s->waiting)) {
        s->running = start_parcel(s, LIST_ENTRY(s->waiting.next, struct relay_parcel, node));
    }
    s->running = false;
}

static void site_add(struct relay_parcel *p)
{
    struct relay_site *s;
    if (relay_site_get(p->relay, p->route.site, &s) != OK) {
        relay_scheduler_release(p, RELAY_TROUBLE_RETRY_MS);
        return;
    }
    if (p->queued_site == NULL && s->id == p->work->parcel->site) { /* it left the backlog while it waited elsewhere */
        p->queued_site = s;
        s->backlog++;
    } else if (s != p->queued_site) {
        p->rerouted_site = s;
        s->backlog++;
        s->rerouted++;
    }
    p->waits_since_ms = s->used_ms;
    if (p->requeues > 0) {
        list_push_front(&s->waiting, &p->node);
    } else {
        list_push_back(&s->waiting, &p->node);
    }
    site_run(s);
}

/* --- the queue of a domain --- */

static void on_domain_timer(struct loop *l, struct loop_timer *t)
{
    (void)l;
    domain_run(LIST_ENTRY(t, struct relay_domain, timer));
}

static void domain_run(struct relay_domain *d)
{
    uint64_t wait_ms;
    if (d->running) {
        return;
    }
    d->running = true;
    for (struct relay_parcel *p = relay_domain_next(d, &wait_ms); p != NULL; p = relay_domain_next(d, &wait_ms)) {
        site_add(p);
    }
    if (wait_ms > 0) {
        d->timer.fn = on_domain_timer;
        loop_timer_arm(d->relay->loop, &d->timer, wait_ms);
    }
    d->running = false;
}

static void domain_add(struct relay_parcel *p)
{
    uint64_t retry_ms = RELAY_TROUBLE_RETRY_MS;
    struct relay_domain *d = relay_domain_get(p->relay, p->query.domain);
    if (d == NULL || !relay_domain_enqueue(d, p, &retry_ms)) {
        relay_scheduler_release(p, retry_ms);
        return;
    }
    domain_run(d);
}

void relay_scheduler_add(struct relay_parcel *p)
{
    if (p->route.domain_limits.connections_max != 0 || p->route.domain_limits.messages_minute != 0) {
        domain_add(p);
    } else {
        site_add(p);
    }
}

/* --- the queues of senders --- */

/* While connections are free, parcels that have waited for their sender's share begin again at their domain. */
static void senders_run(struct relay *r)
{
    while (r->n_connections < r->config.connections_max) {
        struct list *next = relay_senders_next_delivery(&r->senders);
        if (next == NULL) {
            return;
        }
        struct relay_parcel *p = LIST_ENTRY(next, struct relay_parcel, node);
        relay_parcel_dequeue(p);
        relay_scheduler_add(p);
    }
}

/* --- time --- */

/* When mail for slow sites has filled the memory, the senders that have most of it give some back. */
static void check_waiting(struct relay_parcel *p, bool memory_full)
{
    struct relay *r = p->relay;
    uint64_t waited_ms = relay_mono_ms(r) - p->waits_since_ms;
    if (relay_scheduler_must_release(p) || waited_ms > WAIT_MS_MAX) {
        relay_scheduler_release(p, 0);
    } else if (memory_full && waited_ms > MEMORY_FULL_WAIT_MS_MAX &&
               relay_sender_has_many_parcels(&r->senders, p->sender)) {
        relay_scheduler_release(p, MEMORY_FULL_RETRY_MS + rng_below(&r->rng, MEMORY_FULL_RETRY_MS));
    } else if (p->awaits_share && waited_ms > SHARE_WAIT_MS_MAX) {
        relay_parcel_leave_backlogs(p);
    }
}

/* Ends the parcel's session with its source when its lease is over, or the time of a drain. */
static void source_session_tick(struct relay_parcel *p)
{
    const struct relay *r = p->relay;
    const uint64_t now_ms = relay_mono_ms(r);
    const enum relay_stage stage = p->source_session->stage;
    bool drained = r->draining && (stage == RELAY_OPENING || now_ms >= r->drain_deadline_ms);
    if (drained || (stage != RELAY_DOT_SENT && queue_lease_is_over(&p->lease, now_ms))) {
        relay_session_cancel(p->source_session);
    }
}

static void parcels_tick(struct relay *r)
{
    bool memory_full = relay_parcels_credit(r) < QUEUE_BATCH_MAX;
    LIST_FOREACH (it, &r->parcels) {
        struct relay_parcel *p = LIST_ENTRY(it, struct relay_parcel, of_relay);
        if (p->connection != NULL) {
            relay_connection_tick(p->connection);
        } else if (p->source_session != NULL) {
            source_session_tick(p);
        } else if (p->waits_since_ms != 0) {
            check_waiting(p, memory_full);
        } else if (p->in_router && p->work->parcel->site != queue_site_of(slice_str(p->query.domain))) {
            relay_parcel_dequeue(p); /* one domain's slow DNS must not use up the credit of a site that others share */
        }
        relay_commit_tick(p);
    }
}

void relay_scheduler_tick(struct relay *r)
{
    parcels_tick(r);
    relay_domains_expire(r);
    LIST_FOREACH_SAFE (it, &r->active_sites) {
        struct relay_site *s = LIST_ENTRY(it, struct relay_site, node);
        site_run(s);
        relay_site_check_idle(s);
    }
    relay_sites_expire(r);
    senders_run(r);
    relay_connections_reclaim(r);
}

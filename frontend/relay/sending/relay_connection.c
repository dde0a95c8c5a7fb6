#include "frontend/relay/sending/relay_connection.h"

#include "frontend/relay/sending/relay_commit.h"
#include "frontend/relay/sending/relay_rewrite.h"
#include "frontend/relay/state/relay_metrics.h"
#include "frontend/relay/state/relay_ownership.h"
#include "frontend/relay/sending/relay_slowdown.h"
#include "proto/base/log.h"
#include "proto/base/mem.h"
#include "frontend/relay/sending/relay_outage.h"

#define KEEP_TRANSACTIONS 100
#define KNOWN_GOOD_MS 60000
#define DEAD_MS_MAX 60000
#define OPENING_STALLED_MS 30000 /* replaces relay.timeout before MAIL while mail waits for connections */

struct relay_connection *relay_connection_new(struct relay_site *s)
{
    struct relay *r = s->relay;
    struct relay_connection *c = mem_alloc(sizeof(*c));
    if (c == NULL) {
        return NULL;
    }
    *c = (struct relay_connection){.site = s, .session.config = &r->session_config};
    list_push_back(&r->connections, &c->of_relay);
    s->connections++;
    r->n_connections++;
    relay_metrics_count_connections(1);
    return c;
}

void relay_connection_free(struct relay_connection *c)
{
    c->site->connections--;
    c->site->relay->n_connections--;
    list_remove(&c->of_relay);
    relay_metrics_count_connections(-1);
    mem_free(c);
}

void relay_connection_attach(struct relay_connection *c, struct relay_parcel *p)
{
    struct relay_site *s = c->site;
    relay_rate_spend(&s->rate, s->limits.messages_minute, relay_mono_ms(s->relay));
    relay_parcel_dequeue(p);
    c->parcel = p;
    c->untested = relay_site_health_of(s) != RELAY_SITE_KNOWN_GOOD;
    relay_session_begin_attempt(&c->session);
    p->connection = c;
    s->busy_connections++;
    relay_sender_begin_delivery(&s->relay->senders, p->sender, c->untested);
}

void relay_connection_detach(struct relay_connection *c)
{
    relay_sender_end_delivery(&c->site->relay->senders, c->parcel->sender, c->untested);
    c->site->busy_connections--;
    c->parcel->connection = NULL;
    c->parcel = NULL;
}

static bool senders_lack_connections(const struct relay *r)
{
    return r->n_connections >= r->config.connections_max && !list_empty(&r->senders.await_connection);
}

bool relay_connection_is_reusable(const struct relay_connection *c)
{
    return c->session.awaits_command && !c->session.cancelled && !c->session.interrupted &&
           c->session.transactions < KEEP_TRANSACTIONS && !c->site->relay->draining &&
           !senders_lack_connections(c->site->relay);
}

/* --- the callbacks of the SMTP client --- */

static enum err on_read_body(void *user, uint32_t *io_offset, relay_write_fn write, void *to)
{
    const struct relay_connection *c = user;
    return relay_parcel_read_body(c->parcel, io_offset, write, to);
}

static uint64_t on_wall_ms(void *user)
{
    const struct relay_connection *c = user;
    return relay_wall_ms(c->site->relay);
}

static bool on_skip_hop(void *user, const struct route_hop *hop)
{
    const struct relay_connection *c = user;
    return relay_slowdown_skips(c->parcel, hop);
}

static bool has_other_connection(const struct relay_connection *c, const struct route_hop *hop)
{
    LIST_FOREACH (it, &c->site->relay->connections) {
        const struct relay_connection *other = LIST_ENTRY(it, struct relay_connection, of_relay);
        if (other != c && other->session.dial != NULL && other->session.server == hop->server) {
            return true;
        }
    }
    return false;
}

/* A server that serves other connections of ours only limits their number, which the concurrency limit finds. */
static bool on_open(void *user, const struct route_hop *hop, bool opened)
{
    const struct relay_connection *c = user;
    if (!c->session.cancelled) {
        relay_metrics_count_opening(opened);
    }
    if (opened || !relay_slowdown_is_requested(&c->session)) {
        return false;
    }
    if (has_other_connection(c, hop)) {
        return true;
    }
    relay_slowdown_note(c->site, c->parcel, &c->session, hop);
    return false; /* the pause keeps the attempt from the other hosts */
}

static void on_transaction(void *user, const struct route_hop *hop)
{
    const struct relay_connection *c = user;
    relay_slowdown_note(c->site, c->parcel, &c->session, hop);
}

static bool on_await_dot(void *user)
{
    struct relay_connection *c = user;
    return relay_commit_await_dot(c->parcel, &c->session);
}

static enum err on_write_downgraded(void *user, bool utf8, relay_write_fn write, void *to)
{
    const struct relay_connection *c = user;
    return relay_rewrite_downgraded(c->parcel, &c->session, utf8, write, to);
}

static const struct relay_hooks hooks = {.read_body = on_read_body,
                                         .wall_ms = on_wall_ms,
                                         .skip_hop = on_skip_hop,
                                         .after_open = on_open,
                                         .after_transaction = on_transaction,
                                         .await_dot = on_await_dot,
                                         .write_downgraded = on_write_downgraded};

/* --- attempts, and their feedback --- */

static void learn_from_service(struct relay_connection *c, const struct relay_parcel *p)
{
    struct relay_site *s = c->site;
    uint64_t now_ms = relay_mono_ms(s->relay);
    relay_concurrency_answered(&s->concurrency);
    if (p->statuses.delivered) {
        relay_concurrency_succeeded(&s->concurrency, s->connections, now_ms);
        s->known_good_until_ms = now_ms + KNOWN_GOOD_MS;
    }
}

static void learn_from_failure(struct relay_site *s, const struct relay_parcel *p, enum relay_reach reach)
{
    struct relay *r = s->relay;
    const Pb__QueueReply *why = p->statuses.rcpts[0].reply;
    bool was_dead = s->concurrency.dead_ms != 0;
    relay_concurrency_failed(&s->concurrency, s->connections, u64_min(r->config.retry_first_ms, DEAD_MS_MAX),
                             relay_mono_ms(r));
    arena_reset(&s->failure_arena);
    s->failure = relay_status_reply(&s->failure_arena, why->status, why->text, why->host, why->remote);
    s->failure_reuse = reach == RELAY_REFUSED ? p->route.hops[0].reuse : 0;
    if (!was_dead && s->concurrency.dead_ms != 0) {
        log_warn("relay.site_dead",
                 "a destination (a smarthost or a set of MX hosts) is not accepting mail; delivery to it is paused, "
                 "apart from an occasional test attempt",
                 LOG_STR("site", p->route.site_name), LOG_STR("why", why->text));
    }
}

static void learn_from(struct relay_connection *c, const struct relay_parcel *p, enum relay_reach reach)
{
    if (reach == RELAY_REACH_UNKNOWN) {
        return;
    }
    relay_outage_note_attempt(p, reach);
    if (reach == RELAY_UNREACHED) {
        relay_ownership_note_unreached(c->site, p->statuses.rcpts[0].reply->text);
    } else {
        relay_ownership_note_reached(c->site->relay);
    }
    if (reach == RELAY_SERVED) {
        learn_from_service(c, p);
    } else {
        learn_from_failure(c->site, p, reach);
    }
}

enum relay_reach relay_connection_deliver(struct relay_connection *c)
{
    struct relay_parcel *p = c->parcel;
    struct relay_delivery delivery = {.message = relay_parcel_message(p),
                                      .query = &p->query,
                                      .route = &p->route,
                                      .hooks = &hooks,
                                      .user = c,
                                      .statuses = &p->statuses};
    enum relay_reach reach = relay_client_deliver(&c->session, &delivery);
    if (relay_rewrite_to_ascii(p, &c->session)) {
        delivery.message = relay_parcel_message(p);
        reach = relay_client_deliver(&c->session, &delivery);
    }
    if (p->statuses.tls != NULL) {
        p->result.tls = p->statuses.tls;
    }
    relay_connection_detach(c);
    if (!c->session.cancelled) {
        learn_from(c, p, reach);
    }
    return reach;
}

/* --- time --- */

/* How long it has waited for its server. A message that may have arrived is waited for in any case. */
static uint64_t stalled_ms(const struct relay_connection *c)
{
    if (c->session.stage == RELAY_DOT_SENT || c->session.waits_since_ms == 0) {
        return 0;
    }
    return relay_mono_ms(c->site->relay) - c->session.waits_since_ms;
}

void relay_connection_tick(struct relay_connection *c)
{
    const struct relay *r = c->site->relay;
    uint64_t now_ms = relay_mono_ms(r);
    bool drained = r->draining && (c->session.stage == RELAY_OPENING || now_ms >= r->drain_deadline_ms);
    if (drained || (c->session.stage != RELAY_DOT_SENT && queue_lease_is_over(&c->parcel->lease, now_ms))) {
        relay_session_cancel(&c->session);
    } else if (c->session.stage == RELAY_OPENING && stalled_ms(c) > OPENING_STALLED_MS &&
               !list_empty(&r->senders.await_connection)) {
        relay_session_interrupt(&c->session);
    }
}

/* Of the connections of senders that have more of them, the one that has stalled longest; NULL: none. */
static struct relay_connection *find_stalled(const struct relay *r, const struct relay_sender *waiting)
{
    struct relay_connection *found = NULL;
    LIST_FOREACH (it, &r->connections) {
        struct relay_connection *c = LIST_ENTRY(it, struct relay_connection, of_relay);
        if (c->parcel != NULL && relay_sender_has_more(c->parcel->sender, waiting, 1) &&
            stalled_ms(c) > (found != NULL ? stalled_ms(found) : RELAY_STALLED_MS)) {
            found = c;
        }
    }
    return found;
}

void relay_connections_reclaim(struct relay *r)
{
    const struct relay_sender *waiting = relay_senders_next(&r->senders);
    if (!senders_lack_connections(r)) {
        return;
    }
    relay_wake_all(&r->idle_fibers);
    if (waiting == NULL || r->senders.used.connections < r->config.connections_max) {
        return;
    }
    struct relay_connection *c = find_stalled(r, waiting);
    if (c != NULL) {
        relay_session_preempt(&c->session);
    }
}

/* One attempt at a parcel: its servers one after the other, until each recipient's fate is final (RFC 5321, 5.1). */
#include "frontend/relay/relay_internal.h"

#define SESSIONS_MAX 2 /* that come as far as MAIL: what two servers of a site defer, the third will defer, too */

struct tour {
    struct relay_courier *courier;
    unsigned sessions;
    bool connected;
    bool loops;   /* we are one of the MX hosts, so those that follow would pass the mail back to us */
    bool skipped; /* a server pauses, and was left out */
    bool slowed;  /* a server has too many of our connections */
    bool served;  /* a server has dealt with the parcel, or the obstacle concerns no other mail of the site */
};

const struct route_hop *relay_hop_for(const struct relay_parcel *p, uint64_t reuse)
{
    for (size_t i = 0; i < p->route.n_hops; i++) {
        if (p->route.hops[i].reuse == reuse) {
            return &p->route.hops[i];
        }
    }
    return NULL;
}

static void leave_failed_hop(struct relay_courier *c, const struct route_hop *hop)
{
    struct relay_client *client = &c->client;
    relay_fates_note(c->parcel,
                     relay_words(&c->parcel->arena, client->status, client->text, hop->host, client->remote));
    relay_client_close(client);
}

/* False: the session had ended, which says nothing about the server. */
static bool use_session(struct tour *t, const struct route_hop *hop)
{
    struct relay_courier *c = t->courier;
    char *tls = arena_strdup(&c->parcel->arena, dial_tls_description(c->client.dial));
    c->client.signal = RELAY_SIGNAL_NONE;
    enum err e = relay_transact(c, hop);
    if (e == ERR_STALE && !c->client.interrupted) {
        return false;
    }
    relay_slowdown_after_transaction(c, hop);
    if (tls != NULL) {
        c->parcel->result.tls = tls;
    }
    t->sessions += c->client.transactions > 0;
    t->served = true;
    if (e != OK) {
        leave_failed_hop(c, hop);
    }
    return true;
}

/* False: the server has refused long lines, and is to get the message again in a new session. */
static bool try_hop(struct tour *t, const struct route_hop *hop)
{
    struct relay_courier *c = t->courier;
    c->stage = RELAY_OPENING;
    c->needs_reset = false;
    relay_client_close(&c->client);
    bool open = relay_client_open(&c->client, &c->parcel->query, hop) == OK;
    if (!c->client.cancelled) {
        relay_count_opening(open);
    }
    t->connected = t->connected || c->client.connected;
    t->loops = c->client.loops;
    if (open) {
        return use_session(t, hop);
    }
    t->served = t->served || c->client.below_policy || c->client.status[0] == '5';
    t->slowed = relay_slowdown_after_refusal(c, hop);
    leave_failed_hop(c, hop);
    return true;
}

/* A delivery is reported at once, since a crash before that sends the message twice. */
static bool tour_is_over(const struct tour *t)
{
    const struct relay_parcel *p = t->courier->parcel;
    return p->delivered || t->loops || t->slowed || t->courier->gave_way || t->sessions >= SESSIONS_MAX ||
           t->courier->stage == RELAY_DOT_SENT || relay_fates_final(p) == p->work->parcel->n_rcpts;
}

static bool may_try(struct tour *t, const struct route_hop *hop)
{
    struct relay_parcel *p = t->courier->parcel;
    if (relay_slowdown_skips(p, hop)) {
        t->skipped = true;
        return false;
    }
    return !p->ipv6_refused || !route_hop_is_ipv6(hop);
}

/* A delivery has ended the attempt before IPv4 could decide. Recipients without a fate come back at once. */
static void forget_ipv6_refusals(struct relay_parcel *p)
{
    for (size_t i = 0; i < p->work->parcel->n_rcpts; i++) {
        if (p->fates[i].ipv6 && !p->fates[i].final && p->fates[i].result == RELAY_FAILED) {
            p->fates[i] = (struct relay_fate){.reply = NULL};
        }
    }
}

/* The hop that the courier's open connection has served; NULL: none. */
static const struct route_hop *try_open_connection(struct tour *t)
{
    struct relay_client *client = &t->courier->client;
    if (client->dial == NULL || !dial_quiet(client->dial)) {
        client->in_step = false;
        return NULL;
    }
    const struct route_hop *hop = relay_hop_for(t->courier->parcel, client->reuse);
    if (hop == NULL || !may_try(t, hop) || !use_session(t, hop)) {
        return NULL;
    }
    return hop;
}

enum relay_reach relay_attempt(struct relay_courier *c)
{
    const struct route *route = &c->parcel->route;
    struct tour t = {.courier = c};
    if (route->status != NULL) { /* a server that was left out for now may take what the others cannot */
        relay_fates_note(c->parcel, relay_words(&c->parcel->arena, route->status, route->text, "", false));
    }
    const struct route_hop *tried = try_open_connection(&t);
    for (size_t i = 0; i < route->n_hops && !tour_is_over(&t); i++) {
        if (&route->hops[i] != tried && may_try(&t, &route->hops[i]) && !try_hop(&t, &route->hops[i])) {
            (void)try_hop(&t, &route->hops[i]);
        }
    }
    if (c->parcel->ipv6_refused && c->parcel->delivered) {
        forget_ipv6_refusals(c->parcel);
    }
    if (t.served) {
        return RELAY_SERVED;
    }
    if (t.skipped || c->gave_way) {
        return RELAY_REACH_UNKNOWN;
    }
    return t.connected ? RELAY_REFUSED : RELAY_UNREACHED;
}

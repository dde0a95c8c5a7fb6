#include "frontend/relay/client/relay_client.h"

#include "frontend/relay/client/relay_transaction.h"

#define SESSIONS_MAX 2 /* that come as far as MAIL: what two servers of a domain defer, the third will defer, too */

struct attempt {
    struct relay_session *session;
    const struct relay_delivery *delivery;
    struct relay_statuses *statuses;
    unsigned sessions;
    bool connected;
    bool loops;   /* we are one of the MX hosts, so those that follow would pass the mail back to us */
    bool skipped; /* by relay_hooks.skip_hop */
    bool stopped; /* by relay_hooks.after_open */
    bool served;  /* see RELAY_SERVED */
};

const struct route_hop *relay_client_hop_for(const struct route *route, uint64_t reuse)
{
    for (size_t i = 0; i < route->n_hops; i++) {
        if (route->hops[i].reuse == reuse) {
            return &route->hops[i];
        }
    }
    return NULL;
}

static void leave_failed_hop(struct attempt *a, const struct route_hop *hop)
{
    struct relay_session *s = a->session;
    relay_status_set_all(a->statuses, s->status, s->text, hop->host, s->remote);
    relay_session_close(s);
}

/* False: the session had ended, which says nothing about the server. */
static bool use_session(struct attempt *a, const struct route_hop *hop)
{
    struct relay_session *s = a->session;
    char *tls = arena_strdup(a->statuses->arena, dial_tls_description(s->dial));
    s->signal = RELAY_SIGNAL_NONE;
    enum err e = relay_transaction_run(s, a->delivery, hop);
    if (e == ERR_STALE && !s->interrupted) {
        return false;
    }
    a->delivery->hooks->after_transaction(a->delivery->user, hop);
    if (tls != NULL) {
        a->statuses->tls = tls;
    }
    a->sessions += s->transactions > 0;
    a->served = true;
    if (e != OK) {
        leave_failed_hop(a, hop);
    }
    return true;
}

/* False: the server has refused long lines, and is to get the message again in a new session. */
static bool try_hop(struct attempt *a, const struct route_hop *hop)
{
    struct relay_session *s = a->session;
    s->stage = RELAY_OPENING;
    s->needs_reset = false;
    relay_session_close(s);
    bool opened = relay_session_open(s, a->delivery->query, hop) == OK;
    a->stopped = a->delivery->hooks->after_open(a->delivery->user, hop, opened);
    a->connected = a->connected || s->connected;
    a->loops = s->loops;
    if (opened) {
        return use_session(a, hop);
    }
    a->served = a->served || s->below_policy || s->status[0] == '5';
    leave_failed_hop(a, hop);
    return true;
}

/* The first delivery ends the attempt: a crash before the caller has stored it would send the message twice. */
static bool attempt_is_over(const struct attempt *a)
{
    return a->statuses->delivered || a->loops || a->stopped || a->session->preempted || a->sessions >= SESSIONS_MAX ||
           a->session->stage == RELAY_DOT_SENT || relay_status_count_final(a->statuses) == a->statuses->n;
}

static bool may_try(struct attempt *a, const struct route_hop *hop)
{
    if (a->delivery->hooks->skip_hop(a->delivery->user, hop)) {
        a->skipped = true;
        return false;
    }
    return !a->statuses->ipv6_refused || !route_hop_is_ipv6(hop);
}

/* A delivery has ended the attempt before IPv4 could decide, so these recipients count as not tried. */
static void forget_ipv6_refusals(struct relay_statuses *all)
{
    for (size_t i = 0; i < all->n; i++) {
        if (all->rcpts[i].ipv6 && !all->rcpts[i].final && all->rcpts[i].result == RELAY_FAILED) {
            all->rcpts[i] = (struct relay_rcpt_status){.reply = NULL};
        }
    }
}

/* Returns the hop that the open session has served; NULL: none. */
static const struct route_hop *try_open_session(struct attempt *a)
{
    struct relay_session *s = a->session;
    if (s->dial == NULL || !dial_quiet(s->dial)) {
        s->awaits_command = false;
        return NULL;
    }
    const struct route_hop *hop = relay_client_hop_for(a->delivery->route, s->reuse);
    if (hop == NULL || !may_try(a, hop) || !use_session(a, hop)) {
        return NULL;
    }
    return hop;
}

enum relay_reach relay_client_deliver(struct relay_session *session, const struct relay_delivery *d)
{
    const struct route *route = d->route;
    struct attempt a = {.session = session, .delivery = d, .statuses = d->statuses};
    if (route->status != NULL) { /* a server that was left out for now may take what the others cannot */
        relay_status_set_all(a.statuses, route->status, route->text, "", false);
    }
    const struct route_hop *tried = try_open_session(&a);
    for (size_t i = 0; i < route->n_hops && !attempt_is_over(&a); i++) {
        if (&route->hops[i] != tried && may_try(&a, &route->hops[i]) && !try_hop(&a, &route->hops[i])) {
            (void)try_hop(&a, &route->hops[i]);
        }
    }
    if (a.statuses->ipv6_refused && a.statuses->delivered) {
        forget_ipv6_refusals(a.statuses);
    }
    if (a.served) {
        return RELAY_SERVED;
    }
    if (a.skipped || session->preempted) {
        return RELAY_REACH_UNKNOWN;
    }
    return a.connected ? RELAY_REFUSED : RELAY_UNREACHED;
}

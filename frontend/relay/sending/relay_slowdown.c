#include "frontend/relay/sending/relay_slowdown.h"

#include <stdio.h>

#include "frontend/relay/state/relay_metrics.h"
#include "proto/base/hash.h"
#include "proto/base/log.h"
#include "proto/base/scope.h"
#include "proto/message/mail_address.h"

#define PAUSE_FIRST_MS 60000
#define PAUSE_MS_MAX 600000
#define OTHER_HOSTS_DIVISOR 6 /* a domain's other hosts are left alone for a sixth of the first pause */
#define REQUEUES_MINUTE 6000  /* after a pause, parcels come back from the queue at this rate */
#define RESOLVE_ARENA_BYTES (1024 * 1024)

void relay_slowdown_init(struct relay *r)
{
    relay_throttle_init(&r->throttle, u64_min(r->config.retry_first_ms, PAUSE_FIRST_MS),
                        u64_min(r->config.retry_max_ms, PAUSE_MS_MAX));
}

static struct relay_throttle_key key_of(const struct relay_parcel *p, const struct route_hop *hop)
{
    const char *domain = mail_address_domain(p->query.originator);
    return (struct relay_throttle_key){hop->server, p->sender->id, hash_table_key(domain, strlen(domain))};
}

/* --- replies --- */

/* A customer is a tenant, or a domain that has no tenant. Senders whose lookup fails all count as one customer. */
static uint64_t customer_of(const struct relay_parcel *p)
{
    SCOPED_ARENA(arena, RESOLVE_ARENA_BYTES);
    const Pb__ReadResolveResult *r;
    const char *address = arena_printf(&arena, "postmaster@%s", mail_address_domain(p->query.originator));
    if (address == NULL || backend_resolve(p->relay->config.backend, slice_str(address), &arena, &r) != OK) {
        return 0;
    }
    if (r->tenant != 0) {
        return r->tenant;
    }
    return hash_table_key(r->domain, strlen(r->domain));
}

static void note_request(struct relay_site *site, const struct relay_parcel *p, const struct relay_session *session,
                         const struct route_hop *hop)
{
    static const char *const scope_names[RELAY_SCOPES] = {
        [RELAY_SCOPE_SENDER] = "sender", [RELAY_SCOPE_DOMAIN] = "domain", [RELAY_SCOPE_ALL] = "all"};
    struct relay *r = p->relay;
    struct relay_throttle_reply reply = {
        .signal = session->signal, .cause = RELAY_CAUSE_ADDRESS, .status = session->signal_status};
    if (session->stage != RELAY_OPENING) { /* Before MAIL, the server knows nothing but our address. */
        reply.cause = relay_cause_of(session->signal_text, p->query.originator, hop->helo);
    }
    if (reply.cause == RELAY_CAUSE_UNKNOWN && reply.signal > RELAY_SIGNAL_VAGUE) {
        reply.customer = customer_of(p);
    }
    const enum relay_scope scope = relay_throttle_note(&r->throttle, key_of(p, hop), &reply, relay_mono_ms(r));
    if (scope == RELAY_SCOPE_NONE) {
        return;
    }
    if (scope == RELAY_SCOPE_ALL) {
        relay_concurrency_halve(&site->concurrency, relay_mono_ms(r));
    }
    relay_metrics_count_pause();
    log_warn("relay.slow_down", "a receiving server asked for slower delivery, so delivery to that server is paused",
             LOG_STR("site", p->route.site_name), LOG_STR("host", hop->host), LOG_STR("user", p->query.originator),
             LOG_STR("status", session->signal_status), LOG_STR("scope", scope_names[scope]));
}

void relay_slowdown_note(struct relay_site *site, const struct relay_parcel *p, const struct relay_session *session,
                         const struct route_hop *hop)
{
    if (p->statuses.delivered) {
        relay_throttle_delivered(&p->relay->throttle, key_of(p, hop), relay_mono_ms(p->relay));
    } else if (session->signal != RELAY_SIGNAL_NONE) {
        note_request(site, p, session, hop);
    }
}

/* A host that greets with 421 for another reason than its policy or our rate is out of service, and the next host is
 * tried instead. */
bool relay_slowdown_is_requested(const struct relay_session *session)
{
    static const char *const about_rate[] = {"slow", "throttl", NULL}; /* Orange gives no status */
    return session->signal == RELAY_SIGNAL_STOP &&
           (session->greeted || relay_status_is_policy(session->signal_status) ||
            relay_reply_mentions(&session->reply, about_rate));
}

/* --- parcels --- */

/* The pauses of a parcel's hops. */
struct pauses {
    struct relay_pause *newest, *first_over;
    const struct route_hop *newest_hop;
    bool some_hop_free;
    uint64_t others_wait_ms; /* until the hops that do not pause may be tried */
};

static struct pauses pauses_of(const struct relay_parcel *p)
{
    struct relay *r = p->relay;
    struct pauses all = {.newest = NULL};
    for (const struct route_hop *hop = p->route.hops; hop < p->route.hops + p->route.n_hops; hop++) {
        struct relay_pause *pause = relay_throttle_find(&r->throttle, key_of(p, hop), relay_mono_ms(r));
        if (pause == NULL) {
            all.some_hop_free = true;
            continue;
        }
        if (all.first_over == NULL || pause->until_ms < all.first_over->until_ms) {
            all.first_over = pause;
        }
        if (all.newest == NULL || pause->began_ms > all.newest->began_ms) {
            all.newest = pause;
            all.newest_hop = hop;
            all.others_wait_ms =
                u64_minus(pause->began_ms + r->throttle.first_ms / OTHER_HOSTS_DIVISOR, relay_mono_ms(r));
        }
    }
    return all;
}

/* Without the server's own words, which may name another sender's recipient. */
static void note_pause(struct relay_parcel *p, const struct pauses *all)
{
    char text[QUEUE_REPLY_BYTES_MAX + 1];
    const char *status = all->newest->status;
    (void)snprintf(text, sizeof(text), "%s has asked us to slow down (%s)", all->newest_hop->host, status);
    relay_status_set_all(&p->statuses, status, text, all->newest_hop->host, false);
    if (all->some_hop_free) {
        p->retry_ms = all->others_wait_ms;
    }
}

bool relay_slowdown_skips(struct relay_parcel *p, const struct route_hop *hop)
{
    struct relay *r = p->relay;
    if (r->throttle.entries.count == 0) {
        return false;
    }
    struct pauses all = pauses_of(p);
    if (all.newest == NULL ||
        (all.others_wait_ms == 0 && relay_throttle_find(&r->throttle, key_of(p, hop), relay_mono_ms(r)) == NULL)) {
        return false;
    }
    note_pause(p, &all);
    return true;
}

/* With the usual backoff a whole mailing would come back at one moment, at ever longer intervals, and most of it would
 * meet the next pause each time. */
static uint64_t requeue_wait_ms(struct relay *r, struct relay_pause *pause)
{
    uint64_t wait_ms = relay_rate_wait_ms(&pause->requeues, relay_mono_ms(r));
    if (wait_ms >= r->config.retry_max_ms) {
        return r->config.retry_max_ms;
    }
    relay_rate_spend(&pause->requeues, REQUEUES_MINUTE, relay_mono_ms(r));
    return wait_ms;
}

bool relay_slowdown_defers(struct relay_parcel *p)
{
    if (p->relay->throttle.entries.count == 0) {
        return false;
    }
    struct pauses all = pauses_of(p);
    if (all.newest == NULL || (all.some_hop_free && all.others_wait_ms == 0)) {
        return false;
    }
    note_pause(p, &all);
    if (!all.some_hop_free) {
        p->retry_ms = requeue_wait_ms(p->relay, all.first_over);
    }
    return true;
}

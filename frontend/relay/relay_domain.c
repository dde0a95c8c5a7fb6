/* Limits of one domain. It shares its site's lane with other domains, so its parcels must not stand in their way: a few
 * wait here, and the others go back to the queue until their turn is near. */
#include "frontend/relay/relay_internal.h"
#include "proto/base/mem.h"

#define WAITING_MAX 64
#define SENDERS_MAX 64      /* more places, each for the first parcel of a sender */
#define AHEAD_S 2           /* with a limit of the rate, so much mail waits here */
#define RETURNS_MINUTE 6000 /* without one, parcels come back from the queue at this rate */
#define RETURN_MS_MIN 1000

struct relay_domain {
    struct relay *relay;
    struct hmap_node by_name;
    struct list waiting;
    uint32_t turns; /* parcels that have gone on to the site */
    struct relay_rate rate;
    struct relay_rate returns; /* when the next parcel that goes back should come again */
    struct loop_timer timer;
    bool running;
};

static bool take_turn(struct relay_domain *d, const struct route_limits *limits)
{
    struct relay *r = d->relay;
    uint64_t wait_ms = relay_rate_wait_ms(&d->rate, relay_now_ms(r));
    uint32_t turns_max = limits->connections_max != 0 ? limits->connections_max : r->config.site_connections_max;
    if (wait_ms > 0) {
        loop_timer_arm(r->loop, &d->timer, wait_ms);
    }
    if (wait_ms > 0 || d->turns >= turns_max) {
        return false;
    }
    relay_rate_spend(&d->rate, limits->messages_minute, relay_now_ms(r));
    d->turns++;
    return true;
}

static void domain_run(struct relay_domain *d)
{
    if (d->running) { /* a dead site ends each turn at once */
        return;
    }
    d->running = true;
    while (!list_empty(&d->waiting)) {
        struct relay_parcel *p = LIST_ENTRY(d->waiting.next, struct relay_parcel, node);
        if (!take_turn(d, &p->route.domain_limits)) {
            break;
        }
        list_remove(&p->node);
        p->domain = d;
        relay_site_add(p);
    }
    d->running = false;
}

static void domain_on_timer(struct loop *l, struct loop_timer *t)
{
    (void)l;
    domain_run(LIST_ENTRY(t, struct relay_domain, timer));
}

static struct relay_domain *domain_for(struct relay *r, const char *name)
{
    uint64_t id = queue_site_of(slice_str(name));
    struct hmap_node *found = hmap_first(&r->domains, id);
    if (found != NULL) {
        return HMAP_ENTRY(found, struct relay_domain, by_name);
    }
    struct relay_domain *d = mem_zalloc(sizeof(*d));
    if (d == NULL || hmap_insert(&r->domains, &d->by_name, id) != OK) {
        mem_free(d);
        return NULL;
    }
    d->relay = r;
    list_init(&d->waiting);
    loop_timer_init(&d->timer, domain_on_timer);
    return d;
}

/* What the parcel is to stand in front of; NULL: the line is full. Each sender's first parcel goes before all later
 * ones, so a letter does not wait for a newsletter. */
static struct list *find_place(struct relay_domain *d, struct relay_parcel *p, uint32_t messages_minute)
{
    struct list *behind_firsts = d->waiting.next;
    uint64_t n = 0;
    p->first_of_sender = true;
    LIST_FOREACH (it, &d->waiting) {
        const struct relay_parcel *other = LIST_ENTRY(it, struct relay_parcel, node);
        p->first_of_sender &= strcmp(other->query.tenant, p->query.tenant) != 0;
        if (other->first_of_sender) {
            behind_firsts = it->next;
        }
        n++;
    }
    if (p->first_of_sender && n < WAITING_MAX + SENDERS_MAX) {
        return behind_firsts;
    }
    if (n < WAITING_MAX && n <= (uint64_t)messages_minute * AHEAD_S / 60) {
        return &d->waiting;
    }
    return NULL;
}

void relay_domain_add(struct relay_parcel *p)
{
    struct relay *r = p->relay;
    struct relay_domain *d = domain_for(r, p->query.domain);
    if (d == NULL) {
        relay_parcel_release(p, RELAY_TROUBLE_RETRY_MS);
        return;
    }
    uint32_t messages_minute = p->route.domain_limits.messages_minute;
    if (messages_minute == 0) {
        messages_minute = RETURNS_MINUTE;
    }
    struct list *place = find_place(d, p, messages_minute);
    if (place == NULL) {
        uint64_t wait_ms = relay_rate_wait_ms(&d->returns, relay_now_ms(r));
        if (wait_ms < r->config.retry_max_ms) {
            relay_rate_spend(&d->returns, messages_minute, relay_now_ms(r));
        }
        relay_parcel_release(p, RETURN_MS_MIN + wait_ms);
        return;
    }
    relay_site_leave(p);
    p->waits_since_ms = relay_now_ms(r);
    list_push_back(place, &p->node);
    domain_run(d);
}

void relay_domain_leave(struct relay_domain **io_domain)
{
    struct relay_domain *d = *io_domain;
    if (d != NULL) {
        *io_domain = NULL;
        d->turns--;
        domain_run(d);
    }
}

/* Frees those that have nothing to remember at this time. */
static void forget_domains(struct relay *r, uint64_t at_us)
{
    struct hmap_iter it = hmap_iter_make(&r->domains);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        struct relay_domain *d = HMAP_ENTRY(n, struct relay_domain, by_name);
        if (d->turns == 0 && list_empty(&d->waiting) && d->rate.next_us <= at_us) {
            loop_timer_cancel(r->loop, &d->timer);
            hmap_remove(&r->domains, n);
            mem_free(d);
        }
    }
}

void relay_domains_tick(struct relay *r)
{
    forget_domains(r, relay_now_ms(r) * 1000);
}

void relay_domains_free(struct relay *r)
{
    forget_domains(r, UINT64_MAX);
    hmap_fini(&r->domains);
}

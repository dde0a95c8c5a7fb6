#include "frontend/relay/sending/relay_domain.h"

#include "proto/base/mem.h"

#define WAITING_MAX 64
#define SENDERS_MAX 64       /* further places, each for the first parcel of a sender */
#define AHEAD_S 2            /* with a limit of the rate, so much mail waits here */
#define REQUEUES_MINUTE 6000 /* without one, parcels come back from the queue at this rate */
#define REQUEUE_MS_MIN 1000

struct relay_domain *relay_domain_get(struct relay *r, const char *name)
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
    loop_timer_init(&d->timer, NULL);
    return d;
}

/* The node before which the parcel is inserted; NULL: the queue is full. Each sender's first parcel goes before all
 * later ones, so that a single message does not wait for a newsletter. */
static struct list *find_place(struct relay_domain *d, struct relay_parcel *p, uint32_t messages_minute)
{
    struct list *behind_firsts = d->waiting.next;
    uint64_t n = 0;
    p->first_of_sender = true;
    LIST_FOREACH (it, &d->waiting) {
        const struct relay_parcel *other = LIST_ENTRY(it, struct relay_parcel, node);
        p->first_of_sender &= strcmp(other->query.originator, p->query.originator) != 0;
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

bool relay_domain_enqueue(struct relay_domain *d, struct relay_parcel *p, uint64_t *out_retry_ms)
{
    struct relay *r = p->relay;
    uint32_t messages_minute = p->route.domain_limits.messages_minute;
    if (messages_minute == 0) {
        messages_minute = REQUEUES_MINUTE;
    }
    struct list *place = find_place(d, p, messages_minute);
    if (place == NULL) {
        uint64_t wait_ms = relay_rate_wait_ms(&d->requeues, relay_mono_ms(r));
        if (wait_ms < r->config.retry_max_ms) {
            relay_rate_spend(&d->requeues, messages_minute, relay_mono_ms(r));
        }
        *out_retry_ms = REQUEUE_MS_MIN + wait_ms;
        return false;
    }
    relay_parcel_dequeue(p);
    p->waits_since_ms = relay_mono_ms(r);
    list_push_back(place, &p->node);
    return true;
}

struct relay_parcel *relay_domain_next(struct relay_domain *d, uint64_t *out_wait_ms)
{
    struct relay *r = d->relay;
    *out_wait_ms = 0;
    if (list_empty(&d->waiting)) {
        return NULL;
    }
    struct relay_parcel *p = LIST_ENTRY(d->waiting.next, struct relay_parcel, node);
    const struct route_limits *limits = &p->route.domain_limits;
    uint32_t slots_max = limits->connections_max != 0 ? limits->connections_max : r->config.site_connections_max;
    *out_wait_ms = relay_rate_wait_ms(&d->rate, relay_mono_ms(r));
    if (*out_wait_ms > 0 || d->slots >= slots_max) {
        return NULL;
    }
    relay_rate_spend(&d->rate, limits->messages_minute, relay_mono_ms(r));
    d->slots++;
    list_remove(&p->node);
    p->domain = d;
    return p;
}

/* Frees those that have nothing to remember at this time. */
static void forget_domains(struct relay *r, uint64_t at_us)
{
    struct hmap_iter it = hmap_iter_make(&r->domains);
    for (struct hmap_node *n = hmap_iter_next(&it); n != NULL; n = hmap_iter_next(&it)) {
        struct relay_domain *d = HMAP_ENTRY(n, struct relay_domain, by_name);
        if (d->slots == 0 && list_empty(&d->waiting) && d->rate.next_us <= at_us) {
            loop_timer_cancel(r->loop, &d->timer);
            hmap_remove(&r->domains, n);
            mem_free(d);
        }
    }
}

void relay_domains_expire(struct relay *r)
{
    forget_domains(r, relay_mono_ms(r) * 1000);
}

void relay_domains_free(struct relay *r)
{
    forget_domains(r, UINT64_MAX);
    hmap_fini(&r->domains);
}

/* Each sender's share of the look-ups, connections and memory for mail to other servers. Strangers decide how long a
 * look-up or a connection takes, so no sender may have all of them. */
#include "frontend/relay/relay_internal.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/message/mail_address.h"

#define LOOKUPS_SHARED (RELAY_LOOKUPS_MAX / 2)
#define CONNECTIONS_RESERVED_PARTS 16
#define FEW_MAX 4
#define FEW_PARTS 128

/* --- the rule --- */

/* A sender who has fewer than this needs no share: any free place will do. */
static uint32_t few_of(uint32_t places)
{
    return u32_min(places / FEW_PARTS + 1, FEW_MAX);
}

/* A sender gets another place while it has no more than are left free. One sender so gets half, and n senders leave
 * about 1/(n+1) to those who come later. */
static bool is_within_share(uint32_t held, uint32_t used, uint32_t places)
{
    return used < places && held <= places - used;
}

/* --- the tables --- */

static struct relay_customer *customer_get(struct relay_senders *all, const char *tenant)
{
    const char *domain = mail_address_domain(tenant);
    uint64_t id = hash_table_key(domain, strlen(domain));
    struct hmap_node *found = hmap_first(&all->customers, id);
    if (found != NULL) {
        return HMAP_ENTRY(found, struct relay_customer, by_id);
    }
    struct relay_customer *c = mem_zalloc(sizeof(*c));
    if (c == NULL || hmap_insert(&all->customers, &c->by_id, id) != OK) {
        mem_free(c);
        return NULL;
    }
    c->id = id;
    return c;
}

static void sender_free(struct relay_senders *all, struct relay_sender *s)
{
    if (s->customer != NULL && --s->customer->senders == 0) {
        hmap_remove(&all->customers, &s->customer->by_id);
        mem_free(s->customer);
    }
    hmap_remove(&all->by_id, &s->by_id);
    list_remove(&s->lookup_node);
    list_remove(&s->connection_node);
    mem_free(s);
}

static enum err sender_new(struct relay_senders *all, const char *tenant, uint64_t id, struct hmap_node **out)
{
    struct relay_sender *s = mem_zalloc(sizeof(*s));
    if (s == NULL || hmap_insert(&all->by_id, &s->by_id, id) != OK) {
        mem_free(s);
        return ERR_NOMEM;
    }
    s->id = id;
    struct list *const lists[] = {&s->unrouted, &s->for_proven, &s->for_unproven, &s->lookup_node, &s->connection_node};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        list_init(lists[i]);
    }
    s->customer = customer_get(all, tenant);
    if (s->customer == NULL) {
        sender_free(all, s);
        return ERR_NOMEM;
    }
    s->customer->senders++;
    *out = &s->by_id;
    return OK;
}

void relay_senders_init(struct relay_senders *all)
{
    hmap_init(&all->by_id);
    hmap_init(&all->customers);
    list_init(&all->await_lookup);
    list_init(&all->await_connection);
}

void relay_senders_fini(struct relay_senders *all)
{
    hmap_fini(&all->by_id);
    hmap_fini(&all->customers);
}

/* --- memory --- */

enum err relay_sender_join(struct relay_parcel *p)
{
    struct relay_senders *all = &p->relay->senders;
    const char *tenant = p->work->message->tenant;
    uint64_t id = hash_table_key(tenant, strlen(tenant));
    struct hmap_node *found = hmap_first(&all->by_id, id);
    if (found == NULL) {
        TRY(sender_new(all, tenant, id, &found));
    }
    p->sender = HMAP_ENTRY(found, struct relay_sender, by_id);
    p->sender->used.parcels++;
    all->used.parcels++;
    return OK;
}

void relay_sender_leave(struct relay_parcel *p)
{
    struct relay_senders *all = &p->relay->senders;
    if (p->sender == NULL) {
        return;
    }
    all->used.parcels--;
    if (--p->sender->used.parcels == 0) {
        sender_free(all, p->sender);
    }
}

bool relay_sender_crowds(const struct relay_parcel *p)
{
    const struct relay_senders *all = &p->relay->senders;
    return p->sender == NULL || p->sender->used.parcels * all->by_id.count >= all->used.parcels;
}

static void wait_in(struct relay_parcel *p, struct list *line, struct list *senders, struct list *sender_node)
{
    list_push_back(line, &p->node);
    p->waits_since_ms = relay_now_ms(p->relay);
    p->awaits_share = true;
    if (list_empty(sender_node)) {
        list_push_back(senders, sender_node);
    }
}

/* --- look-ups --- */

static bool may_look_up(const struct relay_senders *all, const struct relay_sender *s)
{
    if (s->used.lookups < few_of(RELAY_LOOKUPS_MAX)) {
        return all->used.lookups < RELAY_LOOKUPS_MAX;
    }
    return is_within_share(s->used.lookups, all->used.lookups, LOOKUPS_SHARED);
}

static void lookup_begin(struct relay_parcel *p)
{
    p->waits_since_ms = 0;
    p->awaits_share = false;
    p->sender->used.lookups++;
    p->relay->senders.used.lookups++;
    relay_crew_add(&p->relay->routing, &p->node);
}

void relay_sender_route(struct relay_parcel *p)
{
    struct relay_senders *all = &p->relay->senders;
    struct relay_sender *s = p->sender;
    if (list_empty(&s->unrouted) && may_look_up(all, s)) {
        lookup_begin(p);
    } else {
        wait_in(p, &s->unrouted, &all->await_lookup, &s->lookup_node);
    }
}

/* Of the senders who wait, the one with the fewest look-ups; NULL: none. */
static struct relay_sender *next_to_look_up(struct relay_senders *all)
{
    struct relay_sender *next = NULL;
    LIST_FOREACH_SAFE (it, &all->await_lookup) {
        struct relay_sender *s = LIST_ENTRY(it, struct relay_sender, lookup_node);
        if (list_empty(&s->unrouted)) {
            list_remove(it);
        } else if (next == NULL || s->used.lookups < next->used.lookups) {
            next = s;
        }
    }
    return next;
}

void relay_sender_routed(struct relay_parcel *p)
{
    struct relay_senders *all = &p->relay->senders;
    p->sender->used.lookups--;
    all->used.lookups--;
    for (struct relay_sender *s = next_to_look_up(all); s != NULL && may_look_up(all, s); s = next_to_look_up(all)) {
        list_remove(&s->lookup_node);
        list_push_back(&all->await_lookup, &s->lookup_node);
        lookup_begin(LIST_ENTRY(list_pop_front(&s->unrouted), struct relay_parcel, node));
    }
}

/* --- connections --- */

static bool has_few_connections(const struct relay *r, const struct relay_sender *s)
{
    return s->used.connections < few_of(r->config.connections_max);
}

/* Sites that have taken no mail lately share half of the connections, and half of that is kept for each one's first. */
bool relay_sender_may_connect(const struct relay *r, const struct relay_sender *s, enum relay_claim claim)
{
    const struct relay_usage *all = &r->senders.used;
    uint32_t places = r->config.connections_max;
    uint32_t unproven_places = (places + 1) / (claim == RELAY_CLAIM_UNPROVEN_FIRST ? 2 : 4);
    if (has_few_connections(r, s)) {
        return all->connections < places;
    }
    return is_within_share(s->used.connections, all->connections, places - places / CONNECTIONS_RESERVED_PARTS) &&
           (claim == RELAY_CLAIM_PROVEN || is_within_share(s->used.unproven, all->unproven, unproven_places));
}

void relay_sender_connects(const struct relay_parcel *p, bool unproven)
{
    struct relay_usage *all = &p->relay->senders.used;
    p->sender->used.connections++;
    p->sender->customer->connections++;
    all->connections++;
    p->sender->used.unproven += unproven;
    all->unproven += unproven;
}

void relay_sender_disconnects(const struct relay_parcel *p, bool unproven)
{
    struct relay_usage *all = &p->relay->senders.used;
    p->sender->used.connections--;
    p->sender->customer->connections--;
    all->connections--;
    p->sender->used.unproven -= unproven;
    all->unproven -= unproven;
}

void relay_sender_await_connection(struct relay_parcel *p, enum relay_claim claim)
{
    struct relay_sender *s = p->sender;
    list_remove(&p->node);
    wait_in(p, claim == RELAY_CLAIM_PROVEN ? &s->for_proven : &s->for_unproven, &p->relay->senders.await_connection,
            &s->connection_node);
    relay_domain_leave(&p->domain);
}

/* Between customers their totals count, so that many accounts gain a customer nothing. */
bool relay_sender_has_more(const struct relay_sender *a, const struct relay_sender *b, uint32_t margin)
{
    if (a->customer != b->customer) {
        return a->customer->connections > b->customer->connections + margin;
    }
    return a->used.connections > b->used.connections + margin;
}

/* The sender's line whose first parcel may have a connection; NULL: none. */
static struct list *open_line(const struct relay *r, struct relay_sender *s)
{
    if (!list_empty(&s->for_proven) && relay_sender_may_connect(r, s, RELAY_CLAIM_PROVEN)) {
        return &s->for_proven;
    }
    if (!list_empty(&s->for_unproven) && relay_sender_may_connect(r, s, RELAY_CLAIM_UNPROVEN_FIRST)) {
        return &s->for_unproven;
    }
    return NULL;
}

/* Of the senders who wait, and either have few connections or are within their share, the one with the fewest. */
struct relay_sender *relay_senders_next(struct relay *r)
{
    struct relay_sender *next = NULL;
    LIST_FOREACH_SAFE (it, &r->senders.await_connection) {
        struct relay_sender *s = LIST_ENTRY(it, struct relay_sender, connection_node);
        if (list_empty(&s->for_proven) && list_empty(&s->for_unproven)) {
            list_remove(it);
        } else if ((has_few_connections(r, s) || open_line(r, s) != NULL) &&
                   (next == NULL || relay_sender_has_more(next, s, 0))) {
            next = s;
        }
    }
    return next;
}

void relay_senders_run(struct relay *r)
{
    while (r->connections < r->config.connections_max) {
        struct relay_sender *s = relay_senders_next(r);
        struct list *line = s != NULL ? open_line(r, s) : NULL;
        if (line == NULL) {
            return;
        }
        struct relay_parcel *p = LIST_ENTRY(line->next, struct relay_parcel, node);
        list_remove(&s->connection_node);
        list_push_back(&r->senders.await_connection, &s->connection_node);
        relay_site_leave(p);
        relay_parcel_line_up(p);
    }
}

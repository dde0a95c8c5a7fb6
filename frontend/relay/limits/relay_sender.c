#include "frontend/relay/limits/relay_sender.h"

#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/base/minmax.h"
#include "proto/message/mail_address.h"

#define LOOKUPS_SHARED (RELAY_LOOKUPS_MAX / 2)
#define RESERVED_DIVISOR 16
#define FEW_MAX 4
#define FEW_DIVISOR 128

/* The senders of one of our domains. */
struct relay_customer {
    uint64_t id;
    struct hmap_node by_id;
    uint32_t senders, connections;
};

/* --- the rule --- */

/* A sender who has fewer than this needs no share: any free slot will do. */
static uint32_t few_of(uint32_t slots)
{
    return u32_min(slots / FEW_DIVISOR + 1, FEW_MAX);
}

/* A sender gets another slot while it has no more than are left free. One sender so gets half, and n senders leave
 * about 1/(n+1) to senders that come later. */
static bool is_within_share(uint32_t own, uint32_t used, uint32_t slots)
{
    return used < slots && own <= slots - used;
}

/* --- the tables --- */

static struct relay_customer *customer_get(struct relay_senders *all, const char *originator)
{
    const char *domain = mail_address_domain(originator);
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

static enum err sender_new(struct relay_senders *all, const char *originator, uint64_t id, struct hmap_node **out)
{
    struct relay_sender *s = mem_zalloc(sizeof(*s));
    if (s == NULL || hmap_insert(&all->by_id, &s->by_id, id) != OK) {
        mem_free(s);
        return ERR_NOMEM;
    }
    s->id = id;
    struct list *const lists[] = {&s->unrouted, &s->for_known_good, &s->for_untested, &s->lookup_node,
                                  &s->connection_node};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        list_init(lists[i]);
    }
    s->customer = customer_get(all, originator);
    if (s->customer == NULL) {
        sender_free(all, s);
        return ERR_NOMEM;
    }
    s->customer->senders++;
    *out = &s->by_id;
    return OK;
}

void relay_senders_init(struct relay_senders *all, uint32_t connections_max)
{
    all->connections_max = connections_max;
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

/* --- parcels --- */

enum err relay_sender_add_parcel(struct relay_senders *all, const char *originator, struct relay_sender **out)
{
    uint64_t id = hash_table_key(originator, strlen(originator));
    struct hmap_node *found = hmap_first(&all->by_id, id);
    if (found == NULL) {
        TRY(sender_new(all, originator, id, &found));
    }
    *out = HMAP_ENTRY(found, struct relay_sender, by_id);
    (*out)->used.parcels++;
    all->used.parcels++;
    return OK;
}

void relay_sender_remove_parcel(struct relay_senders *all, struct relay_sender *s)
{
    all->used.parcels--;
    if (--s->used.parcels == 0) {
        sender_free(all, s);
    }
}

bool relay_sender_has_many_parcels(const struct relay_senders *all, const struct relay_sender *s)
{
    return s->used.parcels * all->by_id.count >= all->used.parcels;
}

static void wait_in(struct list *parcels, struct list *parcel, struct list *senders, struct list *sender)
{
    list_push_back(parcels, parcel);
    if (list_empty(sender)) {
        list_push_back(senders, sender);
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

static void count_lookup(struct relay_senders *all, struct relay_sender *s)
{
    s->used.lookups++;
    all->used.lookups++;
}

bool relay_sender_begin_lookup(struct relay_senders *all, struct relay_sender *s, struct list *parcel)
{
    if (!list_empty(&s->unrouted) || !may_look_up(all, s)) {
        wait_in(&s->unrouted, parcel, &all->await_lookup, &s->lookup_node);
        return false;
    }
    count_lookup(all, s);
    return true;
}

void relay_sender_end_lookup(struct relay_senders *all, struct relay_sender *s)
{
    s->used.lookups--;
    all->used.lookups--;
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

struct list *relay_senders_next_lookup(struct relay_senders *all)
{
    struct relay_sender *s = next_to_look_up(all);
    if (s == NULL || !may_look_up(all, s)) {
        return NULL;
    }
    list_remove(&s->lookup_node);
    list_push_back(&all->await_lookup, &s->lookup_node);
    count_lookup(all, s);
    return list_pop_front(&s->unrouted);
}

/* --- connections --- */

static bool has_few_connections(const struct relay_senders *all, const struct relay_sender *s)
{
    return s->used.connections < few_of(all->connections_max);
}

/* Untested sites share half of the connections, and half of that is kept for the first connection to each of them. */
bool relay_sender_may_connect(const struct relay_senders *all, const struct relay_sender *s,
                              enum relay_site_health health)
{
    uint32_t slots = all->connections_max;
    uint32_t untested_slots = (slots + 1) / (health == RELAY_SITE_UNTESTED_IDLE ? 2 : 4);
    if (has_few_connections(all, s)) {
        return all->used.connections < slots;
    }
    return is_within_share(s->used.connections, all->used.connections, slots - slots / RESERVED_DIVISOR) &&
           (health == RELAY_SITE_KNOWN_GOOD || is_within_share(s->used.untested, all->used.untested, untested_slots));
}

void relay_sender_begin_delivery(struct relay_senders *all, struct relay_sender *s, bool untested)
{
    s->used.connections++;
    s->customer->connections++;
    all->used.connections++;
    s->used.untested += untested;
    all->used.untested += untested;
}

void relay_sender_end_delivery(struct relay_senders *all, struct relay_sender *s, bool untested)
{
    s->used.connections--;
    s->customer->connections--;
    all->used.connections--;
    s->used.untested -= untested;
    all->used.untested -= untested;
}

void relay_sender_await_connection(struct relay_senders *all, struct relay_sender *s, enum relay_site_health health,
                                   struct list *parcel)
{
    wait_in(health == RELAY_SITE_KNOWN_GOOD ? &s->for_known_good : &s->for_untested, parcel, &all->await_connection,
            &s->connection_node);
}

/* Between customers their totals count, so that many accounts gain a customer nothing. */
bool relay_sender_has_more(const struct relay_sender *a, const struct relay_sender *b, uint32_t margin)
{
    if (a->customer != b->customer) {
        return a->customer->connections > b->customer->connections + margin;
    }
    return a->used.connections > b->used.connections + margin;
}

/* The sender's first waiting parcel that may have a connection; NULL: none. */
static struct list *first_allowed(const struct relay_senders *all, struct relay_sender *s)
{
    if (!list_empty(&s->for_known_good) && relay_sender_may_connect(all, s, RELAY_SITE_KNOWN_GOOD)) {
        return s->for_known_good.next;
    }
    if (!list_empty(&s->for_untested) && relay_sender_may_connect(all, s, RELAY_SITE_UNTESTED_IDLE)) {
        return s->for_untested.next;
    }
    return NULL;
}

/* Of the waiting senders that have few connections or are within their share, the one with the fewest. */
struct relay_sender *relay_senders_next(struct relay_senders *all)
{
    struct relay_sender *next = NULL;
    LIST_FOREACH_SAFE (it, &all->await_connection) {
        struct relay_sender *s = LIST_ENTRY(it, struct relay_sender, connection_node);
        if (list_empty(&s->for_known_good) && list_empty(&s->for_untested)) {
            list_remove(it);
        } else if ((has_few_connections(all, s) || first_allowed(all, s) != NULL) &&
                   (next == NULL || relay_sender_has_more(next, s, 0))) {
            next = s;
        }
    }
    return next;
}

struct list *relay_senders_next_delivery(struct relay_senders *all)
{
    struct relay_sender *s = relay_senders_next(all);
    struct list *parcel = s != NULL ? first_allowed(all, s) : NULL;
    if (parcel != NULL) {
        list_remove(&s->connection_node);
        list_push_back(&all->await_connection, &s->connection_node);
    }
    return parcel;
}

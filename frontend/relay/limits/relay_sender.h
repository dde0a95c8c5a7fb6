/* Fair shares: how many of a relay's DNS look-ups, connections and parcels each sender gets. Remote servers decide how
 * long a look-up or a connection takes, so no sender may have all of them. Pure: a parcel that waits here is only a
 * list node, which the caller may remove at any time. */
#pragma once

#include "proto/base/hmap.h"
#include "proto/base/list.h"

#define RELAY_LOOKUPS_MAX 1024 /* parcels in the router at a time */

/* The site to which a sender wants a connection. Sites that are not known to work get a smaller share. */
enum relay_site_health {
    RELAY_SITE_KNOWN_GOOD,    /* it has taken mail lately */
    RELAY_SITE_UNTESTED_IDLE, /* it has not, and this would be its first delivery under way */
    RELAY_SITE_UNTESTED_BUSY
};

/* What one sender uses, or all senders together. */
struct relay_usage {
    uint32_t parcels, lookups;
    uint32_t connections; /* that carry a parcel */
    uint32_t untested;    /* those of them to untested sites */
};

/* A QueueMessage.originator, while the relay has mail of it for other servers. */
struct relay_sender {
    uint64_t id;
    struct hmap_node by_id;
    struct relay_customer *customer;
    struct relay_usage used;
    struct list unrouted;                     /* parcels that wait for a look-up */
    struct list for_known_good, for_untested; /* parcels that wait for a connection */
    struct list lookup_node, connection_node;
};

struct relay_senders {
    uint32_t connections_max;
    struct hmap by_id, customers;
    struct relay_usage used;
    struct list await_lookup, await_connection; /* senders; the parcels of some may have gone */
};

void relay_senders_init(struct relay_senders *all, uint32_t connections_max);
/* The relay has no parcels any more. */
void relay_senders_fini(struct relay_senders *all);

/* A sender exists from its first parcel to the removal of its last. ERR_NOMEM. */
MUST_CHECK enum err relay_sender_add_parcel(struct relay_senders *all, const char *originator,
                                            struct relay_sender **out);
void relay_sender_remove_parcel(struct relay_senders *all, struct relay_sender *s);
/* Whether it has at least as many parcels as the average sender. */
bool relay_sender_has_many_parcels(const struct relay_senders *all, const struct relay_sender *s);

/* True: the look-up is counted, and may begin. False: the parcel waits until relay_senders_next_lookup returns it. */
bool relay_sender_begin_lookup(struct relay_senders *all, struct relay_sender *s, struct list *parcel);
void relay_sender_end_lookup(struct relay_senders *all, struct relay_sender *s);
/* Removes a parcel whose look-up may begin now, and counts the look-up. NULL: there is none. */
struct list *relay_senders_next_lookup(struct relay_senders *all);

bool relay_sender_may_connect(const struct relay_senders *all, const struct relay_sender *s,
                              enum relay_site_health health);
/* A connection begins, or ceases, to carry a parcel of the sender. */
void relay_sender_begin_delivery(struct relay_senders *all, struct relay_sender *s, bool untested);
void relay_sender_end_delivery(struct relay_senders *all, struct relay_sender *s, bool untested);
/* The parcel waits until relay_senders_next_delivery returns it. */
void relay_sender_await_connection(struct relay_senders *all, struct relay_sender *s, enum relay_site_health health,
                                   struct list *parcel);
/* Whether a has more connections than b, by more than the margin. */
bool relay_sender_has_more(const struct relay_sender *a, const struct relay_sender *b, uint32_t margin);
/* The sender that is to get the next free connection; NULL: none. */
struct relay_sender *relay_senders_next(struct relay_senders *all);
/* That sender's first parcel that may have a connection; NULL: none. The caller removes it from its list. */
struct list *relay_senders_next_delivery(struct relay_senders *all);

/* The operator's limits on connections and rate for one recipient domain. The domain shares its site with others, whose
 * mail must not wait behind its own. So only a few parcels wait here, and the rest go back to storage for a while. */
#pragma once

#include "frontend/relay/state/relay_parcel.h"

struct relay_domain {
    struct relay *relay;
    struct hmap_node by_name;
    struct list waiting;
    uint32_t slots; /* in use: by parcels that have gone on to the site, or by their connections */
    struct relay_rate rate;
    struct relay_rate requeues; /* when the next parcel that goes back to storage should come again */
    struct loop_timer timer;    /* for the rate; relay_scheduler.c sets its function */
    bool running;               /* relay_scheduler.c is taking parcels from `waiting` */
};

/* Finds or makes it. NULL: there is no memory. */
struct relay_domain *relay_domain_get(struct relay *r, const char *name);
/* False: too many wait, and the parcel is to be released for *out_retry_ms. */
bool relay_domain_enqueue(struct relay_domain *d, struct relay_parcel *p, uint64_t *out_retry_ms);
/* Removes the first parcel and gives it a slot. NULL: none may go on now. If the rate forbids it, *out_wait_ms says for
 * how long; else that is 0. */
struct relay_parcel *relay_domain_next(struct relay_domain *d, uint64_t *out_wait_ms);
/* Frees the domains that have nothing to remember. */
void relay_domains_expire(struct relay *r);
void relay_domains_free(struct relay *r);

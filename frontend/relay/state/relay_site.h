/* The sites that a relay knows. A site is what Postfix calls a destination: the servers that share one concurrency
 * limit. Storage also queues each parcel under a site. It uses the parcel's domain for that until a relay has found the
 * real one. */
#pragma once

#include "frontend/relay/client/relay_status.h"
#include "frontend/relay/limits/relay_concurrency.h"
#include "frontend/relay/limits/relay_rate.h"
#include "frontend/relay/state/relay_state.h"

struct relay_site {
    struct relay *relay;
    uint64_t id;
    struct hmap_node by_id;
    struct list node; /* in active_sites or idle_sites */
    bool idle;
    uint64_t used_ms;

    uint32_t backlog;  /* parcels that have not begun, and were queued under this site or are routed to it */
    uint32_t rerouted; /* those of them that were queued under another site */
    struct relay_throughput throughput;

    struct list waiting;        /* parcels that are routed to it, first come, first served */
    struct route_limits limits; /* from the route of the last parcel that reached the front */
    struct relay_rate rate;
    struct loop_timer timer; /* for the rate; relay_scheduler.c sets its function */
    bool running;            /* relay_scheduler.c is taking parcels from `waiting` */

    struct relay_concurrency concurrency;
    uint32_t connections;
    uint32_t busy_connections;    /* that carry a parcel */
    struct list idle_connections; /* the last one used is first, so that the others time out */
    uint64_t known_good_until_ms; /* it has taken mail lately */
    uint64_t unreached_at;        /* relay.reached when it last counted as unreached */

    struct arena failure_arena;
    Pb__QueueReply *failure; /* why it is dead */
    uint64_t failure_reuse;  /* the hop that has refused us; 0: none could be reached */
};

/* Finds or makes it. It exists while it has a backlog or a connection, and at least until the fiber blocks. */
MUST_CHECK enum err relay_site_get(struct relay *r, uint64_t id, struct relay_site **out);
/* The backlog that keeps its connections busy. */
uint32_t relay_site_backlog_wanted(const struct relay_site *s);
/* A parcel leaves the backlog. */
void relay_site_backlog_remove(struct relay_site *s);
enum relay_site_health relay_site_health_of(const struct relay_site *s);
/* Whether its concurrency limit, and the operator's, allow one more connection. */
bool relay_site_may_connect(const struct relay_site *s);

/* Moves an active site to the idle ones if it has had nothing to do for a while. */
void relay_site_check_idle(struct relay_site *s);
/* Frees the sites that have been idle for long, and the oldest ones when there are too many. */
void relay_sites_expire(struct relay *r);
void relay_sites_free(struct relay *r);

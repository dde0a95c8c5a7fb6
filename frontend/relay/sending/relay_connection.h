/* A connection to one site, which delivers parcels one after the other through the SMTP client. What each attempt shows
 * about the site goes into the site's concurrency limit. relay_scheduler.c runs its fiber, and gives it the parcels. */
#pragma once

#include "frontend/relay/client/relay_client.h"
#include "frontend/relay/state/relay_parcel.h"

#define RELAY_STALLED_MS 2000 /* a wait for a server that lasts this long counts as a stall */

struct relay_connection {
    struct relay_site *site;
    struct fiber *fiber;
    struct list of_relay, idle_node;
    struct relay_parcel *parcel; /* NULL: it is idle, or ends */
    struct relay_domain *domain; /* the last parcel's slot, which is kept until the connection is idle or closed */
    struct relay_session session;
    bool untested; /* the site was so when the connection got its parcel */
};

/* It counts against the limits at once, though no socket is open yet. NULL: there is no memory. */
struct relay_connection *relay_connection_new(struct relay_site *s);
/* It has no parcel, and its session is closed. */
void relay_connection_free(struct relay_connection *c);

/* Takes the parcel out of the site's queue, and charges it to the site's rate and to its sender. */
void relay_connection_attach(struct relay_connection *c, struct relay_parcel *p);
void relay_connection_detach(struct relay_connection *c);
/* Makes an attempt with the attached parcel, and detaches it. Blocks the fiber. */
enum relay_reach relay_connection_deliver(struct relay_connection *c);
/* Whether it should stay open for another parcel. */
bool relay_connection_is_reusable(const struct relay_connection *c);

/* Cancels the attempt when the parcel must not go on, and interrupts a session that takes too long to open. */
void relay_connection_tick(struct relay_connection *c);
/* When all connections are taken and senders wait: ends the idle ones, or else one that stalls. */
void relay_connections_reclaim(struct relay *r);

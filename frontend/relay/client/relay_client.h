/* The SMTP client. It tries the hops of a route in order until the status of each recipient is final (RFC 5321, 5.1).
 */
#pragma once

#include "frontend/relay/client/relay_delivery.h"
#include "frontend/relay/client/relay_session.h"

/* How far the best of the servers let us come. */
enum relay_reach {
    RELAY_REACH_UNKNOWN, /* some servers were skipped, or not waited for */
    RELAY_UNREACHED,     /* no TCP connection came about */
    RELAY_REFUSED,       /* no session came as far as MAIL */
    RELAY_SERVED         /* a server has dealt with the message, or its refusal concerns no other mail */
};

/* Makes one attempt, and leaves its result in d->statuses. An open session is reused if it fits one of the hops, and
 * the last session stays open if it can be reused. Blocks the fiber. */
enum relay_reach relay_client_deliver(struct relay_session *session, const struct relay_delivery *d);
/* The hop that a session with this route_hop.reuse can serve; NULL: none. */
const struct route_hop *relay_client_hop_for(const struct route *route, uint64_t reuse);

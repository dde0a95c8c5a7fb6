/* Asks the storage nodes for work. Each node has a fiber that keeps one QUEUE_TAKE open, and grants credit with it: how
 * many parcels the relay will take, in all and for each site. */
#pragma once

#include "frontend/relay/state/relay_state.h"

/* Starts a poller for each node that has none. */
void relay_pollers_start(struct relay *r);
/* Ends their open calls, so that they notice a drain or a dead relay. */
void relay_pollers_wake(struct relay *r);
/* Their fibers have ended, and the relay has no parcels. */
void relay_pollers_free(struct relay *r);

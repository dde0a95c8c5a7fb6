/* Looks for relays that have died, and commits the deliveries that their lock files list.
 *
 * A dead relay's last results may be lost, or be on their way for any time. The pollers name it to the nodes only when
 * all its deliveries are committed, so the early end of its leases cannot overtake one of them. */
#pragma once

#include "frontend/relay/state/relay_state.h"

/* Starts the fiber that does so until the drain, unless it runs or this relay has no lock_dir. */
void relay_dead_start(struct relay *r);

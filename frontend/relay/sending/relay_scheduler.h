/* The relay's scheduler: it decides when a routed parcel gets a connection. A parcel passes the limits of its domain,
 * those of its site, and its sender's share, and may wait at each. The end of a parcel frees a slot at all three, so
 * the next parcels are started from here, too. No call blocks. */
#pragma once

#include "frontend/relay/state/relay_parcel.h"

/* Takes over a parcel whose route has hops. */
void relay_scheduler_add(struct relay_parcel *p);

/* Each of these three ends the work on a parcel of any kind, which the caller must not touch afterwards. */
/* It was tried: commits the statuses of its recipients. */
void relay_scheduler_finish(struct relay_parcel *p);
/* It was not tried: gives it back to storage, where it is due again after retry_ms. */
void relay_scheduler_release(struct relay_parcel *p, uint64_t retry_ms);
/* There is nothing to commit: the entry that delivered it has removed it, or it is another relay's by now. */
void relay_scheduler_settled(struct relay_parcel *p);

/* Whether a parcel that has not begun must be released. */
bool relay_scheduler_must_release(const struct relay_parcel *p);
/* Renews leases, ends waits that last too long, and starts what can start. */
void relay_scheduler_tick(struct relay *r);

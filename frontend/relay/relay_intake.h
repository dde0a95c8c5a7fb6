/* Takes in the parcels that storage hands out. Notices and mail for our own users go to their fiber pools. Other mail
 * is routed, and then goes to the scheduler. */
#pragma once

#include "frontend/relay/state/relay_parcel.h"

/* Copies the work, whose call was sent at asked_ms under the id `holder`. `owners` outlives the parcel. After an error
 * the lease runs out. */
MUST_CHECK enum err relay_intake_accept(struct relay *r, const struct buf *owners, const Pb__QueueWork *work,
                                        uint64_t holder, uint64_t asked_ms);
/* Removes all but the leases that a node may release. Their parcels are not sent if they arrive later. */
void relay_intake_keep_orphans(struct relay *r, Pb__QueueLeases *io_leases);
/* The job of the routing pool. */
void relay_intake_route(struct list *job);

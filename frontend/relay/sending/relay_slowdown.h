/* Acts on a server's request to slow down: starts pauses, and defers the parcels that they concern. relay_throttle.h
 * keeps the table of pauses. */
#pragma once

#include "frontend/relay/client/relay_session.h"
#include "frontend/relay/state/relay_parcel.h"

void relay_slowdown_init(struct relay *r);
/* Whether a session that could not be opened was refused because of our rate. */
bool relay_slowdown_is_requested(const struct relay_session *session);
/* Learns from the replies of a transaction, or from such a refusal. If the transaction has delivered nothing, this
 * may block the fiber while it looks up the sender's tenant. */
void relay_slowdown_note(struct relay_site *site, const struct relay_parcel *p, const struct relay_session *session,
                         const struct route_hop *hop);
/* Whether a pause keeps the parcel from this hop, or from all of its hops. The recipients' statuses then say so. */
bool relay_slowdown_skips(struct relay_parcel *p, const struct route_hop *hop);
bool relay_slowdown_defers(struct relay_parcel *p);

/* Decides from the attempts of all relay threads whether a smarthost takes no mail, or no MX host at all can be
 * reached (proto/base/outage.h). */
#pragma once

#include "frontend/relay/client/relay_client.h"
#include "frontend/relay/state/relay_parcel.h"

/* After an attempt whose reach is known. */
void relay_outage_note_attempt(const struct relay_parcel *p, enum relay_reach reach);
/* The parcel's route has no hops. */
void relay_outage_note_unrouted(const struct relay_parcel *p);

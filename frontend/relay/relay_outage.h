/* Decides from the attempts of all relay threads whether a smarthost takes no mail, or no MX host at all can be
 * reached (proto/base/outage.h). */
#ifndef FRONTEND_RELAY_RELAY_OUTAGE_H
#define FRONTEND_RELAY_RELAY_OUTAGE_H

#include "frontend/relay/client/relay_client.h"
#include "frontend/relay/relay_parcel.h"

#ifdef __cplusplus
extern "C" {
#endif

/* After an attempt whose reach is known. */
void relay_outage_note_attempt(const struct relay_parcel *p, enum relay_reach reach);
/* The parcel's route has no hops. */
void relay_outage_note_unrouted(const struct relay_parcel *p);

#ifdef __cplusplus
}
#endif

#endif /* FRONTEND_RELAY_RELAY_OUTAGE_H */

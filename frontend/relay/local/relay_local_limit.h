/* Concurrency limits for delivery to our own users. A recipient's script or the DNS of an author may take seconds, so
 * one recipient and one sender get only a few fibers of the storing pool. Their other parcels wait here, without a
 * fiber. */
#pragma once

#include "frontend/relay/state/relay_parcel.h"

/* False: the parcel was taken over. It comes to the storing pool again, or is released. */
bool relay_local_limit_begin(struct relay_parcel *p);
void relay_local_limit_end(struct relay_parcel *done);

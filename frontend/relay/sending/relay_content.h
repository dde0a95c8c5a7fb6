/* A parcel's whole message, for what cannot work on its chunks. Both block the fiber, and fail as
 * relay_parcel_read_body does. ERR_SHUTDOWN: the parcel must be released. */
#pragma once

#include "frontend/mail/spool/spooled_message.h"
#include "frontend/relay/state/relay_parcel.h"

/* Appends all that leaves behind the prefix. */
MUST_CHECK enum err relay_content_spool(const struct relay_parcel *p, struct spooled_message *io);
/* Adds to the prefix the signatures that an MX frontend has left to the relay. */
MUST_CHECK enum err relay_content_sign(struct relay_parcel *p);

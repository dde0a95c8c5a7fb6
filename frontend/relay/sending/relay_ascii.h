/* Offers a message with a UTF-8 header once more, in ASCII, if a server lacks SMTPUTF8 and no other has taken it. The
 * queue keeps the message as it is, so each attempt begins with the original. */
#pragma once

#include "frontend/relay/client/relay_session.h"
#include "frontend/relay/state/relay_parcel.h"

/* Call it after an attempt. Returns true if it has converted the parcel's message, which should be offered again. If
 * the conversion fails for a temporary reason, the recipients are deferred. Blocks the fiber. */
bool relay_ascii_convert(struct relay_parcel *p, const struct relay_session *session);

/* Sends the content of a message, one chunk at a time. After any failure the final dot is not sent: the connection is
 * closed instead, and the server drops what it has received. */
#pragma once

#include "frontend/relay/client/relay_delivery.h"
#include "frontend/relay/client/relay_session.h"

/* After 354: sends the message and the final dot, and reads the reply. Fails as the calls of relay_session.h do.
 * ERR_STALE, at most once for a message: the server has refused it with long lines, and may take it downgraded. */
MUST_CHECK enum err relay_body_send(struct relay_session *session, const struct relay_delivery *d,
                                    const struct relay_envelope *envelope);

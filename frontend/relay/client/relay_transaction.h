/* MAIL, RCPT and DATA (RFC 5321, 3.3), in one write where the server offers PIPELINING (RFC 2920). */
#pragma once

#include "frontend/relay/client/relay_delivery.h"
#include "frontend/relay/client/relay_session.h"

/* Offers the recipients whose status is not final to the open session. After an error the session says what went wrong.
 * ERR_STALE: a reused session had ended, and nothing was tried; or as from relay_body_send. */
MUST_CHECK enum err relay_transaction_run(struct relay_session *session, const struct relay_delivery *d,
                                          const struct route_hop *hop);

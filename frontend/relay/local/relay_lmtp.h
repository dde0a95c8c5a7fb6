/* Hands the mail of a remote account to its source by LMTP (RFC 2033). The source counts as our own
 * store: it gets 8-bit content without being asked, and none of the sender's wishes about DSNs, TLS and time. */
#pragma once

#include "frontend/relay/state/relay_parcel.h"
#include "proto/schema/setting.pb-c.h"

/* Sets the parcel's status, and `in_doubt` and `passable` of its result. user: what source_user gives. The
 * session comes closed, and the caller closes it. Blocks the fiber. An error means that nothing was sent. */
MUST_CHECK enum err relay_lmtp_deliver(struct relay_parcel *p, const Pb__Source *source, const char *user,
                                       struct relay_session *session);

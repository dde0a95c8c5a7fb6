/* The leader asks the authority when to renew each certificate (RFC 9773), and moves the name's next try into that
 * window. So a certificate that is revoked is replaced within a day. When to ask again is kept in memory only: a new
 * leader asks about all, one after the other. */
#pragma once

#include "frontend/acme/acme_state.h"

/* The leader starts a fiber that asks for renewal information, if some is due. */
MUST_CHECK enum err acme_renewal_start(struct acme *a);

/* The client's message in the SASL mechanisms that carry an OAuth token. Pure. */
#pragma once

#include "frontend/auth/auth.h"

/* Both set the request's user and token. Either may be empty: a client need not name the user, and one without a token
 * asks for the error (RFC 7628, 4.3). ERR_INVAL. */

/* The user lies in `user`, whose errors it also gives. */
MUST_CHECK enum err sasl_oauthbearer_parse(struct slice message, struct buf *user, struct auth_request *io);
MUST_CHECK enum err sasl_xoauth2_parse(struct slice message, struct auth_request *io);

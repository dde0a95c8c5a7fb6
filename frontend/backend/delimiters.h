/* Where the detail of an address begins, by the cluster's delimiters and names (proto/message/detail.h). Answers are
 * cached for a few seconds. Calls block the fiber, and fail as backend_call does. Local parts are without quotes. */
#pragma once

#include "frontend/backend/backend.h"
#include "proto/message/detail.h"

/* The delimiters for this local part. If it has no character that can be one, nobody is asked. */
MUST_CHECK enum err backend_delimiters(struct backend *b, struct slice local, struct detail_delimiters *out);
/* ReadResolveResult.name_bytes of an address, which may be any text. It is 0 in a pending domain that is not ours to
 * this user. */
MUST_CHECK enum err backend_name_bytes(struct backend *b, const char *user, struct slice local, struct slice domain,
                                       size_t *out);
/* The process has these delimiters, and the directory does not yet; NULL once it has. Meanwhile backend_resolve fails
 * with ERR_UNAVAILABLE for an unknown address that they may give to somebody. d outlives all calls. Any thread. */
void backend_delimiters_await(struct backend *b, const struct detail_delimiters *d);

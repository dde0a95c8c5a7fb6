/* The From of a redirect: whether the script's owner may send it, and whether it is proven to our own users. Only on a
 * fiber; calls block, and fail as backend_call does. */
#pragma once

#include "frontend/sieve_host/script_plan.h"

/* Sets the version's unproven authors, and its author_flags: QUEUE_FLAG_UNVERIFIED, _PENDING and _STORED, as they
 * apply. ERR_AUTH: the owner may not send a message with its header. */
MUST_CHECK enum err script_author_check(const struct script_plan *p, struct script_version *io);

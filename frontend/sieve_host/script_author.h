/* The From of a redirect: whether the script's owner may send it, and whether it is proven to our own users. Only on a
 * fiber; calls block, and fail as backend_call does. */
#pragma once

#include "frontend/sieve_host/script_plan.h"

/* header: as the redirect has it. *out_flags: QUEUE_FLAG_UNVERIFIED, _PENDING and _STORED, as they apply.
 * ERR_AUTH: the owner may not send it. */
MUST_CHECK enum err script_author_check(const struct script_plan *p, struct slice header, uint32_t *out_flags);

/* The MTA-STS policy that holds for a domain (RFC 8461, 3.3 and 5.1). An enforced policy is kept in the directory until
 * it expires, so that an attacker who hides it gains nothing from a restart or from another relay. */
#pragma once

#include "frontend/route/route_lookup.h"

#define STS_TXT_PREFIX "_mta-sts."

struct sts_result {
    struct sts_policy policy; /* STS_MODE_NONE without one */
    bool unknown;             /* there may be one that could not be had */
    const char *failure;      /* of the fetch, in the words of RFC 8460, 4.3.2.2; or NULL */
};

/* Blocks the fiber. The policy lies in the look-up's scratch arena. Fails when the directory cannot be read. */
MUST_CHECK enum err sts_find(struct route_lookup *l, const char *domain, struct sts_result *out);

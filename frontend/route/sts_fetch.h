/* Gets a domain's MTA-STS policy from its web server (RFC 8461, 3.3). */
#pragma once

#include "frontend/route/router_internal.h"

/* Blocks the fiber for DNS and 20 seconds more at most. Follows no redirect. The limit of `text` bounds the policy.
 * ERR_AUTH: the certificate is not valid. That and other errors have their reason in why. */
MUST_CHECK enum err sts_fetch(struct router *r, const char *domain, struct buf *text, struct buf *why);
